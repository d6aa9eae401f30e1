// The dashboard of one site. It holds the period and filters that all reports share, and lays out the reports.

import { createEffect, createMemo, createSignal, on, onCleanup } from "solid-js";
import type { Answer, Query, Site } from "../api/types";
import { defaultPeriod, type View } from "../model/address";
import { type Range, todayIn, wallClock } from "../model/dates";
import { expandSegments, filterForRow, toApi, toggle, toVisitFilters } from "../model/filters";
import { days, formatMargin, formatShort } from "../model/format";
import { apiMetricNames, type MetricScope, metricLabel, metrics, type SiteFeatures } from "../model/metrics";
import { panels } from "../model/panels";
import { comparisonQuery, comparisonRange, latestRange, type Period, resolvePeriod } from "../model/period";
import { amounts, numberOf } from "../model/values";
import { text } from "../text";
import { Alerts } from "./alerts";
import { Show } from "./conditional";
import { CountriesPanel } from "./countries";
import { DownloadEvents } from "./download";
import { Goals } from "./goals";
import { Overview } from "./overview";
import { filtersOf, Panel, type PanelProps, type QueryContext } from "./panel";
import { PeriodPicker } from "./period_picker";
import { createRealtime, RealtimeCount } from "./realtime";
import { createRecords } from "./records";
import { createReport, unlistedEvents } from "./report";
import { Scope } from "./scope";
import { useClient } from "./session";
import { Setup } from "./setup";
import { Share } from "./share";
import { SitePicker } from "./site_picker";
import { createSiteProfile, selectGoals } from "./site_profile";

/** The minimum time between refreshes of reports that include today. */
const refreshMsMin = 5_000;
const latestDaysMax = 60;

export function Dashboard(props: { site: Site; sites: Site[]; view: View; onView: (change: Partial<View>) => void }) {
  const client = useClient();
  const domain = (): string => props.site.domain;
  const [clock, setClock] = createSignal(new Date());
  /** `liveTick` refreshes the reports about the present. `refreshTick` refreshes the selected range while it can still change. */
  const [liveTick, setLiveTick] = createSignal(0);
  const [refreshTick, setRefreshTick] = createSignal(0);
  const today = createMemo(() => todayIn(props.site.timezone, clock()));

  // If no period is selected and the default period is empty, the dashboard shows the most recent days with visits.
  const [latest, setLatest] = createSignal<{ domain: string; range: Range } | null>(null);
  // After midnight the default period includes one more day, so the fallback is computed again.
  createEffect(on(today, () => setLatest(null), { defer: true }));
  const fallback = (): Range | null => (latest()?.domain === domain() ? latest()!.range : null);
  const period = createMemo((): Period => {
    const range = fallback();
    if (props.view.period || !range) return props.view.period ?? defaultPeriod;
    // The default period excludes today, so a site on its first day shows today.
    return range.from === today() ? { name: "day" } : { name: "custom", ...range };
  });
  const range = createMemo(() => resolvePeriod(period(), today()), null, { equals: sameRange });
  const before = createMemo(() => comparisonRange(period(), range(), props.view.comparison), null, { equals: sameRange });

  const goals = createRecords(domain, "goals");
  const segments = createRecords(domain, "segments");
  const notes = createRecords(domain, "annotations");
  const site = createSiteProfile(domain, goals.list, liveTick, () => dateRange(range()), refreshTick);
  const target = createMemo(() => selectGoals(site(), props.view.goal));
  const features = createMemo((): SiteFeatures => ({ hasSales: site().sales.length > 0, hasGoal: target().goals.length > 0 }));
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
  const isNew = (): boolean => isEmpty() && activeDays.response() !== null && !lastRange();
  createEffect(() => {
    const found = lastRange();
    const defaultRange = range();
    // Filters can make a period empty even though it has visits.
    const isOutsideRange = found && defaultRange && (found.from > defaultRange.to || found.to < defaultRange.from);
    if (isOutsideRange && isEmpty() && !props.view.period) setLatest({ domain: domain(), range: found });
  });

  const salesTodayReport = createReport(
    () => (features().hasSales ? { site_id: domain(), date_range: [today(), today()], metrics: ["total_revenue"] } : null),
    liveTick,
  );
  const salesToday = (): string | null => {
    const response = salesTodayReport.response();
    const currency = site().currency;
    if (!response || !currency) return null;
    const sales = amounts(response.results[0]?.metrics[0]);
    return formatShort(sales.length > 0 ? sales : { value: 0, currency });
  };

  // Refreshes the reports that can still change, at most once per `refreshMsMin`.
  let refreshed = Date.now();
  let refreshTimer: ReturnType<typeof setTimeout> | undefined;
  const canChange = (): boolean => isNew() || (range()?.to ?? today()) >= today();
  const refresh = (): void => {
    setClock(new Date());
    if (refreshTimer !== undefined) return;
    const waitMs = isNew() ? 0 : Math.max(0, refreshed + refreshMsMin - Date.now());
    refreshTimer = setTimeout(() => {
      refreshTimer = undefined;
      refreshed = Date.now();
      setLiveTick((refreshTick) => refreshTick + 1);
      if (canChange()) setRefreshTick((refreshTick) => refreshTick + 1);
    }, waitMs);
  };
  onCleanup(() => clearTimeout(refreshTimer));
  const realtime = createRealtime(domain, refresh);
  const clockTimer = setInterval(() => setClock(new Date()), 60_000);
  onCleanup(() => clearInterval(clockTimer));

  const addGoal = async (goal: object): Promise<void> => {
    await goals.save(goal);
    setRefreshTick((refreshTick) => refreshTick + 1);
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
    get filters() {
      return props.view.filters;
    },
    refreshTick,
    onPick: (dimension: string, value: string) => props.onView({ filters: toggle(props.view.filters, filterForRow(dimension, value)) }),
  };

  return (
    <>
      <header class="top">
        <div class="top-site">
          <SitePicker sites={props.sites} domain={domain()} onSelect={(domain) => props.onView({ domain, filters: [], goal: null })} />
          <RealtimeCount state={realtime} />
          <Show when={salesToday()}>
            {(sales) => (
              <button
                type="button"
                class="sales-today"
                title={text.realtime.showToday}
                data-testid="sales-today"
                onClick={() => props.onView({ period: { name: "day" }, interval: null, metric: "sales" })}
              >
                <strong>{sales()}</strong> {text.realtime.salesToday}
              </button>
            )}
          </Show>
          <Show when={client.canEdit}>
            <Share domain={domain()} />
          </Show>
          <Show when={client.canEdit && client.has("forecast")}>
            <Alerts context={context()} features={features()} timezone={props.site.timezone} />
          </Show>
        </div>
        <PeriodPicker
          period={period()}
          range={range()}
          today={today()}
          comparison={props.view.comparison}
          onPeriod={(period) => props.onView({ period, interval: null })}
          onComparison={(comparison) => props.onView({ comparison })}
        />
      </header>

      <main>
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
              <button type="button" onClick={() => setRefreshTick((refreshTick) => refreshTick + 1)}>
                {text.app.tryAgain}
              </button>
            </div>
          )}
        </Show>

        <Show when={!isNew() || !client.canEdit} fallback={<Setup domain={domain()} />}>
          <Scope
            view={props.view}
            context={context()}
            range={range()}
            before={before()}
            today={today()}
            profile={site()}
            segments={segments}
            onView={props.onView}
          />
          <Overview
            view={props.view}
            context={context()}
            range={range()}
            before={before()}
            totals={{ all: total.response(), sales: salesReport.response(), goal: converted.response() }}
            firstDay={total.request()?.date_range === "all" ? (total.response()?.meta.date_range?.[0].slice(0, 10) ?? null) : null}
            features={features()}
            notes={notes}
            currency={site().currency}
            timezone={props.site.timezone}
            clock={clock()}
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
          <div class="panels">
            <div class="stack">
              <Panel {...panelProps} name="sources" tabs={panels.sources} menu={text.panels.moreSources} />
              <CountriesPanel {...panelProps} />
            </div>
            <div class="stack">
              <Panel {...panelProps} name="pages" tabs={panels.pages} />
              <Panel {...panelProps} name="devices" tabs={panels.devices} />
              <Goals {...panelProps} site={site()} onGoal={addGoal} />
            </div>
          </div>
        </Show>
      </main>

      <div class="footnotes">
        <AsOf
          site={props.site}
          response={total.response()}
          hasRevenue={target().hasRevenue}
          unlisted={unlistedEvents(context().date_range)}
        />
        <Show when={client.account.scope !== "link" && !isNew()}>
          <DownloadEvents query={context()} />
        </Show>
      </div>
    </>
  );
}

