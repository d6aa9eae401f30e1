// The comparison page: the overview's metrics for several segments, side by side and over time.

import { createMemo, Index } from "solid-js";
import { fileName } from "../../model/csv";
import { type ApiFilter, expandSegments, readFilters, toTrafficFilters, toVisitFilters } from "../../model/filters";
import { formatShort } from "../../model/format";
import {
  apiMetricNames,
  conversionScope,
  type Metric,
  type MetricName,
  type MetricScope,
  metricLabel,
  metricsOf,
  positionOf,
  salesMetric,
} from "../../model/metrics";
import { numberOf, type Value } from "../../model/values";
import { text } from "../../text";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { saveCsv } from "../../view/download";
import { filtersOf } from "../../view/query_context";
import { Explain } from "../../visits/explain";
import { Choice, IntervalChoice, trendInterval } from "../controls";
import { inSentence, rate } from "../format";
import { Card, Change, Meter, Name, Result, Table } from "../parts";
import { type Analysis, createAnalysis } from "../request";
import { type Series, Trend } from "../trend";
import { joinSegmentTables } from "./csv";
import { SegmentPicker, segmentName, selectedSegments } from "./segments";
import { compareText } from "./text";
import "./compare.css";

type Figures = { metrics: Value[] } | undefined;

export default function ComparePage(props: ReportProps) {
  const { state } = props;
  const segmentNames = createMemo(() => selectedSegments().map((segment) => segmentName(segment, state.segments.list())));
  const hasEnoughSegments = (): boolean => segmentNames().length > 1;
  /** Each segment includes the page's filters, so that its numbers equal those of the overview with the same filters. */
  const segmentFilters = (scope: MetricScope): ApiFilter[][] =>
    selectedSegments().map((segment) => {
      const all = [...props.view.filters, ...readFilters([segment])];
      return filtersOf(
        {
          ...state.context(),
          filters: toTrafficFilters(all, state.segments.list()),
          visitFilters: toVisitFilters(expandSegments(all, state.segments.list())),
        },
        scope,
      );
    });
  const analyze = (scopeOf: () => MetricScope | false) =>
    createAnalysis("segments", state, () => {
      const scope = scopeOf();
      return scope && hasEnoughSegments()
        ? { filters: [], segments: segmentFilters(scope), metrics: apiMetricNames(scope, false), interval: trendInterval(props) }
        : null;
    });
  const traffic = analyze(() => "all");
  const goal = analyze(() => state.features().hasGoal && conversionScope(state.features()));
  const buyers = analyze(() => !!state.features().hasOrderGoal && "buyers");
  const sales = analyze(() => state.features().hasSales && salesMetric(state.features()).scope);
  const analyses: Partial<Record<MetricScope, typeof sales>> = { all: traffic, goal, conversion: goal, buyers };
  const analysisOf = ({ scope }: Metric) => analyses[scope] ?? sales;
  const combined: Analysis<"segments"> = {
    ...traffic,
    error: () => traffic.error() ?? goal.error() ?? buyers.error() ?? sales.error(),
    isLoading: () => traffic.isLoading() || goal.isLoading() || buyers.isLoading() || sales.isLoading(),
  };
  const download = async (): Promise<void> => {
    const [first, ofGoal, ofBuyers, ofSales] = await Promise.all([traffic.csv(), goal.csv(), buyers.csv(), sales.csv()]);
    saveCsv(
      fileName(state.context(), "segments"),
      joinSegmentTables(joinSegmentTables(first, { "": ofBuyers }), { goal_: ofGoal, "": ofSales }),
    );
  };

  const metrics = createMemo(() => metricsOf(state.features()));
  const metricByName = (name: string | null): Metric => metrics().find((metric) => metric.name === name) ?? metrics()[0]!;
  const chartMetric = (): Metric => metricByName(props.view.metric);
  const label = (metric: Metric): string => metricLabel(metric, state.context().hasRevenue);
  const numberIn = (figures: Figures, metric: Metric) => numberOf(figures?.metrics[positionOf(metric)], state.currency()) ?? metric.empty;
  /** Ignores a response for other segments, whose numbers would appear under the wrong names while the next one loads. */
  const resultOf = (metric: Metric) => {
    const { request, response } = analysisOf(metric);
    return JSON.stringify(request()?.segments) === JSON.stringify(segmentFilters(metric.scope)) ? response() : null;
  };
  const segmentsOf = (metric: Metric) => resultOf(metric)?.segments ?? [];
  const explain = (metric: Metric, at: number) => ({ baseFilters: segmentFilters(metric.scope)[at], metric: metric.apiName });
  const series = createMemo((): Series[] =>
    segmentsOf(chartMetric()).map(({ trend }, at) => ({
      name: segmentNames()[at] ?? "",
      colour: at,
      values: trend.map((bucket) => numberIn(bucket, chartMetric())),
      explain: (bucket) => ({ ...explain(chartMetric(), at), bucket: { labels: trend.map(({ label }) => label), at: bucket } }),
    })),
  );

  const Row = (rowProps: { metric: Metric }) => {
    const values = createMemo(() => segmentsOf(rowProps.metric).map((segment) => numberIn(segment, rowProps.metric)));
    return (
      <tr>
        <th scope="row">{label(rowProps.metric)}</th>
        <Index each={segmentNames()}>
          {(name, at) => (
            <td data-series={at}>
              <strong>
                <Explain title={`${label(rowProps.metric)}, ${inSentence(name())}`} {...explain(rowProps.metric, at)}>
                  {formatShort(segmentsOf(rowProps.metric)[at]?.metrics[positionOf(rowProps.metric)], rowProps.metric.kind)}
                </Explain>
              </strong>
              <Change
                kind={rowProps.metric.kind}
                now={values()[at]}
                before={numberIn(resultOf(rowProps.metric)?.comparison?.segments[at], rowProps.metric)}
              />
              <Meter percent={rate(values()[at] ?? 0, Math.max(0, ...values().map((value) => value ?? 0)))} />
            </td>
          )}
        </Index>
      </tr>
    );
  };
  const Head = () => (
    <>
      <th scope="col">{text.metrics.label}</th>
      <Index each={segmentNames()}>
        {(name) => (
          <th scope="col">
            <Name>{name()}</Name>
          </th>
        )}
      </Index>
    </>
  );
  const trendControls = (
    <>
      <Choice
        label={text.metrics.label}
        value={chartMetric().name}
        values={metrics().map(({ name }) => name)}
        name={(name) => label(metricByName(name))}
        onChange={(name) => props.onView({ metric: name as MetricName })}
      />
      <IntervalChoice {...props} />
    </>
  );
  return (
    <>
      <Card title={compareText.title} download={hasEnoughSegments() ? download : undefined}>
        <SegmentPicker state={state} />
        <Show when={hasEnoughSegments()} fallback={<p class="note muted">{compareText.tooFew}</p>}>
          <Result page={props} of={combined} empty={() => state.isEmpty() && text.panels.nothing}>
            {() => (
              <Table label={text.segment.menu} class="compared" head={<Head />}>
                <Index each={metrics()}>{(metric) => <Row metric={metric()} />}</Index>
              </Table>
            )}
          </Result>
        </Show>
      </Card>
      <Show when={hasEnoughSegments() && !combined.error() && !state.isEmpty()}>
        <Card title={text.metrics.overTime(label(chartMetric()))} controls={trendControls}>
          <Result page={props} of={analysisOf(chartMetric())}>
            {(shown) => (
              <Trend
                name={label(chartMetric())}
                kind={chartMetric().kind}
                meta={shown.result.meta}
                currency={state.currency()}
                labels={shown.result.segments[0]?.trend.map((bucket) => bucket.label) ?? []}
                interval={shown.options.interval ?? "day"}
                series={series()}
              />
            )}
          </Result>
        </Card>
      </Show>
    </>
  );
}
