// The values of the chart as text: the tooltip of one bucket, and a table for screen readers.

import { For } from "solid-js";
import type { Annotation } from "../api/types";
import { startOfMonth } from "../model/dates";
import type { ForecastOverlay } from "../model/forecast";
import { bucket, days, formatExpected, formatValue, markEstimate } from "../model/format";
import type { Metric } from "../model/metrics";
import type { Interval } from "../model/period";
import type { Series } from "../model/series";
import { text } from "../text";
import { Show } from "./conditional";

export interface ChartData {
  series: Series;
  expected: ForecastOverlay | null;
  metric: Metric;
  /** The display name of the metric. */
  label: string;
  /** The currency, if the metric is money. */
  currency: string | null;
  interval: Interval;
  /** Annotations by bucket index. */
  notes: Map<number, Annotation[]>;
  /** The indexes of the buckets that contain imported totals. */
  imported: number[];
  isEstimate: boolean;
}

export const hasComparison = (series: Series): boolean => series.comparison.some((value) => Boolean(value));

export const isAhead = (chart: ChartData, at: number): boolean => at >= (chart.expected?.forecastStart ?? Infinity);

const formatPoint = ({ metric, currency, isEstimate }: ChartData, value: number | null | undefined): string =>
  markEstimate(
    formatValue(metric.kind === "money" && value != null && currency ? { value, currency } : value, metric.kind),
    isEstimate && value != null,
  );

const formatBound = (chart: ChartData, value: number): string => formatExpected(value, chart.metric.kind, chart.currency);

/** Formats the expected range, such as "830 – 1,120". Returns an empty string if the bucket has none. */
function formatBand(chart: ChartData, at: number): string {
  const band = chart.expected?.bands[at];
  return band ? `${formatBound(chart, band.lower)} – ${formatBound(chart, band.upper)}` : "";
}

/** A month that was shifted by days is not a calendar month, so it is labelled with its first day. */
const comparisonLabel = (label: string, interval: Interval): string =>
  interval === "month" && label !== startOfMonth(label) ? text.period.since(days({ from: label, to: label })) : bucket(label, interval);

const remarksAt = (chart: ChartData, at: number): string[] => [
  ...(chart.imported.includes(at) ? [text.imported.label] : []),
  ...(chart.notes.get(at) ?? []).map((note) => note.text),
];

export function ChartTip(props: ChartData & { at: number }) {
  const isIncomplete = (): boolean => props.at === props.series.incompleteIndex;
  return (
    <div class="tip-box">
      <Show when={props.series.values[props.at] != null}>
        <p class="tip-line">
          <span class="swatch" />
          <span>
            {bucket(props.series.labels[props.at] ?? "", props.interval)}
            {isIncomplete() && <span class="muted">{text.metrics.soFar}</span>}
          </span>
          <strong>{formatPoint(props, props.series.values[props.at])}</strong>
        </p>
      </Show>
      <Show when={props.series.values[props.at] == null && isAhead(props, props.at) && props.expected?.bands[props.at]}>
        {(band) => (
          <p class="tip-line">
            <span class="swatch is-ahead" />
            <span>{bucket(band().time, props.interval)}</span>
            <strong>{markEstimate(formatBound(props, band().expected), true)}</strong>
          </p>
        )}
      </Show>
      <Show when={formatBand(props, props.at)}>
        {(range) => (
          <p class="tip-line muted">
            <span class="swatch is-band" />
            <span>{isIncomplete() ? text.forecast.projectedTotal : text.forecast.band}</span>
            <strong>{range()}</strong>
          </p>
        )}
      </Show>
      <Show when={hasComparison(props.series) && props.series.comparisonLabels[props.at]}>
        {(before) => (
          <p class="tip-line muted">
            <span class="swatch is-before" />
            <span>{comparisonLabel(before(), props.interval)}</span>
            <strong>{formatPoint(props, props.series.comparison[props.at])}</strong>
          </p>
        )}
      </Show>
      <For each={remarksAt(props, props.at)}>{(remark) => <p class="tip-note">{remark}</p>}</For>
    </div>
  );
}

export function ChartTable(props: ChartData) {
  return (
    <div class="visually-hidden">
      <table>
        <caption>{text.metrics.overTime(props.label)}</caption>
        <tbody>
          <For each={props.series.labels}>
            {(label, at) => (
              <tr>
                <th scope="row">{[bucket(label, props.interval), ...remarksAt(props, at())].join(", ")}</th>
                <td>{formatPoint(props, props.series.values[at()])}</td>
                <Show when={props.expected}>
                  <td>{formatBand(props, at()) && `${text.forecast.band} ${formatBand(props, at())}`}</td>
                </Show>
              </tr>
            )}
          </For>
        </tbody>
      </table>
    </div>
  );
}
