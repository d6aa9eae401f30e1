// Forecasts, alerts and mailed reports, as the node's API has them.

import type { ApiFilter } from "../model/filters";
import type { Query } from "./types";

export interface ForecastQuery {
  site_id: string;
  metric: string;
  date_range: Query["date_range"];
  interval: "hour" | "day";
  filters: ApiFilter[];
  currency: string | null;
  /** Buckets after the last finished one of the range. */
  horizon: number;
  /** The odd bucket whose rows are wanted. */
  explain?: string;
}

export interface Band {
  time: string;
  expected: number;
  lower: number;
  upper: number;
}

export interface Odd extends Band {
  direction: "drop" | "spike";
  value: number;
  /** The best explanation first; none when the difference is spread evenly. */
  rows?: { dimension: string; name: string; value: number; usual: number | null; share: number }[];
}

export interface Forecast {
  unavailable: { reason: "too_little_history"; buckets: number; buckets_min: number } | { reason: "too_sparse" } | null;
  error: { relative: number } | null;
  past: Band[];
  forecast: Band[];
  odd: Odd[];
}

/** What alerts and mailed reports have in common. */
export interface Sending {
  id: number;
  name: string;
  filters: unknown[];
  mail: string[];
  /** Or the instant at which it ends. */
  muted: boolean | string;
  state: "ok" | "firing" | "muted" | "paused";
  /** Why nothing can be judged. */
  problem: string | null;
  /** The newest first. */
  notices: { at: string; reason: string; deliveries: Delivery[] }[];
}

export interface Delivery {
  /** A mail address, or "webhook". */
  to: string;
  state: "waiting" | "sent" | "failed" | "cancelled";
  error: string | null;
}

export interface Alert extends Sending {
  on: "drop" | "spike" | "silence";
  metric: string;
  interval: "hour" | "day";
  silence_minutes: number;
  webhook: string | null;
}

export interface MailedReport extends Sending {
  every: "week" | "month";
}
