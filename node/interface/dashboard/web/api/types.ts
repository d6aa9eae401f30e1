// The parts of the HTTP API that the dashboard uses, selected from the generated types.

import type { ApiFilter } from "../model/filters";
import type { Value } from "../model/values";
import type { Alert, MailedReport } from "./forecast";
import type * as api from "./generated";

/** The fields `Keys` of `T`, and some fields of `T` with narrower types. */
export type View<T, Keys extends keyof T, Narrowed extends { [Key in keyof Narrowed]: Key extends keyof T ? unknown : never }> = Pick<
  T,
  Keys
> &
  Narrowed;

export type Site = api.SiteDocument;

/** The code of a sign-in link, or the secret of a key or shared link. */
export type Secret = Required<Pick<api.SignInRequest, "code">> | Required<Pick<api.SignInRequest, "key">>;
export type Account = View<api.SessionDocument, "name" | "scope" | "site" | "user" | "guest_scope", { features?: api.NodeFeature[] }>;

/** The records of a site, by their names in the API. */
export interface Kept {
  goals: Goal;
  segments: Segment;
  funnels: api.FunnelDocument;
  annotations: Annotation;
  links: SharedLink;
  sources: api.SourceDocument;
  alerts: Alert;
  reports: MailedReport;
}

export type Goal = Pick<api.GoalDocument, "id" | "name" | "event"> & Partial<api.GoalDocument>;
export type Segment = Pick<api.SegmentDocument, "id" | "name" | "filters">;
export type Annotation = Pick<api.AnnotationDocument, "id" | "at" | "text" | "link">;
export type SharedLink = api.LinkDocument;

export type Query = View<
  api.StatsRequest,
  "site_id" | "date_range" | "dimensions" | "include" | "pagination" | "session",
  { metrics: readonly string[]; filters?: ApiFilter[]; order_by?: [string, "asc" | "desc"][] }
>;

type Comparison = View<api.StatsComparison, "dimensions" | "change", { metrics: Value[] }>;
export type Row = View<api.StatsRow, "dimensions", { metrics: Value[]; comparison?: Comparison }>;
export type Answer = View<api.StatsResponse, never, { results: Row[]; meta: Partial<api.StatsMetadata> }>;

export type Realtime = Pick<api.RealtimeUpdate, "visitors">;
