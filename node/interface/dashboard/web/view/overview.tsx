// The headline metrics and the chart of the selected metric.

import { createMemo, type JSX } from "solid-js";
import type { ForecastQuery } from "../api/forecast";
import type { Query, Row } from "../api/types";
import { lazyPage } from "../app/lazy";
import { pairLabels } from "../model/comparison";
import { type Range, wallClock } from "../model/dates";
import { addFilters } from "../model/filters";
import { horizonOf, overlay } from "../model/forecast";
import { bucket } from "../model/format";
import { shows } from "../model/guest_scope";
import { importedBuckets, importGap } from "../model/imported";
import { apiMetricNames, isOrderMetric, type Metric, type MetricName, type MetricScope, metricLabel, positionOf } from "../model/metrics";
import { notesAt } from "../model/notes";
import { type Interval, intervals } from "../model/period";
import { align, bucketLabels, bucketOf, type SeriesInput } from "../model/series";
import { numberOf } from "../model/values";
import { text } from "../text";
import { useExplain } from "../visits/explain";
import { Chart } from "./chart";
import { ChartOptions } from "./chart_options";
import { hasComparison } from "./chart_values";
import { Show } from "./conditional";
import type { ReportProps, Totals } from "./dashboard_state";
import { Download } from "./download";
import { createForecast } from "./forecast";
import { ForecastSummary } from "./forecast_summary";
import { Headline } from "./headline";
import { Icon } from "./icon";
import { Legend } from "./legend";
import { Progress } from "./progress";
import { filtersOf } from "./query_context";
import { createReport, isEstimate } from "./report";
import { useClient } from "./session";

const ChangeSummary = lazyPage(() => import("../changes/summary"));

/** With more buckets than this, bars would be too thin. */
const barsMax = 100;
/** The order of the columns in a download. */
const scopeOrder: MetricScope[] = [
  "all",
  "users",
  "new",
  "returning",
  "sales",
  "purchases",
  "orders",
  "items",
  "goal",
  "buyers",
  "conversion",
];

