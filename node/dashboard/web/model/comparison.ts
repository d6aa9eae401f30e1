// Pairs the buckets of a chart with those of its comparison range, and computes changes of money.

import { addDays, addMonths, type Day, isWholeMonths, lengthDays, monthsBetween, type Range } from "./dates";
import { amounts, numberOf, type Value } from "./values";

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

export interface MoneyChange {
  /** The change in percent of the earlier amount's magnitude. */
  percent: number;
  /** The compared currency, if there are several. */
  currency: string | null;
}

/** Returns the change in the currency with the largest amount, or `null` if the earlier amount in that currency is zero. */
export function moneyChange(before: Value | undefined, after: Value | undefined): MoneyChange | null {
  const all = [...amounts(after), ...amounts(before)];
  const currency = all[0]?.currency;
  const earlier = numberOf(before, currency);
  if (!currency || !earlier) return null;
  return {
    percent: (((numberOf(after, currency) ?? 0) - earlier) / Math.abs(earlier)) * 100,
    currency: all.some((amount) => amount.currency !== currency) ? currency : null,
  };
}
