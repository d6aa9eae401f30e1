// Report periods, their comparison ranges, and their chart intervals.

import {
  addDays,
  addMonths,
  type Day,
  endOfMonth,
  isWholeMonths,
  lengthDays,
  monthsBetween,
  type Range,
  startOfMonth,
  startOfYear,
} from "./dates";

export const periods = ["day", "yesterday", "7d", "28d", "30d", "91d", "month", "year", "12mo", "all"] as const;
export type PeriodName = (typeof periods)[number];

export type Period = { name: PeriodName } | ({ name: "custom" } & Range);

export const comparisons = ["previous_period", "year_over_year", "none"] as const;
export type Comparison = (typeof comparisons)[number];

export const intervalNames = ["hour", "day", "week", "month"] as const;
export type Interval = (typeof intervalNames)[number];

/** Returns the date range of a period. Returns `null` for all time, because only the node knows its first day. */
export function resolvePeriod(period: Period, today: Day): Range | null {
  const yesterday = addDays(today, -1);
  switch (period.name) {
    case "custom":
      return { from: period.from, to: period.to };
    case "all":
      return null;
    case "day":
      return { from: today, to: today };
    case "yesterday":
      return { from: yesterday, to: yesterday };
    case "month":
      return { from: startOfMonth(today), to: today };
    case "year":
      return { from: startOfYear(today), to: today };
    case "12mo":
      // The range covers whole months and excludes the current one.
      return { from: addMonths(startOfMonth(today), -12), to: addDays(startOfMonth(today), -1) };
    default:
      // Unlike the API's period of the same name, the range includes today.
      return { from: addDays(today, 1 - Number.parseInt(period.name, 10)), to: today };
  }
}

/** Returns the comparison range, or `null` if there is none. */
export function comparisonRange(period: Period, range: Range | null, comparison: Comparison): Range | null {
  if (!range || comparison === "none") return null;
  if (comparison === "year_over_year") {
    const before = shiftMonths(range, -12);
    // A finished February is compared with all of the earlier February, even in a leap year.
    const isToDate = period.name === "month" || period.name === "year";
    return isWholeMonths(range) && !isToDate ? { from: before.from, to: endOfMonth(before.to) } : before;
  }
  switch (period.name) {
    case "month": {
      // Use the same days of the previous month, which may be shorter.
      const before = shiftMonths(range, -1);
      return { from: before.from, to: before.to < endOfMonth(before.from) ? before.to : endOfMonth(before.from) };
    }
    case "year":
      return shiftMonths(range, -12);
    case "12mo":
    case "custom":
      return step(range, -1);
    default: {
      const days = lengthDays(range);
      return { from: addDays(range.from, -days), to: addDays(range.from, -1) };
    }
  }
}

/**
 * Returns the `compare` parameter of a query. The node truncates the comparison range to match the elapsed part of the main range: by
 * calendar date for `year_over_year`, which allows for leap days, and otherwise by number of days.
 */
export function comparisonQuery(period: Period, before: Range | null, comparison: Comparison): "year_over_year" | [Day, Day] | undefined {
  if (!before) return undefined;
  return comparison === "year_over_year" || period.name === "year" ? "year_over_year" : [before.from, before.to];
}

const shiftMonths = (range: Range, months: number): Range => ({
  from: addMonths(range.from, months),
  to: addMonths(range.to, months),
});

/** Returns the previous (-1) or next (1) range of the same length. A range of whole months moves by whole months. */
export function step(range: Range, direction: -1 | 1): Range {
  if (isWholeMonths(range)) {
    const months = (monthsBetween(range.from, range.to) + 1) * direction;
    return { from: addMonths(range.from, months), to: endOfMonth(addMonths(startOfMonth(range.to), months)) };
  }
  const days = lengthDays(range) * direction;
  return { from: addDays(range.from, days), to: addDays(range.to, days) };
}

/** Returns the intervals that suit a range, starting with the default. */
export function intervals(range: Range): [Interval, ...Interval[]] {
  const days = lengthDays(range);
  if (days === 1) return ["hour"];
  if (days <= 7) return ["day", "hour"];
  if (days <= 31) return ["day"];
  if (days <= 92) return ["day", "week"];
  if (days <= 200) return ["week", "day", "month"];
  if (days <= 750) return ["month", "week", "day"];
  return ["month", "week"];
}

const recentDaysMax = 28;

/** Returns the most recent range with visits, up to 28 days long. `days` may be in any order. */
export function latestRange(days: Day[]): Range | null {
  const last = days.reduce((latest, day) => (day > latest ? day : latest), "");
  if (!last) return null;
  const earliest = addDays(last, 1 - recentDaysMax);
  const from = days.reduce((first, day) => (day >= earliest && day < first ? day : first), last);
  return { from, to: last };
}
