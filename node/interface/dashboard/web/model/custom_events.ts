// Recognizes the events with which a site reports searches and load times without the tracker's options.

import type { Row } from "../api/types";
import { propertyDimension } from "./dimensions";
import type { ApiFilter } from "./filters";
import type { ListRow } from "./panels";
import { numberOf } from "./values";

const conventions = {
  search: { event: /^((site[ _])?search|view_search_results)$/i, keys: ["search_term", "search_query", "term", "query", "keyword", "q"] },
  lcp: { event: /^lcp$/i, keys: ["ms", "metric_value", "value"] },
};

export interface EventProperty {
  filter: ApiFilter;
  /** The property that holds the search term or the milliseconds. */
  dimension: string;
}

export const hasCustomEvent = (events: string[]): boolean =>
  Object.values(conventions).some(({ event }) => events.some((name) => event.test(name)));

export function findCustomEvent(kind: keyof typeof conventions, site: { events: string[]; propertyKeys: string[] }): EventProperty | null {
  const names = site.events.filter((name) => conventions[kind].event.test(name));
  const key = conventions[kind].keys.find((key) => site.propertyKeys.includes(key));
  return names.length > 0 && key ? { filter: ["is", "event:name", names], dimension: propertyDimension(key) } : null;
}

/** Returns each page's 75th percentile by nearest rank. Each input row has a page, a time and its number of events. */
export function loadTimes(rows: Pick<Row, "dimensions" | "metrics">[]): ListRow[] {
  const pages = new Map<string, { time: number; count: number }[]>();
  for (const { dimensions, metrics } of rows) {
    const [page = "", time = ""] = dimensions;
    if (!/^\d{1,9}(\.\d+)?$/.test(time)) continue;
    if (!pages.has(page)) pages.set(page, []);
    pages.get(page)!.push({ time: Number(time), count: numberOf(metrics[0]) ?? 0 });
  }
  return [...pages].map(([page, samples]) => {
    const events = samples.reduce((sum, { count }) => sum + count, 0);
    let seen = 0;
    let lcp = 0;
    for (const { time, count } of samples.toSorted((a, b) => a.time - b.time)) {
      if (seen < events * 0.75) lcp = time;
      seen += count;
    }
    return { value: page, label: page, cells: { events, lcp }, change: null, isSignificant: false, isRemainder: false };
  });
}
