// The headline metrics, each of which can also be charted.

import { text } from "../text";
import type { Kind } from "./format";

/** The events that a metric covers: all that match the filters, the sales in the matching visits, or the goal's conversions. */
export type MetricScope = "all" | "sales" | "goal";

export interface Metric {
  name: string;
  scope: MetricScope;
  /** The metric's name in the API. `apiNameByDimension` overrides it in queries with a dimension. */
  apiName: string;
  apiNameByDimension?: string;
  kind: Kind;
  isHigherBetter: boolean;
  /** The value of a bucket without visits: 0 for a count, `null` for a rate. */
  empty: 0 | null;
}

export const metrics = [
  { name: "visitors", scope: "all", apiName: "visitors", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "buyers", scope: "goal", apiName: "visitors", kind: "count", isHigherBetter: true, empty: 0 },
  {
    name: "conversion",
    scope: "goal",
    apiName: "conversion_rate",
    // The rate is relative to the visitors of each row, not to all visitors.
    apiNameByDimension: "group_conversion_rate",
    kind: "rate",
    isHigherBetter: true,
    empty: null,
  },
  { name: "sales", scope: "sales", apiName: "total_revenue", kind: "money", isHigherBetter: true, empty: 0 },
  { name: "visits", scope: "all", apiName: "visits", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "pageviews", scope: "all", apiName: "pageviews", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "bounce_rate", scope: "all", apiName: "bounce_rate", kind: "percent", isHigherBetter: false, empty: null },
  { name: "visit_duration", scope: "all", apiName: "visit_duration", kind: "seconds", isHigherBetter: true, empty: null },
] as const satisfies readonly Metric[];

export type MetricName = (typeof metrics)[number]["name"];

export const metricNames = metrics.map((metric) => metric.name);

/** The optional kinds of data that a site has. */
export interface SiteFeatures {
  /** Whether any event has revenue. */
  hasSales: boolean;
  /** Whether a goal is selected. */
  hasGoal: boolean;
}

/** The metrics that a shop sees first. */
const shopOrder = ["sales", "buyers", "conversion"];

/** Returns the metrics that apply to a site, most important first. */
export function metricsOf({ hasSales, hasGoal }: SiteFeatures): Metric[] {
  const all = metrics.filter((metric: Metric) => (metric.scope !== "goal" || hasGoal) && (metric.name !== "sales" || hasSales));
  const rank = ({ name }: Metric): number => (hasSales && shopOrder.includes(name) ? shopOrder.indexOf(name) : shopOrder.length);
  return all.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns the API metrics to request for a scope, in response order. */
export const apiMetricNames = (part: MetricScope, isByTime: boolean): string[] =>
  metricsInScope(part).map((metric) => (isByTime ? (metric.apiNameByDimension ?? metric.apiName) : metric.apiName));

/** Returns the index of a metric in the response for its scope. */
export const positionOf = (metric: Metric): number => metricsInScope(metric.scope).findIndex(({ name }) => name === metric.name);

const metricsInScope = (part: MetricScope): Metric[] => metrics.filter((metric) => metric.scope === part);

/** Returns the label of a metric. Visitors who reach a goal without revenue are not called buyers. */
export const metricLabel = ({ name }: Metric, hasRevenue: boolean): string =>
  name === "buyers" && !hasRevenue ? text.metrics.converted : text.metrics[name as MetricName];
