import { expect, test } from "vitest";
import type { ChangeCause } from "../../web/api/generated";
import { compose, type Subject } from "../../web/changes/sentence";
import { waterfall } from "../../web/changes/waterfall";
import { findCustomEvent, loadTimes } from "../../web/model/custom_events";
import { writeFilter } from "../../web/model/filters";
import { causeFilters } from "../../web/model/forecast";
import { bucketRange, revenueOf } from "../../web/model/visits";

const pair = (before: number, after: number) => ({ before, after });
const sales: Subject = { label: "Sales", kind: "money", currency: "EUR" };
const google: ChangeCause = {
  label: "Google",
  dimensions: ["visit:source"],
  values: ["Google"],
  filters: [],
  kind: "volume",
  value: pair(400, 200),
  visitors: pair(300, 90),
  purchases: pair(24, 1),
  effect: -200,
  share: null,
};
const iPhone: ChangeCause = {
  ...google,
  label: "iPhone",
  dimensions: ["visit:os", "visit:device"],
  values: ["iOS", "Mobile"],
  kind: "rate",
};
const largeOrder: ChangeCause = { ...google, kind: "rate", dimensions: ["event:revenue"], values: ["200"] };

test.each<[number, ChangeCause[], string | undefined]>([
  [600, [google, iPhone], "Sales fell 40%: visitors from Google fell 70% and orders on iPhone fell from 24 to 1."],
  [800, [{ ...iPhone, purchases: pair(9, 9) }], "Sales fell 20%: sales on iPhone fell 50%."],
  [1_500, [{ ...google, values: ["a\u202eb"] }], "Sales rose 50%. With the opposite effect, visitors from ab fell 70%."],
  [0, [], undefined],
  [800, [{ ...google, kind: "rate", dimensions: ["item:name"], values: ["Wok"] }], "Sales fell 20%: orders of Wok fell from 24 to 1."],
  [
    800,
    [{ ...google, dimensions: ["visit:source", "visit:country"], values: ["Google", "DE"] }],
    "Sales fell 20%: visitors from Google (Germany) fell 70%.",
  ],
  [800, [largeOrder], "Sales fell 20%: one large order added €200 to the earlier period."],
  [1_200, [{ ...largeOrder, effect: 200 }], "Sales rose 20%: one large order added €200 to this period."],
])("sales that went from 1,000 to %d are explained", (after, causes, expected) => {
  expect(compose({ total: { ...google, value: pair(1_000, after) }, causes, is_significant: false }, sales)?.join(" ")).toBe(expected);
});

test("a rise from a period before the first visit is reported as incomplete", () => {
  const rest = (visits_since: string | null, is_significant: boolean) =>
    compose({ total: { ...google, value: pair(100, 900) }, causes: [], is_significant, visits_since }, sales)?.[1];
  expect(rest("2026-01-05T12:00:00Z", true)).toMatch(/^The earlier period is incomplete/);
  expect(rest("2026-01-05T12:00:00Z", false)).toBeUndefined();
  expect(rest(null, true)).toBeUndefined();
});

test("an anomaly's cause is selected by all of its filters, or else by its name", () => {
  const cause = { dimension: "visit:os", name: "iOS" };
  const filters = [
    ["is", "visit:os", ["iOS"]],
    ["is", "visit:device", ["Mobile"]],
  ];
  expect(causeFilters({ ...cause, filters }).map(writeFilter)).toEqual(["is,visit:os,iOS", "is,visit:device,Mobile"]);
  expect(causeFilters(cause).map(writeFilter)).toEqual(["is,visit:os,iOS"]);
});

test("a waterfall adds the rest, and has room for negative totals", () => {
  const bars = waterfall(60, [20], -20).map(({ value, left, width }) => [value, left, width].join());
  expect(bars).toEqual(["60,20,60", "20,80,20", "-100,0,100", "-20,0,20"]);
  expect(waterfall(0, [], 0).map(({ width }) => width)).toEqual([0, 0, 0]);
});

test("a bucket is cut to the period", () => {
  const [months, now] = [["2026-01-01", "2026-02-01"], new Date("2026-02-20T23:30:00Z")];
  expect(bucketRange(months, 0, ["2026-01-10", "2026-02-05"], "UTC", now)).toEqual(["2026-01-10", "2026-01-31"]);
  expect(bucketRange(months, 1, ["2026-01-10", "2026-02-05"], "UTC", now)).toEqual(["2026-02-01", "2026-02-05"]);
  expect(bucketRange(months, 1, "all", "Europe/Berlin", now)).toEqual(["2026-02-01", "2026-02-21"]);
});

test("the hours around a clock change are distinct", () => {
  const labels = [1, 2, 2, 3].map((hour) => `2026-10-25 0${hour}:00:00`);
  const ranges = labels.map((_, at) => bucketRange(labels, at, "all", "Europe/Berlin", new Date()));
  expect(ranges.map((range) => range.map((time) => time.slice(11, 16)).join())).toEqual([
    "23:00,23:59",
    "00:00,00:59",
    "01:00,01:59",
    "02:00,02:59",
  ]);
});

test("a visit's revenue keeps currencies apart", () => {
  const [euros, dollars] = [
    { value: 5, currency: "EUR" },
    { value: 7, currency: "USD" },
  ];
  expect(revenueOf([euros, null, dollars, euros].map((revenue) => ({ revenue })))).toEqual([{ ...euros, value: 10 }, dollars]);
});

test("a custom event needs a known name and property", () => {
  expect(findCustomEvent("search", { events: ["Search"], propertyKeys: ["term"] })?.dimension).toBe("event:props:term");
  expect(findCustomEvent("search", { events: ["Research"], propertyKeys: ["term"] })).toBeNull();
  expect(findCustomEvent("lcp", { events: ["LCP"], propertyKeys: ["term"] })).toBeNull();
});

test("load times are weighted by their events, and text is ignored", () => {
  const rows = Object.entries({ 1000: 1, 90: 3, "(none)": 9, "-5": 9 }).map(([time, count]) => ({
    dimensions: ["/", time],
    metrics: [count],
  }));
  expect(loadTimes(rows).map(({ cells }) => cells)).toEqual([{ events: 4, lcp: 90 }]);
});
