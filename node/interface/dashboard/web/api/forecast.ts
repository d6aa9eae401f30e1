// The parts of the API for forecasts, alerts and email reports that the dashboard uses, selected from the generated types.

import type { ApiFilter } from "../model/filters";
import type * as api from "./generated";
import type { View } from "./types";

export type ForecastQuery = View<
  Required<api.ForecastRequestBody>,
  "site_id" | "metric" | "date_range" | "interval" | "currency",
  { filters: ApiFilter[]; horizon: number; explain?: string }
>;

export type Band = Pick<api.ForecastBucket, "time" | "expected" | "lower" | "upper">;
export type Anomaly = Omit<api.AnomalyDocument, "reason">;
export type Forecast = View<
  api.ForecastDocument,
  "unavailable" | "other_currencies",
  { error: Pick<api.ForecastAccuracy, "relative"> | null; past: Band[]; forecast: Band[]; odd: Anomaly[] }
>;

export type Alert = api.AlertDocument;
export type MailedReport = api.EmailReportDocument;
export type Delivery = api.DeliveryDocument;

/** The fields that alerts and email reports share. */
export type Notifier = Pick<Alert, keyof Alert & keyof MailedReport>;
