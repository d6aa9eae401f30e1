// The numbers that differ between two versions of a site's history.

import type { ApiMetric, DiffDocument } from "../api/generated";
import { isTotal, kindOf } from "./metrics";
import type { Value } from "./values";

/** The metrics that are compared. The API's other metrics are derived from these or are their numerators. */
const diffMetrics = [
  "visitors",
  "visits",
  "pageviews",
  "events",
  "total_revenue",
  "bounce_rate",
  "visit_duration",
  "engaged_visits",
  "time_on_page",
  "scroll_depth",
] as const satisfies ApiMetric[];

export type DiffMetric = (typeof diffMetrics)[number];

export interface Change {
  /** The dimension value, or an empty string for totals. */
  value: string;
  metric: DiffMetric;
  before: Value;
  after: Value;
}

/** Returns one entry for each changed number. If a version lacks a row, its counts are zero and its means are not compared. */
export function changesOf(diff: Pick<DiffDocument, "metrics" | "rows"> | undefined): Change[] {
  const compared = diffMetrics.filter((metric) => diff?.metrics.includes(metric));
  return (diff?.rows ?? []).flatMap((row) =>
    compared.flatMap((metric) => {
      const cell = (cells: Value[] | null): Value => cells?.[diff!.metrics.indexOf(metric)] ?? (kindOf(metric) === "count" ? 0 : null);
      const [before, after] = [cell(row.before), cell(row.after)];
      const isComparable = (row.before && row.after) || isTotal(metric);
      return !isComparable || JSON.stringify(before) === JSON.stringify(after)
        ? []
        : [{ value: row.dimensions[0] ?? "", metric, before, after }];
    }),
  );
}

/** The server's label for a version that only changes the time zone. It switches to that version and accepts it by itself. */
export const zoneChangeLabel = "change of time zone";
