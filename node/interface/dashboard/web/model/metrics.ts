// The headline metrics, each of which can also be charted.

import { text } from "../text";
import type { Kind } from "./format";

/**
 * The data that a metric covers. The metrics of one scope are fetched together.
 *
 * - `all` and `users`: the events that match the filters. `new` and `returning` restrict them to one type of visitor.
 * - `sales`, `orders` and `items`: the events with revenue, the orders, and the ordered items of the matching visits.
 * - `purchases`: like `sales`, but only with positive amounts.
 * - `goal`: the goal's conversions.
 */
export type MetricScope = "all" | "users" | "new" | "returning" | "sales" | "purchases" | OrderScope | "goal";

export type OrderScope = "orders" | "items";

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
  /** Replaces the default label. */
  label?: string;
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
  { name: "net_revenue", scope: "orders", apiName: "net_revenue", kind: "money", isHigherBetter: true, empty: 0 },
  { name: "orders", scope: "orders", apiName: "orders", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "average_order_value", scope: "orders", apiName: "average_order_value", kind: "money", isHigherBetter: true, empty: null },
  { name: "gross_revenue", scope: "orders", apiName: "gross_revenue", kind: "money", isHigherBetter: true, empty: 0 },
  { name: "refunds", scope: "orders", apiName: "refunds", kind: "money", isHigherBetter: false, empty: 0 },
  { name: "item_revenue", scope: "items", apiName: "item_revenue", kind: "money", isHigherBetter: true, empty: 0 },
  { name: "item_orders", scope: "items", apiName: "orders", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "item_quantity", scope: "items", apiName: "item_quantity", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "purchase_revenue", scope: "purchases", apiName: "total_revenue", kind: "money", isHigherBetter: true, empty: 0 },
  { name: "purchases", scope: "purchases", apiName: "events", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "average_revenue", scope: "purchases", apiName: "average_revenue", kind: "money", isHigherBetter: true, empty: null },
  { name: "users", scope: "users", apiName: "users", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "new_visitors", scope: "new", apiName: "visitors", kind: "count", isHigherBetter: true, empty: 0 },
  { name: "returning_visitors", scope: "returning", apiName: "visitors", kind: "count", isHigherBetter: true, empty: 0 },
] as const satisfies readonly Metric[];

export type MetricName = (typeof metrics)[number]["name"];

export const metricNames = metrics.map((metric) => metric.name);

/** The optional kinds of data that a site has. */
export interface SiteFeatures {
  /** Whether any event has revenue. */
  hasSales: boolean;
  /** Whether a goal is selected. */
  hasGoal: boolean;
  /** How the sales of a period with orders are counted. It is absent for other periods. */
  basis?: OrderScope | "events" | undefined;
}

/** Returns the one metric that represents sales in the overview. */
export function salesMetric({ basis }: SiteFeatures): Metric {
  const metric = metricsInScope(basis === "orders" || basis === "items" ? basis : "sales")[0]!;
  return basis === "events" ? { ...metric, label: text.metrics.eventRevenue } : metric;
}

/** Returns the metrics of a site's overview, most important first. */
export function metricsOf(features: SiteFeatures): Metric[] {
  const [traffic, goal] = [metricsInScope("all"), features.hasGoal ? metricsInScope("goal") : []];
  return features.hasSales ? [salesMetric(features), ...goal, ...traffic] : traffic.toSpliced(1, 0, ...goal);
}

export const isOrderMetric = ({ scope }: Metric): boolean => scope === "orders" || scope === "items";

/** Returns the API metrics to request for a scope, in response order. */
export const apiMetricNames = (part: MetricScope, isByTime: boolean): string[] =>
  metricsInScope(part).map((metric) => (isByTime ? (metric.apiNameByDimension ?? metric.apiName) : metric.apiName));

/** Returns the index of a metric in the response for its scope. */
export const positionOf = (metric: Metric): number => metricsInScope(metric.scope).findIndex(({ name }) => name === metric.name);

export const metricsInScope = (part: MetricScope): Metric[] => metrics.filter((metric) => metric.scope === part);

/** Returns the label of a metric. Visitors who reach a goal without revenue are not called buyers. */
export const metricLabel = ({ name, label }: Metric, hasRevenue: boolean): string =>
  name === "buyers" && !hasRevenue ? text.metrics.converted : (label ?? text.metrics[name as MetricName]);
