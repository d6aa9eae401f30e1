// The headline metrics and the chart of the selected metric.

import { type Accessor, createMemo, type JSX } from "solid-js";
import type { ForecastQuery } from "../api/forecast";
import type { Annotation, Answer, Query, Row } from "../api/types";
import type { View } from "../model/address";
import { pairLabels } from "../model/comparison";
import { type Range, wallClock } from "../model/dates";
import { horizonOf, overlay } from "../model/forecast";
import {
  apiMetricNames,
  type Metric,
  type MetricName,
  type MetricScope,
  metricLabel,
  metricsOf,
  positionOf,
  type SiteFeatures,
} from "../model/metrics";
import { notesAt } from "../model/notes";
import { type Interval, intervals } from "../model/period";
import { align, bucketLabels, bucketOf, type SeriesInput } from "../model/series";
import { numberOf } from "../model/values";
import { text } from "../text";
import { Chart } from "./chart";
import { ChartOptions } from "./chart_options";
import { hasComparison } from "./chart_values";
import { Show } from "./conditional";
import { Download } from "./download";
import { createForecast } from "./forecast";
import { ForecastSummary } from "./forecast_summary";
import { Headline } from "./headline";
import { Legend } from "./legend";
import { Progress } from "./progress";
import { filtersOf, type QueryContext } from "./query_context";
import { createReport, isEstimate } from "./report";
import { useClient } from "./session";
import type { SiteProfile } from "./site_profile";

/** With more buckets than this, bars would be too thin. */
const barsMax = 100;

