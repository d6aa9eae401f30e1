import { describe, expect, test } from "vitest";
import {
  bucket,
  countryName,
  days,
  formatAxis,
  formatChange,
  formatDuration,
  formatMargin,
  formatMoney,
  formatShare,
  formatShort,
  formatTick,
  formatValue,
  markEstimate,
} from "../../web/model/format";

test.each([
  [0, "0s"],
  [59.6, "1m 00s"],
  [65, "1m 05s"],
  [3_599, "59m 59s"],
  [7_380, "2h 03m"],
])("%d seconds are %s", (seconds, text) => expect(formatDuration(seconds)).toBe(text));

describe("numbers", () => {
  test("are abbreviated from 100,000", () => {
    expect(formatShort(99_999)).toBe("99,999");
    expect(formatShort(1_234_567)).toMatch(/^1\.23M$/i);
    expect(formatValue(1_234_567)).toBe("1,234,567");
  });
  test("that are missing are shown as a dash", () => expect(formatValue(null)).toBe("–"));
  test("are formatted according to their kind", () => {
    expect(formatValue(46.4, "percent")).toBe("46%");
    expect(formatValue(61, "seconds")).toBe("1m 01s");
  });
});

test("all labels of an axis have the same style", () => {
  expect(formatAxis([0, 5_000], "count")).toEqual(["0", "5,000"]);
  expect(formatAxis([0, 50_000, 100_000], "count").map((text) => text.toUpperCase())).toEqual(["0", "50K", "100K"]);
});

test("a month label includes the year in January or on request", () => {
  expect(formatTick("2025-06-01", "month", false, true)).toMatch(/25/);
  expect(formatTick("2025-07-01", "month", false, false)).not.toMatch(/25/);
  expect(formatTick("2026-01-01", "month", false, false)).toMatch(/26/);
});

test("the margin of error is two standard errors", () => expect(formatMargin(0.0163)).toBe("±3.3%"));

test("an hourly axis over several days shows the date at midnight", () => {
  expect(formatTick("2026-11-21 00:00:00", "hour", false, false)).toMatch(/21/);
  expect(formatTick("2026-11-21 06:00:00", "hour", false, false)).toBe("06:00");
});

describe("change", () => {
  test.each([
    [12, "count", "+12%"],
    [-4, "seconds", "−4%"],
    [0, "count", "0%"],
    [999, "count", "+999%"],
    [1_300, "count", ">999%"],
    [-1_300, "money", "<−999%"],
    [7.25, "percent", "+7 pts"],
    [-1.2, "percent", "−1 pt"],
    [0.2, "percent", "0 pts"],
    [0.24, "rate", "+0.2 pts"],
    [12, "money", "+12%"],
  ] as const)("of %d (%s) is formatted as %s", (value, kind, text) => expect(formatChange(value, kind)).toBe(text));
});

describe("money", () => {
  test.each([
    [9_109.4, "EUR", "€9,109.40", "€9,109"],
    [12.5, "EUR", "€12.50", "€12.50"],
    [-75, "EUR", "−€75.00", "−€75.00"],
    [0, "EUR", "€0.00", "€0"],
    [1_234_567, "USD", "US$1,234,567.00", "US$1.23M"],
    [1_500, "JPY", "JP¥1,500", "JP¥1,500"],
    [25, "CAD", "CA$25.00", "CA$25.00"],
    [3, "no such", "3 no such", "3 no such"],
  ])("%d %s is %s, or %s", (value, currency, long, brief) => {
    expect(formatMoney(value, currency)).toBe(long);
    expect(formatMoney(value, currency, true).replace("m", "M")).toBe(brief);
  });
  test("in several currencies is not summed, and can wrap between amounts", () => {
    const sold = [
      { value: 116.27, currency: "EUR" },
      { value: 9.8, currency: "USD" },
      { value: 0.4, currency: "GBP" },
    ];
    expect(formatShort(sold, "money")).toBe("€116 +\u00a0US$10 +\u00a0£0.40");
    expect(formatValue(sold, "money")).toBe("€116.27 +\u00a0US$9.80 +\u00a0£0.40");
  });
  test("starts with the largest amount and omits zeros", () => {
    const sold = [
      { value: 40, currency: "AUD" },
      { value: 0, currency: "CAD" },
      { value: 900, currency: "NZD" },
    ];
    expect(formatShort(sold, "money")).toBe("NZ$900 +\u00a0A$40");
  });
});

test("a rate has one decimal", () => {
  expect(formatValue(2.34, "rate")).toBe("2.3%");
  expect(formatValue(4, "rate")).toBe("4.0%");
  expect(formatValue(0, "rate")).toBe("0%");
  expect(formatValue(100, "rate")).toBe("100%");
});

test("an estimate is marked", () => expect([markEstimate("12", true), markEstimate("12", false)]).toEqual(["≈12", "12"]));

test("a date range omits the current year", () => {
  const range = { from: "2026-11-01", to: "2026-11-20" };
  expect(days(range)).toMatch(/2026$/);
  expect(days(range, "2026-12-01")).not.toMatch(/2026/);
  expect(days({ ...range, from: "2025-12-01" }, "2026-12-01")).toMatch(/2025.*2026/);
});

describe("shares", () => {
  test.each([
    [25, 100, "25%"],
    [4, 1_000, "0.4%"],
    [1, 1_000_000, "0.1%"],
    [0, 10, "0%"],
    [11, 10, "100%"],
    [1, 0, "–"],
  ])("%d of %d is %s", (part, whole, text) => expect(formatShare(part, whole)).toBe(text));
});

test("country codes become names, and unknown codes are unchanged", () => {
  expect(countryName("DE")).toBe("Germany");
  expect(countryName("ZZZ")).toBe("ZZZ");
});

test("time labels do not depend on the browser's time zone", () => {
  expect(bucket("2026-11-21 23:00:00", "hour")).toMatch(/21.*23:00$/);
  expect(formatTick("2026-11-21 23:00:00", "hour", true, false)).toBe("23:00");
  expect(bucket("2026-11-01", "month")).toBe("November 2026");
});
