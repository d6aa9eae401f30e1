// Aligns a time series and its comparison series on the same buckets.

import { addDays, addMonths, type Range, startOfMonth, startOfWeek } from "./dates";
import type { Interval } from "./period";

/** A row of a response whose only dimension is time. */
export interface TimeRow {
  dimensions: string[];
  metrics: (number | null)[];
}

export interface Series {
  /** The time label of each bucket, in the API's format. */
  labels: string[];
  /** A value is `null` for a future bucket, or for a rate in a bucket without visits. */
  values: (number | null)[];
  comparisonLabels: (string | null)[];
  /** All values are `null` if there is no comparison. */
  comparison: (number | null)[];
  /** The index of the current, incomplete bucket, if the series includes it. */
  incompleteIndex: number | null;
}

/** Returns all bucket labels of a range. Used when the node sends no labels. */
export function bucketLabels(range: Range, interval: Interval): string[] {
  const labels: string[] = [];
  for (let day = range.from; day <= range.to; ) {
    if (interval === "hour") {
      for (let hour = 0; hour < 24; hour++) labels.push(`${day} ${String(hour).padStart(2, "0")}:00:00`);
      day = addDays(day, 1);
    } else if (interval === "day") {
      labels.push(day);
      day = addDays(day, 1);
    } else if (interval === "week") {
      // A partial first week is labelled with the first day of the range.
      labels.push(day);
      day = addDays(startOfWeek(day), 7);
    } else {
      labels.push(startOfMonth(day));
      day = addMonths(startOfMonth(day), 1);
    }
  }
  return labels;
}

export interface SeriesInput {
  labels: string[];
  rows: TimeRow[];
  /** The labels are those of each bucket's partner, or `null` for a bucket without one. */
  comparison?: { labels: (string | null)[]; rows: TimeRow[] } | undefined;
}

/**
 * Builds the series of one metric. A bucket without a row gets the value `empty`, and a bucket that begins after `now` (in the site's
 * zone) gets `null`.
 */
export function align(lines: SeriesInput, interval: Interval, metric: number, empty: 0 | null, now: string): Series {
  const values = valuesOf(lines.labels, lines.rows, metric, empty);
  const compared = valuesOf(lines.comparison?.labels ?? [], lines.comparison?.rows ?? [], metric, empty);
  const incompleteIndex = lines.labels.lastIndexOf(bucketOf(now, interval));
  return {
    labels: lines.labels,
    values: values.map((value, at) => ((lines.labels[at] ?? "") > now ? null : value)),
    comparisonLabels: lines.labels.map((_, at) => lines.comparison?.labels[at] ?? null),
    comparison: lines.labels.map((_, at) => compared[at] ?? null),
    incompleteIndex: incompleteIndex < 0 ? null : incompleteIndex,
  };
}

/** Returns the label of the bucket that contains a time. */
export function bucketOf(time: string, interval: Interval): string {
  const day = time.slice(0, 10);
  if (interval === "hour") return time.slice(0, 13) + ":00:00";
  return interval === "day" ? day : interval === "week" ? startOfWeek(day) : startOfMonth(day);
}

/** Returns the value for each label. When daylight saving time ends, the repeated hour has two rows with the same label. */
function valuesOf(labels: (string | null)[], rows: TimeRow[], metric: number, empty: 0 | null): (number | null)[] {
  const byLabel = new Map<string, TimeRow[]>();
  for (const row of rows) {
    const label = row.dimensions[0] ?? "";
    byLabel.set(label, [...(byLabel.get(label) ?? []), row]);
  }
  return labels.map((label) => (label === null ? null : (byLabel.get(label)?.shift()?.metrics[metric] ?? empty)));
}
