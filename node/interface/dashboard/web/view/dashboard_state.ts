// The period, filters and totals that all report pages of a site share.

import { createEffect, createMemo, createSignal, on } from "solid-js";
import type { Answer, Query, Site } from "../api/types";
import { defaultPeriod, noGoal, type View } from "../model/address";
import { type Range, todayIn } from "../model/dates";
import { isEventDimension } from "../model/dimensions";
import { expandSegments, filterForRow, isItemFilter, toApi, toggle, toTrafficFilters, toVisitFilters } from "../model/filters";
import { toggleGuestFilter } from "../model/guest_queries";
import { apiMetricNames, type MetricScope, metricsOf, type SiteFeatures, salesMetric } from "../model/metrics";
import { comparisonQuery, comparisonRange, latestRange, type Period, resolvePeriod } from "../model/period";
import { isAnalysisPage, type ReportPage } from "../model/routes";
import { amounts, numberOf } from "../model/values";
import { createOrders } from "./orders";
import { type PanelProps, type QueryContext, totalQuery } from "./query_context";
import { createRecords } from "./records";
import { createRefresh } from "./refresh";
import { createReport } from "./report";
import { useClient } from "./session";
import { createSiteProfile, featuresOf, selectGoals } from "./site_profile";

const latestDaysMax = 60;

export interface DashboardProps {
  site: Site;
  page: ReportPage;
  view: View;
  onView: (change: Partial<View>) => void;
}

/** The properties of a report page. */
export interface ReportProps extends DashboardProps {
  state: ReturnType<typeof createDashboardState>;
}

export type Totals = Partial<Record<MetricScope, Answer | null>>;

