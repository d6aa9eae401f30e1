// The dashboard of one site. It holds the period and filters that all reports share, and lays out the reports.

import { createEffect, createMemo, createSignal, on } from "solid-js";
import type { Query, Site } from "../api/types";
import { lazyPage } from "../app/lazy";
import { defaultPeriod, type View } from "../model/address";
import { type Range, todayIn } from "../model/dates";
import { expandSegments, filterForRow, toApi, toggle, toVisitFilters } from "../model/filters";
import { days } from "../model/format";
import { apiMetricNames, type MetricScope, type SiteFeatures } from "../model/metrics";
import { comparisonQuery, comparisonRange, latestRange, type Period, resolvePeriod } from "../model/period";
import { amounts, numberOf } from "../model/values";
import { text } from "../text";
import { Actions } from "./actions";
import { AsOf } from "./as_of";
import { Show } from "./conditional";
import { DownloadEvents } from "./download";
import { Overview } from "./overview";
import { Panels } from "./panels";
import { PeriodPicker } from "./period_picker";
import { filtersOf, type PanelProps, type QueryContext } from "./query_context";
import { createRealtime, RealtimeCount, SalesToday } from "./realtime";
import { createRecords } from "./records";
import { createRefresh } from "./refresh";
import { createReport, unlistedEvents } from "./report";
import { Scope } from "./scope";
import { useClient } from "./session";
import { createSiteProfile, featuresOf, selectGoals } from "./site_profile";

const Setup = lazyPage(() => import("../site/setup"));

const latestDaysMax = 60;

