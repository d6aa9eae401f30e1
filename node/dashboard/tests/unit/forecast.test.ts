import { expect, test } from "vitest";
import type { Band, Forecast, Odd } from "../../web/api/forecast";
import { horizonOf, oddest, overlay } from "../../web/model/forecast";
import type { Series } from "../../web/model/series";

const band = (time: string): Band => ({ time, expected: 10, lower: 5, upper: 15 });
const odd = (time: string, value: number): Odd => ({ ...band(time), value, direction: "spike" });
const answer = (past: string[], ahead: string[], odd: Odd[] = []): Forecast => ({
  unavailable: null,
  error: { relative: 0.1 },
  past: past.map(band),
  forecast: ahead.map(band),
  odd,
});
const series = (labels: string[]): Series => ({
  labels,
  values: labels.map(() => 1),
  comparison: labels.map(() => 2),
  comparisonLabels: labels,
  openAt: null,
});

test.each([
  ["2026-11-11", "2026-12-10", "day", 7],
  ["2026-12-04", "2026-12-10", "day", 3],
  ["2026-12-01", "2026-12-31", "day", 21],
  ["2026-01-01", "2027-12-31", "day", 35],
  ["2026-11-01", "2026-11-30", "day", 0],
  ["2026-12-11", "2026-12-11", "hour", 24],
  ["2026-12-10", "2026-12-10", "hour", 0],
  ["2026-12-12", "2026-12-20", "day", null],
  ["2020-01-01", "2026-12-10", "day", null],
] as const)("on 11 December, %s to %s by %s looks %s ahead", (from, to, interval, horizon) => {
  expect(horizonOf({ from, to }, interval, "2026-12-11")).toBe(horizon);
});

test("days to come are added behind the line, and bands stand at their days", () => {
  const [first, second, third] = ["2026-12-09", "2026-12-10", "2026-12-11"];
  const laid = overlay(series([first, second]), answer([second], [third], [odd(second, 40)]));
  expect([laid.labels, laid.values, laid.comparison]).toEqual([
    [first, second, third],
    [1, 1, null],
    [2, 2, null],
  ]);
  expect(laid.expected).toEqual({ bands: [null, band(second), band(third)], aheadAt: 2, odd: new Map([[1, odd(second, 40)]]) });
});

test("one day stays one day", () => {
  const hours = ["2026-12-11 22:00:00", "2026-12-11 23:00:00"];
  const laid = overlay(series(hours), answer(hours.slice(0, 1), [...hours.slice(1), "2026-12-12 00:00:00"]));
  expect([laid.labels, laid.expected.aheadAt]).toEqual([hours, 1]);
});

test("the oddest are shown in the order of time", () => {
  expect(oddest([odd("1", 30), odd("2", 20), odd("3", 90)], 2).map(({ time }) => time)).toEqual(["1", "3"]);
});
