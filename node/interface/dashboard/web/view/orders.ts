// Detects whether a period has orders. If it does, all reports take their sales from the orders instead of from events.

import { type Accessor, createMemo } from "solid-js";
import type { Query } from "../api/types";
import type { QueryContext } from "./query_context";
import { createReport, hasFinished } from "./report";
import { useClient } from "./session";
import type { SiteProfile } from "./site_profile";

/** If `isLikelyShop` is true, the request does not wait for the site's events. */
export function createOrders(
  profile: Accessor<SiteProfile>,
  context: Accessor<Pick<QueryContext, "site_id" | "date_range" | "compare">>,
  refreshTick: Accessor<number>,
  isLikelyShop = false,
) {
  const { guestScope } = useClient();
  const hasPurchases = (): boolean => profile().currency !== null || profile().events.some((name) => name.toLowerCase() === "purchase");
  const isShop = (): boolean => !guestScope?.hide_sales && (profile().isSettled ? hasPurchases() : isLikelyShop);
  const query = (metrics = ["orders", "refunds", "buyers"]): Query | null => {
    const { site_id, date_range, compare } = context();
    return isShop() ? { site_id, date_range, metrics, ...(compare && { include: { compare } }) } : null;
  };
  const report = createReport(() => query(), refreshTick);
  const totals = createReport(() => (report.error() ? query(["orders"]) : null), refreshTick);
  const isCurrent = (): boolean => JSON.stringify(report.request()) === JSON.stringify(query());
  // Buyers cannot be counted in a period whose orders have expired. The previous period's response then no longer applies.
  const row = () => (report.error() && !isCurrent() ? undefined : report.response()?.results[0]);
  const hasAnswer = (): boolean => !isShop() || hasFinished(report.error() ? totals : report);
  return {
    /** Whether the period or its comparison has an order or a refund, regardless of the filters. */
    exist: createMemo(() => [row(), row()?.comparison].some((part) => part?.metrics.some(Boolean))),
    /** Whether retention has left only the totals of orders, which allow no filters, lists or buyers. */
    hasOnlyTotals: createMemo(() => !row() && !totals.error() && !!totals.response()?.results[0]?.metrics[0]),
    error: report.error,
    isLoading: report.isLoading,
    isSettled: (): boolean => profile().isSettled && hasAnswer(),
  };
}
