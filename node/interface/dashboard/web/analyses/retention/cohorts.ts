// The intervals and the colour scale of a cohort table.

import type { CohortRow } from "../../api/generated";
import { lengthDays, type Range } from "../../model/dates";
import type { Interval } from "../../model/period";
import { rate } from "../format";

/** The API's limit. */
const cohortsMax = 120;

/** Returns the allowed lengths of a cohort, and the one that gives a readable table. */
export function cohortIntervals(range: Range): { allowed: Interval[]; preferred: Interval } {
  const days = lengthDays(range);
  // A period can start and end in partial weeks.
  const shortest = days <= cohortsMax ? 0 : days <= (cohortsMax - 1) * 7 ? 1 : 2;
  return { allowed: (["day", "week", "month"] as const).slice(shortest), preferred: days <= 14 ? "day" : days <= 120 ? "week" : "month" };
}

/** Returns the percentage that was active after `offset` intervals, among the people for whom that interval has begun. */
export const returnRate = (row: CohortRow | undefined, offset: number): number | null => rate(row?.returned[offset], row?.eligible[offset]);

/** Returns the rate that gets the strongest colour. The first interval is left out, because its rate is always 100%. */
export const highestRate = (rows: CohortRow[]): number =>
  Math.max(1, ...rows.flatMap((row) => row.returned.slice(1).map((_, at) => returnRate(row, at + 1) ?? 0)));