/** The footnote with the time of the data, its margin of error, and any missing events. */
function AsOf(props: { site: Site; response: Answer | null; hasRevenue: boolean; unlisted: number }) {
  // A fresh response is current as of now. Its `as_of` is the time of the last event, which may be much earlier.
  const asOf = createMemo((): string | null => {
    const meta = props.response?.meta;
    if (!meta?.as_of) return null;
    const date = meta.is_fresh === false ? new Date(meta.as_of) : new Date();
    return Number.isNaN(date.getTime()) ? null : wallClock(props.site.timezone, date).slice(11);
  });
  const estimates = (): string =>
    (props.response?.meta.approximate ?? [])
      .map((estimate) => {
        const metric = metrics.find(({ apiName }) => apiName === estimate.metric);
        return `${metric ? metricLabel(metric, props.hasRevenue) : estimate.metric} ${formatMargin(estimate.relative_standard_error)}`;
      })
      .join(", ");
  const late = (): number => props.response?.meta.pending_late ?? 0;
  return (
    <p class="muted" data-testid="as-of">
      <Show when={asOf()}>{(time) => <span>{text.report.asOf(time(), props.site.timezone)}</span>}</Show>
      <Show when={props.response?.meta.is_fresh === false}>
        <span data-testid="behind">{" · " + text.report.behind}</span>
      </Show>
      <Show when={estimates()}>{(found) => <span data-testid="estimates">{" · " + text.report.estimates(found())}</span>}</Show>
      <Show when={props.unlisted > 0}>
        <span data-testid="unlisted">{" · " + text.report.unlisted(props.unlisted)}</span>
      </Show>
      <Show when={late() > 0}>
        <span data-testid="pending-late">{" · " + text.report.late(late())}</span>
      </Show>
    </p>
  );
}

const dateRange = (range: Range | null): Query["date_range"] => (range ? [range.from, range.to] : "all");
const sameRange = (a: Range | null, b: Range | null): boolean => a?.from === b?.from && a?.to === b?.to;
