// Metric values: plain numbers and amounts of money.

/** An amount in one currency. Amounts in different currencies are never summed. */
export interface Money {
  value: number;
  /** An ISO 4217 code. */
  currency: string;
}

export type Value = number | Money | Money[] | null;

/** Returns the amounts of money in a value, largest first. A plain number has none. */
export function amounts(value: Value | undefined): Money[] {
  if (value == null || typeof value === "number") return [];
  return Array.isArray(value) ? value.toSorted((a, b) => Math.abs(b.value) - Math.abs(a.value)) : [value];
}

/** Returns a value as a number. For money, returns the amount in `currency`, or the largest amount if no currency is given. */
export function numberOf(value: Value | undefined, currency?: string | null): number | null {
  if (value == null || typeof value === "number") return value ?? null;
  const all = amounts(value);
  return (currency ? all.find((amount) => amount.currency === currency) : all[0])?.value ?? null;
}
