import { expect, test } from "vitest";
import type { Anomaly, Band, Forecast } from "../../web/api/forecast";
import { horizonOf, largestAnomalies, overlay } from "../../web/model/forecast";
import type { Series } from "../../web/model/series";

const band = (time: string): Band => ({ time, expected: 10, lower: 5, upper: 15 });
const anomaly = (time: string, value: number): Anomaly => ({ ...band(time), value, direction: "spike" });
const response = (past: string[], ahead: string[], anomaly: Anomaly[] = []): Forecast => ({
  unavailable: null,
  error: { relative: 0.1 },
  past: past.map(band),
  forecast: ahead.map(band),
  odd: anomaly,
});
const series = (labels: string[]): Series => ({
  labels,
  values: labels.map(() => 1),
  comparison: labels.map(() => 2),
  comparisonLabels: labels,
  incompleteIndex: null,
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
] as const)("on 11 December, the horizon for %s to %s by %s is %s", (from, to, interval, horizon) => {
  expect(horizonOf({ from, to }, interval, "2026-12-11")).toBe(horizon);
});

test("overlay appends future days and aligns the expected ranges", () => {
  const [first, second, third] = ["2026-12-09", "2026-12-10", "2026-12-11"];
  const merged = overlay(series([first, second]), response([second], [third], [anomaly(second, 40)]));
  expect([merged.labels, merged.values, merged.comparison]).toEqual([
    [first, second, third],
    [1, 1, null],
    [2, 2, null],
  ]);
  expect(merged.expected).toEqual({ bands: [null, band(second), band(third)], forecastStart: 2, odd: new Map([[1, anomaly(second, 40)]]) });
});

test("overlay does not extend a single day", () => {
  const hours = ["2026-12-11 22:00:00", "2026-12-11 23:00:00"];
  const merged = overlay(series(hours), response(hours.slice(0, 1), [...hours.slice(1), "2026-12-12 00:00:00"]));
  expect([merged.labels, merged.expected.forecastStart]).toEqual([hours, 1]);
});

test("the largest anomalies are in chronological order", () => {
  expect(largestAnomalies([anomaly("1", 30), anomaly("2", 20), anomaly("3", 90)], 2).map(({ time }) => time)).toEqual(["1", "3"]);
});
