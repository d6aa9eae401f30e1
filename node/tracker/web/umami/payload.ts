// Umami's payload, which pages can read and change, and its conversion to a beacon.

import { browserFields, isPresent, itemsMax, type SourceBeacon } from "../adapter";
import { parseUrl } from "../modules/support/page";
import { dataset } from "../script_element";
import type { Revenue } from "../types";

export interface Payload {
  website?: string;
  hostname?: string;
  url?: string;
  referrer?: string;
  title?: string;
  language?: string;
  screen?: string;
  tag?: string;
  /** The identified user. */
  id?: string | number;
  /** A payload without a name is a page view. */
  name?: string;
  data?: Record<string, unknown>;
}

/** Removes the parts of a URL that the attributes exclude. A fragment stays only if it is a route, such as `#/cart`. */
export function normalize(address: string): string {
  const url = address && parseUrl(address);
  if (!url) return address;
  if (dataset.excludeSearch === "true") url.search = "";
  if (dataset.excludeHash === "true" || !/^#[/!]/.test(url.hash)) url.hash = "";
  return url.href;
}

export const currentPayload = (): Payload => ({
  website: dataset.websiteId,
  hostname: location.hostname,
  url: normalize(location.href),
  referrer: normalize(document.referrer),
  title: document.title,
  language: navigator.language,
  screen: `${screen.width}x${screen.height}`,
  tag: dataset.tag,
});

export function toBeacon(payload: Payload): SourceBeacon {
  const url = parseUrl(payload.url || normalize(location.href)) || new URL(location.href);
  if (payload.hostname && url.hostname === location.hostname) url.hostname = payload.hostname;
  const beacon: SourceBeacon = {
    n: payload.name || "pageview",
    u: url.href,
    d: `umami:${payload.website || dataset.websiteId}`,
    r: payload.referrer || undefined,
    ...browserFields(),
    h: url.hash ? 1 : undefined,
    p: { tag: payload.tag, ...payload.data },
    user_id: payload.id || undefined,
    title: (!payload.name && payload.title) || undefined,
  };
  const { revenue, currency, order_id, items, ...p } = beacon.p!;
  if (!isPresent(revenue) || !currency) return beacon;
  return {
    ...beacon,
    p,
    $: { amount: revenue, currency } as Revenue,
    order_id: isPresent(order_id) ? (order_id as string) : undefined,
    items: Array.isArray(items) ? items.slice(0, itemsMax) : undefined,
  };
}
