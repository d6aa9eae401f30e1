// What the node's HTTP API sends, as far as the page reads it.

import type { ApiFilter } from "../model/filters";
import type { Value } from "../model/values";
import type { Alert, MailedReport } from "./forecast";

export interface Site {
  id: string;
  domain: string;
  timezone: string;
  paused: boolean;
}

export interface Sites {
  sites: Site[];
  /** Proxies behind which all visitors count as one; only administrators are told. */
  overlooked_proxies?: string[];
}

/** What signs a browser in: the code of a sign-in link, or a key or shared link itself. */
export type Secret = { code: string } | { key: string };

/** Who is signed in. */
export interface Account {
  /** "key 3 (Ada)" */
  name: string;
  scope: "read" | "write" | "admin" | "link";
  /** The only site that is reached; `null` for all. */
  site: string | null;
  /** What this node was built and set up for. */
  features?: ("forecast" | "mail")[];
}

/** What is kept for a site, by its name in the API. */
export interface Kept {
  goals: Goal;
  segments: Segment;
  annotations: Annotation;
  links: SharedLink;
  alerts: Alert;
  reports: MailedReport;
}

export interface Goal {
  id: string;
  name: string;
  /** `null`: it is reached on a page. */
  event: string | null;
}

/** Filters under a name. */
export interface Segment {
  id: number;
  name: string;
  filters: unknown[];
}

/** A note on the line of time. */
export interface Annotation {
  id: number;
  /** A date of the site's zone, or an instant. */
  at: string;
  text: string;
  /** Where there is more about it. */
  link: string | null;
}

/** Shows the site's page to whoever has it. */
export interface SharedLink {
  id: number;
  name: string;
  /** `null`: it has no end. */
  expires: string | null;
  /** Told once, when it is made. */
  url?: string;
}

export interface Query {
  site_id: string;
  metrics: readonly string[];
  /** "all", or [first day, last day] in the site's zone. */
  date_range: string | [string, string];
  dimensions?: string[];
  /** All must hold. */
  filters?: ApiFilter[];
  order_by?: [string, "asc" | "desc"][];
  include?: { compare?: "year_over_year" | [string, string]; time_labels?: boolean; total_rows?: boolean };
  pagination?: { limit: number; offset?: number };
  /** `meta.session` of an earlier answer about the site. */
  session?: string;
}

export interface Row {
  dimensions: string[];
  metrics: Value[];
  comparison?: { dimensions: string[]; metrics: Value[]; change: (number | null)[] };
}

export interface Answer {
  results: Row[];
  meta: {
    /** Opaque: what the reader has seen with this answer. */
    session?: string;
    /** False when no node was reached that knows the latest events. */
    is_fresh?: boolean;
    /** RFC 3339: the time of the last event or change that the answer holds. */
    as_of?: string;
    /** Late events that wait for their merge into history. */
    pending_late?: number;
    /** First instant, and the first one after, in the site's zone. */
    date_range?: [string, string];
    /** Metrics that are estimates, and how good they are. */
    approximate?: { metric: string; relative_standard_error: number }[];
    /** Events of huge visits that the question could not look at. */
    unlisted_events?: number;
    time_labels?: string[];
    total_rows?: number;
  };
}

/** One push of the node about the present. */
export interface Realtime {
  visitors: number;
}
