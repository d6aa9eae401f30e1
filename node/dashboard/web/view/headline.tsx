// The headline metrics. Selecting one shows it in the chart.

import type { Answer } from "../api/types";
import { moneyChange } from "../model/comparison";
import type { Range } from "../model/dates";
import { dash, days, formatChange, formatMargin, formatShort, formatValue, type Kind, markEstimate, roundedChange } from "../model/format";
import { type Metric, type MetricName, type MetricScope, metricLabel, positionOf } from "../model/metrics";
import type { Value } from "../model/values";
import { text } from "../text";
import { Show } from "./conditional";
import { Tabs } from "./tabs";

interface TileContext {
  responses: Record<MetricScope, Answer | null>;
  /** The comparison range, shown in the tooltip. */
  comparedWith: Range | null;
  /** Whether the range includes the present. If so, the comparison range was counted up to the same time. */
  includesToday: boolean;
  hasRevenue: boolean;
  /** The currency in which zero sales are shown. */
  currency: string | null;
}

export function Headline(props: TileContext & { metrics: Metric[]; selected: MetricName; onSelect: (metric: MetricName) => void }) {
  return (
    <Tabs
      class={"headline has-" + props.metrics.length}
      label={text.metrics.label}
      controls="chart"
      selected={props.selected}
      onSelect={(id) => props.onSelect(id as MetricName)}
      items={props.metrics.map((metric) => ({ id: metric.name, label: <Tile {...props} metric={metric} /> }))}
    />
  );
}

function Tile(props: TileContext & { metric: Metric }) {
  const row = () => props.responses[props.metric.scope]?.results[0] ?? null;
  const at = (): number => positionOf(props.metric);
  const orZero = (value: Value | undefined): Value =>
    value ?? (props.metric.kind === "money" && props.currency ? { value: 0, currency: props.currency } : null);
  const value = (): Value => orZero(row()?.metrics[at()]);
  const before = (): Value => orZero(row()?.comparison?.metrics[at()]);
  // A change from zero visitors or zero sales is not meaningful, so it is not shown.
  const hadAny = (): boolean => Boolean(row()?.comparison?.metrics[0]);
  // The node has no change for amounts in several currencies.
  const salesChange = () => (props.metric.kind === "money" ? moneyChange(before(), value()) : null);
  const changeValue = (): number | null => {
    if (props.metric.kind === "money") return salesChange()?.percent ?? null;
    return before() !== null && hadAny() ? (row()?.comparison?.change[at()] ?? null) : null;
  };
  const estimate = () => props.responses[props.metric.scope]?.meta.approximate?.find(({ metric }) => metric === props.metric.apiName);
  const title = (): string => {
    const error = estimate();
    return (
      formatValue(value(), props.metric.kind) + (error ? ` (${text.metrics.estimate(formatMargin(error.relative_standard_error))})` : "")
    );
  };
  const beforeTitle = (range: Range): string =>
    text.metrics.comparedIn(formatValue(before(), props.metric.kind), days(range)) + (props.includesToday ? text.metrics.upToNow : "");
  return (
    <span class="tile">
      <span class="tile-label">{metricLabel(props.metric, props.hasRevenue)}</span>
      <Show when={row()} fallback={<span class="tile-value skeleton" aria-hidden="true" />}>
        <span
          class="tile-value"
          classList={{ "is-money": props.metric.kind === "money" }}
          data-testid={"headline-" + props.metric.name}
          data-value={dataValue(value())}
          title={title()}
        >
          {markEstimate(formatShort(value(), props.metric.kind), estimate() !== undefined)}
        </span>
      </Show>
      <span class="tile-change">
        <Show when={props.comparedWith} fallback={" "}>
          {(range) => (
            <Change
              value={changeValue()}
              kind={props.metric.kind}
              isHigherBetter={props.metric.isHigherBetter}
              title={beforeTitle(range())}
            />
          )}
        </Show>
        <Show when={salesChange()?.currency}>{(currency) => <span class="is-even">{"\u00a0" + currency()}</span>}</Show>
      </span>
    </span>
  );
}

const dataValue = (value: Value): string => (value === null ? "" : typeof value === "number" ? String(value) : JSON.stringify(value));

function Change(props: { value: number | null; kind: Kind; isHigherBetter: boolean; title: string }) {
  const changeValue = (): number => roundedChange(props.value ?? 0, props.kind);
  const tone = (): string => {
    if (!changeValue()) return "is-even";
    return changeValue() > 0 === props.isHigherBetter ? "is-good" : "is-bad";
  };
  return (
    <Show
      when={changeValue()}
      keyed
      fallback={
        <span class="is-even" title={props.title}>
          {props.value === null ? dash : formatChange(0, props.kind)}
        </span>
      }
    >
      {(value) => (
        <span class={tone()} title={props.title}>
          <svg class="arrow" viewBox="0 0 10 10" aria-hidden="true">
            <path d={value > 0 ? "M5 1 9.5 9h-9z" : "M5 9 .5 1h9z"} />
          </svg>
          {formatChange(value, props.kind)}
        </span>
      )}
    </Show>
  );
}
