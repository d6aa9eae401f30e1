// API types for forecasts, alerts and email reports.

import type { ApiFilter } from "../model/filters";
import type { Query } from "./types";

export interface ForecastQuery {
  site_id: string;
  metric: string;
  date_range: Query["date_range"];
  interval: "hour" | "day";
  filters: ApiFilter[];
  currency: string | null;
  /** The number of buckets to forecast after the last complete bucket of the range. */
  horizon: number;
  /** The time of the anomaly to explain. */
  explain?: string;
}

export interface Band {
  time: string;
  expected: number;
  lower: number;
  upper: number;
}

export interface Anomaly extends Band {
  direction: "drop" | "spike";
  value: number;
  /** Possible causes, most likely first. Empty if the difference is spread evenly. */
  rows?: { dimension: string; name: string; value: number; usual: number | null; share: number }[];
}

export interface Forecast {
  unavailable: { reason: "too_little_history"; buckets: number; buckets_min: number } | { reason: "too_sparse" } | null;
  error: { relative: number } | null;
  past: Band[];
  forecast: Band[];
  odd: Anomaly[];
}

/** The fields that alerts and email reports share. */
export interface Notifier {
  id: number;
  name: string;
  filters: unknown[];
  mail: string[];
  /** A string is the time at which muting ends. */
  muted: boolean | string;
  state: "ok" | "firing" | "muted" | "paused";
  /** The reason why the condition cannot be checked. */
  problem: string | null;
  /** Notifications, newest first. */
  notices: { at: string; reason: string; deliveries: Delivery[] }[];
}

export interface Delivery {
  /** An email address, or "webhook". */
  to: string;
  state: "waiting" | "sent" | "failed" | "cancelled";
  error: string | null;
}

export interface Alert extends Notifier {
  on: "drop" | "spike" | "silence";
  metric: string;
  interval: "hour" | "day";
  silence_minutes: number;
  webhook: string | null;
}

export interface MailedReport extends Notifier {
  every: "week" | "month";
}