export function createDashboardState(props: DashboardProps) {
  const { guestScope } = useClient();
  const domain = createMemo(() => props.site.domain);
  const refresh = createRefresh({
    isUrgent: () => site().isEmpty,
    range: () => range(),
    today: () => today(),
  });
  const { liveTick, refreshTick } = refresh;
  const today = createMemo(() => todayIn(props.site.timezone, refresh.clock()));

  // If no period is selected, a site on its first day shows today, and a site without recent visits shows its most recent ones.
  const [fallback, setFallback] = createSignal<Range | null>(null);
  createEffect(on(today, () => setFallback(null), { defer: true }));
  const period = createMemo((): Period => {
    const range = fallback();
    if (props.view.period || !range) return props.view.period ?? defaultPeriod;
    return range.from === today() ? { name: "day" } : { name: "custom", ...range };
  });
  const range = createMemo(() => resolvePeriod(period(), today()), null, { equals: sameRange });
  const before = createMemo(() => comparisonRange(period(), range(), props.view.comparison), null, { equals: sameRange });

  const goals = createRecords(domain, "goals");
  const segments = createRecords(domain, "segments");
  const notes = createRecords(domain, "annotations");
  const [needsPropertyKeys, setNeedsPropertyKeys] = createSignal(false);
  const loadPropertyKeys = (): void => void setNeedsPropertyKeys(true);
  const site = createSiteProfile(domain, goals.list, liveTick, () => (needsPropertyKeys() ? dateRange(range()) : null), refreshTick);
  const filters = createMemo(() => expandSegments(props.view.filters, segments.list()));
  createEffect(() => site().firstDay === today() && setFallback({ from: today(), to: today() }));
  const dates = createMemo(() => ({
    site_id: domain(),
    date_range: dateRange(range()),
    compare: comparisonQuery(period(), before(), props.view.comparison),
  }));

  const orders = createOrders(site, dates, refreshTick, !!props.site.currency);
  // These responses decide the metrics and filters of most reports, so a report that is sent earlier would have to be sent again.
  const isReady = createMemo(
    (was) => was === true || (orders.isSettled() && [goals, segments].every((records) => records.isLoaded() || records.error())),
  );
  // An effect sets the signal, so that the overview requests the keys after its chart and panels.
  createEffect(() => (props.page === "dashboard" ? isReady() : isAnalysisPage(props.page)) && loadPropertyKeys());
  // A guest's page filter selects single events, and so it would miss the sales and goals in the rest of the visit.
  const hasOnlyTraffic = (): boolean =>
    !!guestScope && filters().some((filter) => isEventDimension(filter.dimension) && !isItemFilter(filter));
  const basis = createMemo((): SiteFeatures["basis"] => {
    if (hasOnlyTraffic()) return undefined;
    if (orders.hasOnlyTotals()) return props.page === "sales" && filters().length === 0 ? "orders" : "events";
    // Lists of expired days have only the revenue of events, which must not look like net sales.
    if (!orders.exist()) return orders.error() && props.site.currency ? "events" : undefined;
    if (props.view.showsEventRevenue && props.page === "dashboard") return "events";
    return filters().some(isItemFilter) ? "items" : "orders";
  });
  const countsOrders = (): boolean => orders.exist() && basis() !== "events";
  const target = createMemo(() => selectGoals(site(), hasOnlyTraffic() ? noGoal : props.view.goal, countsOrders()));
  const context = createMemo(
    (): QueryContext => ({
      ...dates(),
      filters: guestScope
        ? filters()
            .filter((filter) => !isItemFilter(filter))
            .map(toApi)
        : toTrafficFilters(props.view.filters, segments.list()),
      visitFilters: guestScope ? filters().map(toApi) : toVisitFilters(filters()),
      ...target(),
    }),
  );
  const features = createMemo(
    (): SiteFeatures => ({
      ...featuresOf(site(), target()),
      ...(basis() && { hasSales: true, basis: basis() }),
      ...(hasOnlyTraffic() && { hasSales: false }),
      isLimited: !!guestScope,
    }),
  );
  const salesScope = (): MetricScope => salesMetric(features()).scope;

  const total = createReport(() => totalQuery(context(), "all"), refreshTick);
  const salesReport = createReport(() => (isReady() && features().hasSales ? totalQuery(context(), salesScope()) : null), refreshTick);
  const createGoalReport = (scope: MetricScope) =>
    createReport(() => {
      const isShown = props.page === "dashboard" && isReady() && metricsOf(features()).some((metric) => metric.scope === scope);
      return isShown ? totalQuery(context(), scope) : null;
    }, refreshTick);
  const [converted, buyers, conversion] = [createGoalReport("goal"), createGoalReport("buyers"), createGoalReport("conversion")];
  const reports = [total, salesReport, converted, buyers, conversion];
  // Just after the basis changes, the response still has the metrics of the previous one.
  const sales = (): Answer | null =>
    salesReport.request()?.metrics[0] === apiMetricNames(salesScope(), false)[0] ? salesReport.response() : null;
  const visitors = (): number | null => numberOf(total.response()?.results[0]?.metrics[0]);
  const currencies = createMemo((): string[] => amounts(sales()?.results[0]?.metrics[0]).map(({ currency }) => currency));
  const currency = createMemo((): string | null => {
    const preferred = [props.view.currency, props.site.currency].find((name) => name && currencies().includes(name));
    return preferred ?? currencies()[0] ?? (props.site.currency || site().currency);
  });
  // Only a response to the current query counts. The previous response stays visible while the next one loads.
  const isEmpty = createMemo((): boolean => {
    const request = total.request();
    const isCurrent =
      request &&
      JSON.stringify([request.site_id, request.date_range, request.filters ?? []]) ===
        JSON.stringify([domain(), context().date_range, context().filters]);
    // Orders from a server or a file can have no visitor.
    return !!isCurrent && !visitors() && isReady() && !orders.isLoading() && !salesReport.isLoading() && currencies().length === 0;
  });

  const activeDays = createReport(
    (): Query | null =>
      isEmpty()
        ? {
            site_id: domain(),
            date_range: "all",
            metrics: ["visitors"],
            dimensions: ["time:day"],
            order_by: [["time:day", "desc"]],
            pagination: { limit: latestDaysMax },
          }
        : null,
    refreshTick,
  );
  const lastRange = createMemo(() =>
    latestRange(
      activeDays
        .response()
        ?.results.filter((row) => row.metrics[0] !== null)
        .map((row) => row.dimensions[0]?.slice(0, 10) ?? "")
        .filter(Boolean) ?? [],
    ),
  );
  createEffect(() => {
    const found = lastRange();
    const defaultRange = range();
    // Filters can make a period empty even though it has visits.
    const isOutsideRange = found && defaultRange && (found.from > defaultRange.to || found.to < defaultRange.from);
    if (isOutsideRange && isEmpty() && !props.view.period) setFallback(found);
  });

  const addGoal = async (goal: object): Promise<void> => {
    await goals.save(goal);
    refresh.now();
  };

  // Getters make each panel depend only on the properties that it reads.
  const panelProps: PanelProps = {
    get context() {
      return context();
    },
    get features() {
      return features();
    },
    get visitors() {
      return visitors();
    },
    get currency() {
      return currency();
    },
    get filters() {
      return props.view.filters;
    },
    refreshTick,
    isReady,
    onPick: (dimension: string, value: string) =>
      props.onView({
        filters: guestScope
          ? toggleGuestFilter(props.view.filters, dimension, value)
          : toggle(props.view.filters, filterForRow(dimension, value)),
      }),
  };

  return {
    refresh,
    today,
    period,
    fallback,
    range,
    before,
    lastRange,
    segments,
    notes,
    profile: site,
    loadPropertyKeys,
    isReady,
    orders,
    countsOrders,
    hasOnlyTraffic,
    hidesSmallTotals: (): boolean => !!guestScope && (guestScope.segment != null || filters().length > 0),
    features,
    filters,
    context,
    total,
    sales,
    currencies,
    currency,
    isEmpty,
    addGoal,
    panelProps,
    totals: (): Totals => ({
      all: total.response(),
      [salesScope()]: sales(),
      goal: converted.response(),
      buyers: buyers.response(),
      conversion: conversion.response(),
    }),
    error: (): string | null => reports.find((report) => report.error())?.error() ?? null,
    isSlow: (): boolean => reports.some((report) => report.isSlow()),
  };
}

const dateRange = (range: Range | null): Query["date_range"] => (range ? [range.from, range.to] : "all");
const sameRange = (a: Range | null, b: Range | null): boolean => a?.from === b?.from && a?.to === b?.to;
