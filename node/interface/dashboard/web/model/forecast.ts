// Merges a forecast into a time series.

import type { Anomaly, Band, Forecast } from "../api/forecast";
import type { AnomalyCauseDocument } from "../api/generated";
import { addDays, type Day, lengthDays, type Range } from "./dates";
import { type Filter, filterForRow, fromApi } from "./filters";
import type { Series } from "./series";

/** The limits of the forecast API. */
const horizonDaysMax = 35;
const rangeDaysMax = 750;

/** The forecast data for each bucket of a series. */
export interface ForecastOverlay {
  bands: (Band | null)[];
  /** The index of the first forecast bucket, or `null` if there is none. */
  forecastStart: number | null;
  /** Anomalies by bucket index. */
  odd: Map<number, Anomaly>;
}

/**
 * Returns the number of buckets to forecast: the rest of the range, and a few more if the range reaches the present. Returns `null` if
 * the range cannot be forecast.
 */
export function horizonOf(range: Range, interval: "hour" | "day", today: Day): number | null {
  const length = lengthDays(range);
  if (length > rangeDaysMax || range.from > today) return null;
  if (range.to < addDays(today, length === 1 ? 0 : -1)) return 0;
  const daysLeft = lengthDays({ from: today, to: range.to });
  if (interval === "hour") return 24 * Math.min(7, Math.max(1, daysLeft));
  return Math.min(horizonDaysMax, Math.max(daysLeft, length <= 14 ? 3 : 7));
}

/** Adds the expected ranges to a series. A series of more than one day is extended by the forecast buckets. */
export function overlay<Line extends Series>(series: Line, forecast: Forecast): Line & { expected: ForecastOverlay } {
  const last = series.labels.at(-1) ?? "";
  const isOneDay = series.labels[0]?.slice(0, 10) === last.slice(0, 10);
  const added = isOneDay ? [] : forecast.forecast.map(({ time }) => time).filter((time) => time > last);
  const labels = [...series.labels, ...added];
  const padding = added.map(() => null);
  const bands = new Map([...forecast.past, ...forecast.forecast].map((band) => [band.time, band]));
  const forecastStart = labels.indexOf(forecast.forecast[0]?.time ?? "");
  return {
    ...series,
    labels,
    values: [...series.values, ...padding],
    comparison: [...series.comparison, ...padding],
    comparisonLabels: [...series.comparisonLabels, ...padding],
    expected: {
      bands: labels.map((label) => bands.get(label) ?? null),
      forecastStart: forecastStart < 0 ? null : forecastStart,
      odd: new Map(forecast.odd.map((anomaly) => [labels.indexOf(anomaly.time), anomaly] as const).filter(([at]) => at >= 0)),
    },
  };
}

/** Returns the `count` anomalies with the largest deviation, in chronological order. */
export const largestAnomalies = (anomaly: Anomaly[], count: number): Anomaly[] =>
  anomaly
    .toSorted((a, b) => Math.abs(b.value - b.expected) - Math.abs(a.value - a.expected))
    .slice(0, count)
    .toSorted((a, b) => a.time.localeCompare(b.time));

/** Returns the filters that select the segment of an anomaly's cause. An older node sends only a dimension and a name. */
export const causeFilters = ({ dimension, name, filters = [] }: Pick<AnomalyCauseDocument, "dimension" | "name" | "filters">): Filter[] =>
  (filters.length > 0 && fromApi(filters)) || [filterForRow(dimension, name)];