export function Dashboard(props: { site: Site; view: View; onView: (change: Partial<View>) => void }) {
  const client = useClient();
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
  const site = createSiteProfile(domain, goals.list, liveTick, () => dateRange(range()), refreshTick);
  const target = createMemo(() => selectGoals(site(), props.view.goal));
  const features = createMemo((): SiteFeatures => featuresOf(site(), target()));
  createEffect(() => site().firstDay === today() && setFallback({ from: today(), to: today() }));
  const context = createMemo(
    (): QueryContext => ({
      site_id: domain(),
      date_range: dateRange(range()),
      filters: props.view.filters.map(toApi),
      visitFilters: toVisitFilters(expandSegments(props.view.filters, segments.list())),
      compare: comparisonQuery(period(), before(), props.view.comparison),
      ...target(),
    }),
  );

  const totalQuery = (scope: MetricScope): Query => {
    const { site_id, date_range, compare } = context();
    const all = filtersOf(context(), scope);
    return {
      site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      metrics: apiMetricNames(scope, false),
      ...(compare && { include: { compare } }),
    };
  };
  const total = createReport(() => totalQuery("all"), refreshTick);
  const salesReport = createReport(() => (features().hasSales ? totalQuery("sales") : null), refreshTick);
  const converted = createReport(() => (features().hasGoal ? totalQuery("goal") : null), refreshTick);
  const visitors = (): number | null => numberOf(total.response()?.results[0]?.metrics[0]);
  const currencies = createMemo((): string[] => amounts(salesReport.response()?.results[0]?.metrics[0]).map(({ currency }) => currency));
  const currency = createMemo(() => currencies().find((name) => name === props.view.currency) ?? currencies()[0] ?? site().currency);
  // Only a response to the current query counts. The previous response stays visible while the next one loads.
  const isEmpty = createMemo((): boolean => {
    const request = total.request();
    const isCurrent =
      request &&
      JSON.stringify([request.site_id, request.date_range, request.filters ?? []]) ===
        JSON.stringify([domain(), context().date_range, context().filters]);
    return !!isCurrent && !visitors();
  });
  const isFiltered = (): boolean => props.view.filters.length > 0;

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
        ?.results.map((row) => row.dimensions[0]?.slice(0, 10) ?? "")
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

  const realtime = createRealtime(domain, refresh.request);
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
    onPick: (dimension: string, value: string) => props.onView({ filters: toggle(props.view.filters, filterForRow(dimension, value)) }),
  };

  return (
    <Show when={!site().isEmpty || !client.rights.canRead} fallback={<Setup site={props.site} />}>
      <main>
        <div class="top">
          <div class="top-now">
            <RealtimeCount state={realtime} domain={domain()} refreshTick={liveTick} />
            <Show when={site().currency}>
              {(currency) => (
                <SalesToday
                  domain={domain()}
                  today={today()}
                  currency={currency()}
                  refreshTick={liveTick}
                  onClick={() => props.onView({ period: { name: "day" }, interval: null, metric: "sales" })}
                />
              )}
            </Show>
          </div>
          <PeriodPicker period={period()} range={range()} today={today()} onPeriod={(period) => props.onView({ period, interval: null })} />
          <Scope view={props.view} context={context()} profile={site()} segments={segments} onView={props.onView} />
          <Actions
            site={props.site}
            context={context()}
            features={features()}
            profile={site()}
            notes={notes}
            day={range()?.to ?? today()}
            onGoal={addGoal}
          />
        </div>
        <Show when={props.site.paused}>
          <p class="notice">{text.report.paused}</p>
        </Show>
        <Show when={!props.view.period && period().name === "custom" && fallback()}>
          {(shown) => (
            <p class="notice" data-testid="fallback-notice">
              {text.report.fallback(days(shown()))}
            </p>
          )}
        </Show>
        <Show when={total.error() ?? salesReport.error() ?? converted.error()}>
          {(message) => (
            <div class="notice warning" role="alert" data-testid="failure">
              <p>{message()}</p>
              <button type="button" onClick={refresh.now}>
                {text.app.tryAgain}
              </button>
            </div>
          )}
        </Show>

        {/* The layout depends on whether the site has sales, so it waits until that is known. */}
        <Show when={site().isSettled} fallback={<div class="card overview is-loading is-placeholder" />}>
          <Overview
            view={props.view}
            context={context()}
            range={range()}
            before={before()}
            totals={{ all: total.response(), sales: salesReport.response(), goal: converted.response() }}
            firstDay={total.request()?.date_range === "all" ? (total.response()?.meta.date_range?.[0].slice(0, 10) ?? null) : null}
            features={features()}
            goals={site().goals}
            notes={notes.list()}
            currencies={currencies()}
            currency={currency()}
            timezone={props.site.timezone}
            clock={refresh.clock()}
            today={today()}
            refreshTick={refreshTick}
            isSlow={total.isSlow() || salesReport.isSlow() || converted.isSlow()}
            onPick={panelProps.onPick}
            onView={props.onView}
          >
            <Show when={isEmpty()}>
              <div class="empty" data-testid="empty">
                <p>{isFiltered() ? text.report.emptyFiltered : text.report.empty}</p>
                <Show when={props.view.period && !isFiltered() && lastRange()}>
                  {(found) => (
                    <button type="button" onClick={() => props.onView({ period: { name: "custom", ...found() }, interval: null })}>
                      {text.report.showRecent(days(found()))}
                    </button>
                  )}
                </Show>
              </div>
            </Show>
          </Overview>
          <Panels {...panelProps} site={site()} onGoal={addGoal} />
        </Show>

        <div class="footnotes">
          <AsOf
            timezone={props.site.timezone}
            response={total.response()}
            hasRevenue={target().hasRevenue}
            hasCurrencies={currencies().length > 1}
            unlisted={unlistedEvents(context().date_range)}
          />
          <Show when={client.rights.canRead}>
            <DownloadEvents query={context()} />
          </Show>
        </div>
      </main>
    </Show>
  );
}

const dateRange = (range: Range | null): Query["date_range"] => (range ? [range.from, range.to] : "all");
const sameRange = (a: Range | null, b: Range | null): boolean => a?.from === b?.from && a?.to === b?.to;