export function Overview(props: {
  view: View;
  context: QueryContext;
  /** `null` for all time, in which case `firstDay` gives the start. */
  range: Range | null;
  before: Range | null;
  totals: Record<MetricScope, Answer | null>;
  firstDay: string | null;
  features: SiteFeatures;
  goals: SiteProfile["goals"];
  notes: Annotation[];
  currencies: string[];
  /** The chart shows one currency at a time, because amounts in different currencies cannot be summed. */
  currency: string | null;
  timezone: string;
  clock: Date;
  today: string;
  refreshTick: Accessor<number>;
  isSlow: boolean;
  onView: (change: Partial<View>) => void;
  onPick: (dimension: string, value: string) => void;
  /** Displayed over the chart when the period is empty. */
  children: JSX.Element;
}) {
  const client = useClient();
  const shownMetrics = createMemo(() => metricsOf(props.features));
  const metric = createMemo((): Metric => shownMetrics().find((metric) => metric.name === props.view.metric) ?? shownMetrics()[0]!);

  const chartRange = createMemo(
    (): Range | null => props.range ?? (props.firstDay ? { from: props.firstDay, to: props.today } : null),
    null,
    {
      equals: (a, b) => a?.from === b?.from && a?.to === b?.to,
    },
  );
  const choices = createMemo((): [Interval, ...Interval[]] => {
    const known = chartRange();
    return known ? intervals(known) : ["day"];
  });
  const interval = createMemo((): Interval => choices().find((choice) => choice === props.view.interval) ?? choices()[0]);

  const seriesQuery = (date_range: Query["date_range"], scope = metric().scope): Query => {
    const all = filtersOf(props.context, scope);
    return {
      site_id: props.context.site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      metrics: apiMetricNames(scope, true),
      dimensions: ["time:" + interval()],
      include: { time_labels: true },
    };
  };
  const seriesReport = createReport(() => (chartRange() ? seriesQuery(props.context.date_range) : null), props.refreshTick);
  const comparisonQuery = (): Query | null => {
    const { before, context } = props;
    if (!before || !context.compare) return null;
    if (interval() === "hour" || interval() === "day") return seriesQuery([before.from, before.to]);
    // The weeks and months of the comparison range start on other days, so the node must count it in shifted buckets.
    return { ...seriesQuery(context.date_range), include: { compare: context.compare, empty_buckets: true } };
  };
  const comparisonReport = createReport(comparisonQuery, props.refreshTick);

  const series = createMemo(() => {
    const response = seriesReport.response();
    const request = seriesReport.request();
    // Just after the metric changes, the response may still belong to the previous metric's scope.
    if (!response || !request || !includesMetric(request, metric())) return null;
    const shown = intervalOf(request);
    const earlier = comparisonReport.response();
    const earlierRequest = comparisonReport.request();
    const timeRows = (rows: Pick<Row, "dimensions" | "metrics">[]) =>
      rows.map(({ dimensions, metrics }) => ({ dimensions, metrics: metrics.map((value) => numberOf(value, props.currency)) }));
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
    return { shown, ...align(lines, shown, positionOf(metric()), metric().empty, wallClock(props.timezone, props.clock)) };
  });

  const forecastQuery = createMemo((): ForecastQuery | null => {
    const [range, width] = [chartRange(), interval()];
    if (!client.has("forecast") || !range || (width !== "hour" && width !== "day")) return null;
    const horizon = horizonOf(range, width, props.today);
    if (horizon === null) return null;
    return {
      site_id: props.context.site_id,
      metric: metric().apiName,
      date_range: [range.from, range.to],
      interval: width,
      filters: filtersOf(props.context, metric().scope),
      currency: metric().kind === "money" ? props.currency : null,
      horizon,
    };
  });
  const forecast = createForecast(forecastQuery, () =>
    forecastQuery()?.horizon ? bucketOf(wallClock(props.timezone, props.clock), interval()) : "",
  );
  const overlaid = createMemo(() => {
    const [known, response] = [series(), forecast.response()];
    // While the series is loading, the displayed one belongs to the previous query.
    return known && response && !response.unavailable && !seriesReport.isLoading() ? overlay(known, response) : null;
  });

  // Sales are separate events, and many buckets have none, so a line between them would suggest a trend that does not exist.
  const hasBars = (): boolean => metric().kind === "money" && (series()?.labels.length ?? 0) <= barsMax;

  const notes = createMemo(() => {
    const range = chartRange();
    return range ? notesAt(props.notes, series()?.labels ?? [], range, props.timezone) : new Map<number, never>();
  });

  return (
    <section class="card overview" classList={{ "is-loading": seriesReport.isLoading(), "has-bars": hasBars() }}>
      <Progress isSlow={props.isSlow || seriesReport.isSlow()} />
      <Headline
        responses={props.totals}
        metrics={shownMetrics()}
        comparedWith={props.before}
        includesToday={(props.range?.to ?? "") >= props.today}
        hasRevenue={props.context.hasRevenue}
        currency={props.currency}
        selected={metric().name as MetricName}
        onSelect={(metric) => props.onView({ metric })}
      />
      <div class="overview-body">
        <div class="chart-tools">
          <ChartOptions
            view={props.view}
            canCompare={props.range !== null}
            goals={props.goals}
            hasGoal={props.features.hasGoal}
            currencies={props.currencies}
            currency={props.currency}
            intervals={choices()}
            interval={interval()}
            onView={props.onView}
          />
          <Download
            label={text.metrics.overTime(text.metrics.label)}
            queries={() => ({
              all: seriesQuery(props.context.date_range, "all"),
              sales: props.features.hasSales ? seriesQuery(props.context.date_range, "sales") : null,
              goal: props.features.hasGoal ? seriesQuery(props.context.date_range, "goal") : null,
            })}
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
              label={metricLabel(metric(), props.context.hasRevenue)}
              currency={props.currency}
              hasBars={hasBars()}
              interval={chartSeries().shown}
              notes={notes()}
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
          before={series() && hasComparison(series()!) ? props.before : null}
          today={props.today}
          error={overlaid() && !hasBars() ? (forecast.response()?.error?.relative ?? null) : null}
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
              label={metricLabel(metric(), props.context.hasRevenue)}
              onPick={props.onPick}
            />
          )}
        </Show>
      </div>
    </section>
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
