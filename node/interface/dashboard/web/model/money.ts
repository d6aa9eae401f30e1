// Amounts of money in a table column, which all have the same precision.

import { dash, formatMoney } from "./format";
import { amounts, type Money, type Value } from "./values";

/** A column shows cents only if all its amounts are below this. */
const centsBelow = 100;

/** Returns the amount in `currency`, or else the largest amount. */
export function mainAmount(value: Value | undefined, currency: string | null): Money | undefined {
  const all = amounts(value);
  return all.find((amount) => amount.currency === currency && amount.value !== 0) ?? all[0];
}

export const showsCents = (column: (Value | undefined)[], currency: string | null): boolean =>
  column.every((value) => Math.abs(mainAmount(value, currency)?.value ?? 0) < centsBelow);

export const formatColumnAmount = (amount: Money | undefined, hasCents: boolean): string =>
  amount ? formatMoney(amount.value, amount.currency, !hasCents, !hasCents) : dash;

/** Returns the amounts that a total in `currency` leaves out. */
export const otherAmounts = (value: Value | undefined, currency: string | null): Money[] =>
  amounts(value).filter((amount) => amount.currency !== currency && amount.value !== 0);
