// Pairs the buckets of a chart with those of its comparison range, and computes changes of money.

import { addDays, addMonths, type Day, isWholeMonths, lengthDays, monthsBetween, type Range } from "./dates";
import { numberOf, type Value } from "./values";

/**
 * Returns the day of `before` that a day of `range` is compared with, or `null` if that month is too short. The node applies the same rule
 * to explicit comparison dates.
 */
function comparedDay(day: Day, range: Range, before: Range): Day | null {
  const months = monthsBetween(range.from, before.from);
  const isByMonths =
    range.from.slice(8) === before.from.slice(8) &&
    (lengthDays(range) !== lengthDays(before) || (isWholeMonths(range) && isWholeMonths(before)) || months % 12 === 0);
  if (!isByMonths) return addDays(day, lengthDays({ from: range.from, to: before.from }) - 1);
  const target = addMonths(day, months);
  return target.slice(8) === day.slice(8) ? target : null;
}

/** Returns, for each day or hour label of `range`, the label in `available` with the shifted date and the same time, or else `null`. */
export function pairLabels(labels: string[], available: string[], range: Range, before: Range): (string | null)[] {
  // When daylight saving time ends, a label occurs twice.
  const unpaired = new Map<string, number>();
  for (const label of available) unpaired.set(label, (unpaired.get(label) ?? 0) + 1);
  return labels.map((label) => {
    const day = comparedDay(label.slice(0, 10), range, before);
    const partner = day === null ? "" : day + label.slice(10);
    const count = unpaired.get(partner) ?? 0;
    if (count === 0) return null;
    unpaired.set(partner, count - 1);
    return partner;
  });
}

/** Fewer visitors or buyers than this are too few to call a change good or bad. */
const sampleMin = 30;
/** A significant change of a row also needs at least this many. */
const significantMin = 20;

export const isLargeSample = (before: number, after: number): boolean => Math.max(before, after) >= sampleMin;

/** Returns whether two counts differ by more than chance explains, which is two standard deviations of a Poisson count. */
export const isSignificant = (before: number, after: number): boolean =>
  Math.max(before, after) >= significantMin && Math.abs(after - before) > 2 * Math.sqrt(before + after);

/** Returns the change in one currency, in percent of the earlier amount's magnitude. Returns `null` if the earlier amount is zero. */
export function moneyChange(before: Value | undefined, after: Value | undefined, currency: string | null): number | null {
  const earlier = numberOf(before, currency);
  return currency && earlier ? (((numberOf(after, currency) ?? 0) - earlier) / Math.abs(earlier)) * 100 : null;
}
