// The query parameters and the state that all reports of the dashboard share.

import type { Accessor } from "solid-js";
import type { Query } from "../api/types";
import { isItemDimension } from "../model/dimensions";
import type { ApiFilter, Filter } from "../model/filters";
import { apiMetricNames, type MetricScope, type SiteFeatures } from "../model/metrics";

/** Selects the events with positive revenue. The API compares amounts as decimal text. */
export const purchaseFilter: ApiFilter = ["matches", "event:revenue", ["^[0.]*[1-9]"]];

/** The API computes a conversion rate only if a filter tests goals, so this adds a pattern that matches no goal. */
const orderGoalFilter: ApiFilter = ["or", [purchaseFilter, ["matches", "event:goal", [".^"]]]];

/** The query parameters that all reports on the page share. */
export interface QueryContext {
  site_id: string;
  date_range: Query["date_range"];
  filters: ApiFilter[];
  /** The filters for goal and revenue queries. See `toVisitFilters`. */
  visitFilters: ApiFilter[];
  compare: NonNullable<Query["include"]>["compare"];
  /** The goals used for buyers and conversion rates. If there are none, orders are the goal. */
  goals: string[];
  /** Whether the people who reach these goals are called buyers. */
  hasRevenue: boolean;
}

/** The dashboard state that every panel receives. */
export interface PanelProps {
  context: QueryContext;
  features: SiteFeatures;
  /** The total visitors in the range, used to compute each row's share. */
  visitors: number | null;
  /** The currency that charts and lists prefer. */
  currency: string | null;
  filters: Filter[];
  refreshTick: Accessor<number>;
  /** False until the site's features are known. */
  isReady: Accessor<boolean>;
  onPick: (dimension: string, value: string) => void;
}

/**
 * Returns the filters for a metric scope. They apply to single events if `isEventLevel` is set. Otherwise they apply to whole visits,
 * because a visitor usually reaches the goal on a different page.
 */
export function filtersOf({ filters, visitFilters, goals }: QueryContext, scope: MetricScope, isEventLevel = scope === "all"): ApiFilter[] {
  if (scope === "purchases") return [...visitFilters, purchaseFilter];
  if (scope === "users") return filters;
  if (scope === "new" || scope === "returning") return [...filters, ["is", "visit:visitor_type", [scope]]];
  if (scope !== "goal" && scope !== "conversion") return isEventLevel ? filters : visitFilters;
  const reached: ApiFilter = goals.length > 0 ? ["is", "event:goal", goals] : orderGoalFilter;
  if (!isEventLevel) return [...visitFilters, reached];
  // The purchase itself must have the product, as in the totals.
  const ofItems = visitFilters.filter(([, dimension]) => typeof dimension === "string" && isItemDimension(dimension));
  return [...filters, ["has_done", ofItems.length > 0 ? ["and", [reached, ...ofItems]] : reached]];
}

/** Returns the query for the totals of a scope and their comparison. */
export function totalQuery(context: QueryContext, scope: MetricScope): Query {
  const { site_id, date_range, compare } = context;
  const filters = filtersOf(context, scope);
  return {
    site_id,
    date_range,
    ...(filters.length > 0 && { filters }),
    metrics: apiMetricNames(scope, false),
    ...(compare && { include: { compare } }),
  };
}
