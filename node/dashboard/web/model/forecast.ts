// Lays what is expected over a series, and the days to come behind it.

import type { Band, Forecast, Odd } from "../api/forecast";
import { addDays, type Day, lengthDays, type Range } from "./dates";
import type { Series } from "./series";

/** The node's limits. */
const horizonDaysMax = 35;
const rangeDaysMax = 750;

/** What is expected of each bucket of a series. */
export interface Expected {
  bands: (Band | null)[];
  /** The first bucket that is forecast; `null` when none is. */
  aheadAt: number | null;
  /** By their bucket. */
  odd: Map<number, Odd>;
}

/** Buckets to ask for: the rest of a range under way, and a few more if it reaches the present. `null`: nothing can be asked. */
export function horizonOf(range: Range, interval: "hour" | "day", today: Day): number | null {
  const length = lengthDays(range);
  if (length > rangeDaysMax || range.from > today) return null;
  if (range.to < addDays(today, length === 1 ? 0 : -1)) return 0;
  const left = lengthDays({ from: today, to: range.to });
  if (interval === "hour") return 24 * Math.min(7, Math.max(1, left));
  return Math.min(horizonDaysMax, Math.max(left, length <= 14 ? 3 : 7));
}

/** One day stays one day; longer lines grow by what is forecast beyond their end. */
export function overlay<Line extends Series>(series: Line, forecast: Forecast): Line & { expected: Expected } {
  const last = series.labels.at(-1) ?? "";
  const isOneDay = series.labels[0]?.slice(0, 10) === last.slice(0, 10);
  const added = isOneDay ? [] : forecast.forecast.map(({ time }) => time).filter((time) => time > last);
  const labels = [...series.labels, ...added];
  const nothing = added.map(() => null);
  const bands = new Map([...forecast.past, ...forecast.forecast].map((band) => [band.time, band]));
  const aheadAt = labels.indexOf(forecast.forecast[0]?.time ?? "");
  return {
    ...series,
    labels,
    values: [...series.values, ...nothing],
    comparison: [...series.comparison, ...nothing],
    comparisonLabels: [...series.comparisonLabels, ...nothing],
    expected: {
      bands: labels.map((label) => bands.get(label) ?? null),
      aheadAt: aheadAt < 0 ? null : aheadAt,
      odd: new Map(forecast.odd.map((odd) => [labels.indexOf(odd.time), odd] as const).filter(([at]) => at >= 0)),
    },
  };
}

/** The few that lie furthest from what was expected, in the order of time. */
export const oddest = (odd: Odd[], count: number): Odd[] =>
  odd
    .toSorted((a, b) => Math.abs(b.value - b.expected) - Math.abs(a.value - a.expected))
    .slice(0, count)
    .toSorted((a, b) => a.time.localeCompare(b.time));
