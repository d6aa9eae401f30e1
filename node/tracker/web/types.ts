// The types that pages use. The npm package exports them.

/** A product in a shop event. */
export interface Item {
  id?: string | number;
  name?: string;
  category?: string;
  variant?: string;
  /** The price of one unit, in the currency of the event's revenue. */
  price?: number | string;
  /** The number of units. The default is 1. */
  quantity?: number;
}

export interface Revenue {
  amount: number | string;
  /** An ISO 4217 code, such as `EUR`. */
  currency: string;
  /** The value of one unit of `currency` in the site's reporting currency. */
  rate?: number | string;
}

/** The further fields of an order. Amounts are in the currency of the event's revenue. */
export interface Order {
  status?: "placed" | "refunded" | "cancelled";
  /** The discount code. */
  coupon?: string;
  /** The sum of the discounts. */
  discount?: number | string;
  tax?: number | string;
  shipping?: number | string;
  /** The sum of all refunds so far. */
  refunded?: number | string;
}

/**
 * The part that the visitor has in an event.
 *
 * - `action`: The visitor did something, which ends a bounce.
 * - `passive`: The page did something, which does not end a bounce.
 * - `remote`: The event joins a visit if there is one, but starts none.
 * - `absent`: The event belongs to no visit.
 */
export type Presence = "action" | "passive" | "remote" | "absent";

/** The result of the first attempt to send an event. */
export interface EventResult {
  /** The HTTP status of the response. */
  status?: number;
  /** The network error. */
  error?: unknown;
  /** The reason why the event was not sent. */
  ignored?: string;
}

export interface EventOptions {
  /** Events with the same name and ID count once within 72 hours. The default is a random ID. */
  id?: string | number;
  props?: Record<string, string | number | boolean>;
  revenue?: Revenue;
  /** An order counts once, however often it is sent. */
  order_id?: string | number;
  order?: Order;
  /** Up to 200 products. */
  items?: readonly Item[];
  /** Overrides the identified user for this event. */
  user_id?: string | number;
  title?: string;
  search_term?: string;
  /** Whether the event ends a bounce. By default, the node decides by the event's name. */
  interactive?: boolean;
  /** Takes precedence over `interactive`. */
  presence?: Presence;
  /** Overrides the page's URL. */
  url?: string;
  callback?: (result: EventResult) => void;
}

/** The settings of the npm package. Each one corresponds to the script's `data-…` attribute of the same name. */
export interface Config {
  /** The endpoint, such as `https://stats.example.org/api/event`. */
  api: string;
  /** The site. The default is the page's host. */
  domain?: string;
  /** Treats the URL fragment as part of the page. */
  hash?: boolean;
  /** Tracks clicks on links to other sites. */
  outbound?: boolean;
  /** Tracks downloads. A list replaces the default file types. */
  downloads?: boolean | readonly string[];
  /** Disables automatic page views. */
  manual?: boolean;
  /** Holds events until `consent` is called, as `data-consent` does. */
  requireConsent?: boolean;
  /** Also counts on localhost. */
  local?: boolean;
  /** Keeps a visitor ID in a cookie. A list names the other domains that share the ID. */
  cookie?: boolean | readonly string[];
  /** Sends page titles. */
  titles?: boolean;
  /** Sends site search terms. A list replaces the default query parameters. */
  search?: boolean | readonly string[];
  /** Sends a `404` event if the page has that HTTP status. */
  404?: boolean;
  /** Sends the Core Web Vitals. */
  vitals?: boolean;
  /** Sends the GA4 shop events in `dataLayer`. A string replaces that name. */
  ecommerce?: boolean | string;
}
