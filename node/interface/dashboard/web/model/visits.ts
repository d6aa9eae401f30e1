// The period of a chart's bucket, and the summary of a visit.

import type { Query } from "../api/types";
import { addDays, todayIn, wallClock } from "./dates";
import type { Money } from "./values";

const hourMs = 3_600_000;

/** Returns the part of `range` that the bucket `labels[at]` covers. */
export function bucketRange(labels: string[], at: number, range: Query["date_range"], zone: string, now: Date): [string, string] {
  const [label = "", next] = [labels[at], labels[at + 1]];
  if (label.length > 10) {
    const start = instantOf(label, zone, labels[at - 1] === label);
    return [new Date(start).toISOString(), new Date(start + hourMs - 1_000).toISOString()];
  }
  const [first, last] = typeof range === "string" ? [label, todayIn(zone, now)] : range;
  return [label < first ? first : label, next && next <= last ? addDays(next, -1) : last];
}

/** Converts a local time to Unix milliseconds. When daylight saving time ends, `isRepeated` selects its second occurrence. */
function instantOf(time: string, zone: string, isRepeated: boolean): number {
  const asUtc = (local: string): number => Date.parse(local.replace(" ", "T") + "Z");
  const candidates = (isRepeated ? [24, -24] : [-24, 24]).map((hours) => {
    const probe = asUtc(time) + hours * hourMs;
    return asUtc(time) - (asUtc(wallClock(zone, new Date(probe))) - probe);
  });
  return candidates.find((instant) => wallClock(zone, new Date(instant)) === time) ?? candidates[0]!;
}

/** Sums the revenue of events in each currency. */
export function revenueOf(events: { revenue: Money | null }[]): Money[] {
  const sums = new Map<string, number>();
  for (const { revenue } of events) if (revenue) sums.set(revenue.currency, (sums.get(revenue.currency) ?? 0) + revenue.value);
  return [...sums].map(([currency, value]) => ({ currency, value }));
}
