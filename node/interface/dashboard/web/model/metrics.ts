// The headline metrics, each of which can also be charted.

import { type ApiMetric, type MetricUnit, metricCatalog } from "../api/generated";
import { text } from "../text";
import type { Kind } from "./format";

/**
 * The data that a metric covers. The metrics of one scope are fetched together.
 *
 * - `all` and `users`: the events that match the filters. `new` and `returning` restrict them to one type of visitor.
 * - `sales`, `orders` and `items`: the events with revenue, the orders, and the ordered items of the matching visits.
 * - `purchases`: like `sales`, but only with positive amounts.
 * - `goal`: the goal's conversions.
 * - `buyers` and `conversion`: the people with an order, and the share of visitors who bought. They replace `goal` if the goal is an order.
 */
export type MetricScope = "all" | "users" | "new" | "returning" | "sales" | "purchases" | OrderScope | "goal" | "buyers" | "conversion";

export type OrderScope = "orders" | "items";

export interface Metric {
  name: string;
  scope: MetricScope;
  /** The metric's name in the API. `apiNameByDimension` overrides it in queries with a dimension. */
  apiName: ApiMetric;
  apiNameByDimension?: ApiMetric;
  kind: Kind;
  isHigherBetter: boolean;
  /** The value of a bucket without visits: 0 for a count, `null` for a rate. */
  empty: 0 | null;
  /** Replaces the default label. */
  label?: string;
}

const kindsByUnit: Record<MetricUnit, Kind> = {
  count: "count",
  number: "score",
  score: "score",
  percent: "percent",
  seconds: "seconds",
  milliseconds: "milliseconds",
  money: "money",
};

/** Returns the format of a metric's values. Shares of visitors are often small, so they keep a decimal. */
export const kindOf = (apiName: ApiMetric): Kind =>
  metricCatalog[apiName].aggregation === "share" ? "rate" : kindsByUnit[metricCatalog[apiName].unit];

/** Returns whether a metric is zero, rather than undefined, where there are no visits. */
export const isTotal = (apiName: ApiMetric): boolean => ["sum", "distinct"].includes(metricCatalog[apiName].aggregation);

const headlines = [
  { name: "visitors", scope: "all", apiName: "visitors" },
  { name: "buyers", scope: "goal", apiName: "visitors" },
  {
    name: "conversion",
    scope: "goal",
    apiName: "conversion_rate",
    // The rate is relative to the visitors of each row, not to all visitors.
    apiNameByDimension: "group_conversion_rate",
  },
  { name: "buyers", scope: "buyers", apiName: "buyers" },
  { name: "conversion", scope: "conversion", apiName: "conversion_rate", apiNameByDimension: "group_conversion_rate" },
  { name: "sales", scope: "sales", apiName: "total_revenue" },
  { name: "visits", scope: "all", apiName: "visits" },
  { name: "pageviews", scope: "all", apiName: "pageviews" },
  { name: "bounce_rate", scope: "all", apiName: "bounce_rate" },
  { name: "visit_duration", scope: "all", apiName: "visit_duration" },
  { name: "net_revenue", scope: "orders", apiName: "net_revenue" },
  { name: "orders", scope: "orders", apiName: "orders" },
  { name: "average_order_value", scope: "orders", apiName: "average_order_value" },
  { name: "gross_revenue", scope: "orders", apiName: "gross_revenue" },
  { name: "refunds", scope: "orders", apiName: "refunds" },
  { name: "item_revenue", scope: "items", apiName: "item_revenue" },
  { name: "item_orders", scope: "items", apiName: "orders" },
  { name: "item_quantity", scope: "items", apiName: "item_quantity" },
  { name: "purchase_revenue", scope: "purchases", apiName: "total_revenue" },
  { name: "purchases", scope: "purchases", apiName: "events" },
  { name: "average_revenue", scope: "purchases", apiName: "average_revenue" },
  { name: "users", scope: "users", apiName: "users" },
  { name: "new_visitors", scope: "new", apiName: "visitors" },
  { name: "returning_visitors", scope: "returning", apiName: "visitors" },
] as const satisfies readonly Omit<Metric, "kind" | "isHigherBetter" | "empty">[];

export type MetricName = (typeof headlines)[number]["name"];

export const metrics: readonly (Metric & { name: MetricName })[] = headlines.map((headline) => ({
  ...headline,
  kind: kindOf(headline.apiName),
  isHigherBetter: !metricCatalog[headline.apiName].isLowerBetter,
  empty: isTotal(headline.apiName) ? 0 : null,
}));

export const metricNames = metrics.map((metric) => metric.name);

/** The optional kinds of data that a site has. */
export interface SiteFeatures {
  /** Whether any event has revenue. */
  hasSales: boolean;
  /** Whether a goal is selected. */
  hasGoal: boolean;
  /** Whether that goal is the built-in one, which is an order. */
  hasOrderGoal?: boolean;
  /** Whether the caller is a guest whose filters cannot select the visits with a purchase. */
  isLimited?: boolean;
  /** How the sales of a period with orders are counted. It is absent for other periods. */
  basis?: OrderScope | "events" | undefined;
}

/** Returns the one metric that represents sales in the overview. */
export function salesMetric({ basis }: SiteFeatures): Metric {
  const metric = metricsInScope(basis === "orders" || basis === "items" ? basis : "sales")[0]!;
  return basis === "events" ? { ...metric, label: text.metrics.eventRevenue } : metric;
}

/** Returns the scope that has the conversion rate. */
export const conversionScope = ({ hasOrderGoal }: SiteFeatures): MetricScope => (hasOrderGoal ? "conversion" : "goal");

/** Returns the metrics of a site's overview, most important first. */
export function metricsOf(features: SiteFeatures): Metric[] {
  const ofOrders: MetricScope[] = features.isLimited ? ["buyers"] : ["buyers", "conversion"];
  const scopes: MetricScope[] = features.hasOrderGoal ? ofOrders : ["goal"];
  const [traffic, goal] = [metricsInScope("all"), features.hasGoal ? scopes.flatMap(metricsInScope) : []];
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