/** `children` are displayed over the chart when the period is empty. */
export function Overview(props: ReportProps & { metrics: Metric[]; totals: Totals; children?: JSX.Element }) {
  const client = useClient();
  const { state } = props;
  const isFirstPage = props.page === "dashboard";
  const hasGoals = (): boolean => isFirstPage && !state.hasOnlyTraffic();
  const shownMetrics = createMemo(() => props.metrics, [], { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  const scopes = (): MetricScope[] => scopeOrder.filter((scope) => shownMetrics().some((metric) => metric.scope === scope));
  const allTime = (): Range | null => {
    const from = state.total.request()?.date_range === "all" && state.total.response()?.meta.date_range?.[0].slice(0, 10);
    return from ? { from, to: state.today() } : null;
  };
  const metric = createMemo((): Metric => shownMetrics().find((metric) => metric.name === props.view.metric) ?? shownMetrics()[0]!);

  const chartRange = createMemo((): Range | null => state.range() ?? allTime(), null, {
    equals: (a, b) => a?.from === b?.from && a?.to === b?.to,
  });
  const choices = createMemo((): [Interval, ...Interval[]] => {
    const known = chartRange();
    return known ? intervals(known) : ["day"];
  });
  const interval = createMemo((): Interval => choices().find((choice) => choice === props.view.interval) ?? choices()[0]);

  const seriesQuery = (date_range: Query["date_range"], scope = metric().scope): Query => {
    const all = filtersOf(state.context(), scope);
    return {
      site_id: state.context().site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      metrics: apiMetricNames(scope, true),
      dimensions: ["time:" + interval()],
      include: { time_labels: true },
    };
  };
  const seriesReport = createReport(
    () => (chartRange() ? seriesQuery(state.context().date_range) : null),
    state.refresh.refreshTick,
    state.isReady,
  );
  const comparisonQuery = (): Query | null => {
    const [before, context] = [state.before(), state.context()];
    if (!before || !context.compare) return null;
    if (interval() === "hour" || interval() === "day") return seriesQuery([before.from, before.to]);
    // The weeks and months of the comparison range start on other days, so the node must count it in shifted buckets.
    return { ...seriesQuery(context.date_range), include: { compare: context.compare, empty_buckets: true } };
  };
  const comparisonReport = createReport(comparisonQuery, state.refresh.refreshTick, state.isReady);

  const series = createMemo(() => {
    const response = seriesReport.response();
    const request = seriesReport.request();
    // Just after the metric changes, the response may still belong to the previous metric's scope.
    if (!response || !request || !includesMetric(request, metric())) return null;
    const shown = intervalOf(request);
    const earlier = comparisonReport.response();
    const earlierRequest = comparisonReport.request();
    const timeRows = (rows: Pick<Row, "dimensions" | "metrics">[]) =>
      rows.map(({ dimensions, metrics }) => ({ dimensions, metrics: metrics.map((value) => numberOf(value, state.currency())) }));
    const shownLabels = labels(response.meta.time_labels, request, shown, chartRange());
    const comparison = (): SeriesInput["comparison"] => {
      if (!earlier || !earlierRequest || intervalOf(earlierRequest) !== shown || !includesMetric(earlierRequest, metric())) return;
      if (earlierRequest.include?.compare) {
        const partners = new Map(earlier.results.map((row) => [row.dimensions[0], row.comparison?.dimensions[0]]));
        const rows = timeRows(earlier.results.flatMap((row) => row.comparison ?? []));
        return { labels: shownLabels.map((label) => partners.get(label) ?? null), rows };
      }
      const [range, before] = [rangeOf(request), rangeOf(earlierRequest)];
      if (!range || !before) return;
      const available = labels(earlier.meta.time_labels, earlierRequest, shown, null);
      return { labels: pairLabels(shownLabels, available, range, before), rows: timeRows(earlier.results) };
    };
    const lines: SeriesInput = { labels: shownLabels, rows: timeRows(response.results), comparison: comparison() };
    // A bucket that is hidden from a guest must not look like zero.
    const empty = state.hidesSmallTotals() || (client.guestScope && request.filters) ? null : metric().empty;
    const range = rangeOf(request) ?? chartRange();
    const imported =
      range && shown !== "hour" && !response.meta.metrics_without_imports?.includes(request.metrics[positionOf(metric())]!)
        ? importedBuckets(shownLabels, range, response.meta.imported_dates ?? [])
        : [];
    return {
      shown,
      imported,
      ...align(lines, shown, positionOf(metric()), empty, wallClock(props.site.timezone, state.refresh.clock())),
    };
  });

  const forecastQuery = createMemo((): ForecastQuery | null => {
    const [range, width] = [chartRange(), interval()];
    if (!isFirstPage || !state.isReady() || !client.has("forecast") || !range || (width !== "hour" && width !== "day")) return null;
    const filters = filtersOf(state.context(), metric().scope);
    if (client.guestScope && (filters.length > 0 || !shows(client.guestScope, "forecast"))) return null;
    const horizon = horizonOf(range, width, state.today());
    if (horizon === null) return null;
    return {
      site_id: state.context().site_id,
      metric: metric().apiName,
      date_range: [range.from, range.to],
      interval: width,
      filters,
      currency: metric().kind === "money" ? state.currency() : null,
      horizon,
    };
  });
  const forecast = createForecast(forecastQuery, () =>
    forecastQuery()?.horizon ? bucketOf(wallClock(props.site.timezone, state.refresh.clock()), interval()) : "",
  );
  const overlaid = createMemo(() => {
    const [known, response] = [series(), forecast.response()];
    // While the series is loading, the displayed one belongs to the previous query.
    return known && response && !response.unavailable && !seriesReport.isLoading() ? overlay(known, response) : null;
  });

  // Sales are separate events, and many buckets have none, so a line between them would suggest a trend that does not exist.
  const hasBars = (): boolean => (metric().kind === "money" || isOrderMetric(metric())) && (series()?.labels.length ?? 0) <= barsMax;

  const notes = createMemo(() => {
    const range = chartRange();
    return range ? notesAt(state.notes.list(), series()?.labels ?? [], range, props.site.timezone) : new Map<number, never>();
  });

  const explain = useExplain();
  /** Opens the visits behind the selected metric, or behind its value in the bucket with the index `at`. */
  const showVisits = (at?: number): void => {
    const [label, labels] = [metricLabel(metric(), state.context().hasRevenue), series()?.labels ?? []];
    explain?.({
      title: at === undefined ? label : `${label} · ${bucket(labels[at] ?? "", interval())}`,
      baseFilters: filtersOf(state.context(), metric().scope),
      metric: metric().apiName,
      bucket: at === undefined ? undefined : { labels, at },
    });
  };

  const card = (
    <section class="card overview" classList={{ "is-loading": seriesReport.isLoading(), "has-bars": hasBars() }}>
      <Progress isSlow={state.isSlow() || seriesReport.isSlow()} />
      <Headline
        responses={props.totals}
        hidesValues={state.hidesSmallTotals()}
        metrics={shownMetrics()}
        comparedWith={state.before()}
        includesToday={(state.range()?.to ?? "") >= state.today()}
        hasRevenue={state.context().hasRevenue}
        currency={state.currency()}
        selected={metric().name as MetricName}
        onExplain={explain && showVisits}
        onSelect={(metric) => props.onView({ metric })}
      />
      <div class="overview-body">
        <div class="chart-tools">
          <ChartOptions
            view={props.view}
            canCompare={state.range() !== null}
            goals={hasGoals() ? state.profile().goals : []}
            hasOrders={hasGoals() && state.countsOrders()}
            hasGoal={state.features().hasGoal}
            currencies={shownMetrics().some(({ kind }) => kind === "money") ? state.currencies() : []}
            currency={state.currency()}
            intervals={choices()}
            interval={interval()}
            onView={props.onView}
          />
          <Show when={explain}>
            <button
              type="button"
              class="quiet show-visits"
              aria-haspopup="dialog"
              aria-label={text.explain.show}
              onClick={() => showVisits()}
            >
              <Icon name="search" />
              <span>{text.explain.show}</span>
            </button>
          </Show>
          <Download
            label={text.metrics.overTime(text.metrics.label)}
            queries={() => scopes().map((scope) => [scope, seriesQuery(state.context().date_range, scope)])}
          />
        </div>
        <Show when={seriesReport.error()}>
          {(message) => (
            <p class="note warning" role="alert">
              {message()}
            </p>
          )}
        </Show>
        <Show when={overlaid() ?? series()} fallback={<div class="chart chart-frame skeleton" aria-hidden="true" />}>
          {(chartSeries) => (
            <Chart
              series={chartSeries()}
              expected={overlaid()?.expected ?? null}
              metric={metric()}
              label={metricLabel(metric(), state.context().hasRevenue)}
              currency={state.currency()}
              hasBars={hasBars()}
              interval={chartSeries().shown}
              notes={notes()}
              imported={series()?.imported ?? []}
              onExplain={explain && showVisits}
              isStale={seriesReport.isLoading()}
              isEstimate={isEstimate(seriesReport.response(), metric().apiNameByDimension ?? metric().apiName)}
            />
          )}
        </Show>
        {props.children}
      </div>
      <div class="chart-foot">
        <Legend
          range={chartRange()}
          before={series() && hasComparison(series()!) ? state.before() : null}
          today={state.today()}
          error={overlaid() && !hasBars() ? (forecast.response()?.error?.relative ?? null) : null}
          hasImported={!!series()?.imported.length}
          isIncomplete={!hasBars() && !!series()?.incompleteIndex}
          isAhead={overlaid()?.expected.forecastStart != null}
        />
        <Show when={!seriesReport.error() && forecastQuery()}>
          {(query) => (
            <ForecastSummary
              query={query()}
              response={forecast.response()}
              error={forecast.error()}
              metric={metric()}
              label={metricLabel(metric(), state.context().hasRevenue)}
              onFilter={(added) => props.onView({ filters: addFilters(props.view.filters, added) })}
            />
          )}
        </Show>
      </div>
      <Show when={importGap([seriesReport.response(), ...scopes().map((scope) => props.totals[scope])])}>
        {(gap) => (
          <p class="panel-hint" role="status" data-testid="import-gap">
            {text.imported[gap()]} {text.imported.reason}
          </p>
        )}
      </Show>
    </section>
  );
  return (
    <>
      <Show when={state.range() && !client.guestScope}>
        <div class="card changes">
          <ChangeSummary state={state} metric={metric()} view={props.view} onView={props.onView} />
        </div>
      </Show>
      {card}
    </>
  );
}

const includesMetric = (query: Query, metric: Metric): boolean => query.metrics.join() === apiMetricNames(metric.scope, true).join();
const intervalOf = (query: Query): Interval => (query.dimensions?.[0] ?? "time:day").slice("time:".length) as Interval;

const rangeOf = ({ date_range }: Query): Range | null =>
  typeof date_range === "string" ? null : { from: date_range[0], to: date_range[1] };

/** Prefers the node's labels, which account for days of 23 and 25 hours. Otherwise generates labels for the range. */
function labels(sent: string[] | undefined, request: Query, interval: Interval, chartRange: Range | null): string[] {
  if (sent && sent.length > 0) return sent;
  const range = rangeOf(request) ?? chartRange;
  return range ? bucketLabels(range, interval) : [];
}
