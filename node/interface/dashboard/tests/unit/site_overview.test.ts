import { expect, test } from "vitest";
import type { OverviewFigures, SiteOverview } from "../../web/api/generated";
import { change, type SortKey, salesOf, sortSites, sparkline, visitorsOf } from "../../web/model/site_overview";

const figures = (visitors: number, sales: OverviewFigures["sales"] = {}): OverviewFigures => ({ visitors, sales });
const site = (domain: string, current: OverviewFigures, previous: OverviewFigures): SiteOverview => ({
  domain,
  tracking: "active",
  current,
  previous,
  series: [],
});

const sites = [
  site("a", figures(10), figures(0)),
  site("b", figures(30, { JPY: 9_000 }), figures(60, { JPY: 3_000 })),
  site("c", figures(20, { EUR: 50 }), figures(10, { EUR: 100 })),
  site("d", figures(20, { EUR: 70 }), figures(20, { USD: 5 })),
];
const order = (key: SortKey, isDescending: boolean): string =>
  sortSites(sites, { key, isDescending }).reduce((all, site) => all + site.domain, "");

test("totals keep currencies apart, and start with the most common one", () => {
  expect(visitorsOf(sites)).toEqual({ current: 80, previous: 90 });
  expect(salesOf(sites)).toEqual([
    { currency: "EUR", current: 120, previous: 100 },
    { currency: "JPY", current: 9_000, previous: 3_000 },
    { currency: "USD", current: 0, previous: 5 },
  ]);
});

test("a change needs a positive previous value", () =>
  expect([10, 0, -10].map((previous) => change({ current: 5, previous }))).toEqual([-50, null, null]));

test("ties are ordered by domain, and missing values come last in both directions", () => {
  expect([order("domain", false), order("domain", true)]).toEqual(["abcd", "dcba"]);
  expect([order("visitors", true), order("visitors", false)]).toEqual(["bcda", "acdb"]);
  expect([order("visitorsChange", true), order("visitorsChange", false)]).toEqual(["cdba", "bdca"]);
});

test("amounts are compared only within a currency", () => expect([order("sales", true), order("sales", false)]).toEqual(["dcba", "cdba"]));

test("a sparkline starts at zero, and handles a flat or short series", () => {
  expect(sparkline([0, 5, 10])).toBe("0,23 50,12 100,1");
  expect(sparkline([0])).toBe("0,23 100,23");
  expect(sparkline([])).toBe("");
});
