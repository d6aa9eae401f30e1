// Detects whether a period has orders. If it does, all reports take their sales from the orders instead of from events.

import { type Accessor, createMemo } from "solid-js";
import type { Query } from "../api/types";
import type { QueryContext } from "./query_context";
import { createReport } from "./report";
import type { SiteProfile } from "./site_profile";

export function createOrders(profile: Accessor<SiteProfile>, context: Accessor<QueryContext>, refreshTick: Accessor<number>) {
  const isShop = (): boolean => profile().sales.length > 0 || profile().events.some((name) => name.toLowerCase() === "purchase");
  const query = (): Query | null => {
    const { site_id, date_range, compare } = context();
    return isShop() ? { site_id, date_range, metrics: ["orders", "refunds"], ...(compare && { include: { compare } }) } : null;
  };
  const report = createReport(query, refreshTick);
  const isCurrent = (): boolean => JSON.stringify(report.request()) === JSON.stringify(query());
  // The query fails for a period whose orders have expired. The previous period's response then no longer applies.
  const row = () => (report.error() && !isCurrent() ? undefined : report.response()?.results[0]);
  const hasAnswer = (): boolean => !isShop() || !!report.response() || !!report.error() || report.isSlow();
  return {
    /** Whether the period or its comparison has an order or a refund, regardless of the filters. */
    exist: createMemo(() => [row(), row()?.comparison].some((part) => part?.metrics.some(Boolean))),
    error: report.error,
    isLoading: report.isLoading,
    isSettled: createMemo((was) => was === true || (profile().isSettled && hasAnswer())),
  };
}
