// The headline metrics. Selecting one shows it in the chart.

import { isLargeSample, moneyChange } from "../model/comparison";
import type { Range } from "../model/dates";
import { days, formatChange, formatMargin, formatShort, formatValue, type Kind, markEstimate, roundedChange } from "../model/format";
import { isOrderMetric, type Metric, type MetricName, metricLabel, positionOf } from "../model/metrics";
import { mainAmount } from "../model/money";
import { amounts, numberOf, type Value } from "../model/values";
import { text } from "../text";
import { Show } from "./conditional";
import type { Totals } from "./dashboard_state";
import { Tabs } from "./tabs";

interface TileContext {
  responses: Totals;
  /** Whether a missing amount may be hidden instead of zero. */
  hidesValues: boolean;
  /** The comparison range, shown in the tooltip. */
  comparedWith: Range | null;
  /** Whether the range includes the present. If so, the comparison range was counted up to the same time. */
  includesToday: boolean;
  hasRevenue: boolean;
  /** The currency that the sales tile shows first. */
  currency: string | null;
  selected: MetricName;
  /** Opens the visits behind the selected metric. */
  onExplain: (() => void) | null;
}

export function Headline(props: TileContext & { metrics: Metric[]; onSelect: (metric: MetricName) => void }) {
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
  const read = (value: Value | undefined): Value => {
    const { currency, metric } = props;
    if (metric.kind !== "money" || !currency) return value ?? null;
    // The tiles of orders show one currency. A notice lists the other amounts. Averages cannot be added either.
    const shown = isOrderMetric(metric) || metric.empty === null ? amounts(value).find((amount) => amount.currency === currency) : value;
    return shown ?? (metric.empty === 0 && !props.hidesValues ? { value: 0, currency } : null);
  };
  const value = (): Value => read(row()?.metrics[at()]);
  const before = (): Value => read(row()?.comparison?.metrics[at()]);
  // A change from zero visitors or zero sales is not meaningful, so it is not shown.
  const hadAny = (): boolean => Boolean(row()?.comparison?.metrics[0]);
  const changeValue = (): number | null => {
    if (value() === null) return null;
    // The node has no change for amounts in several currencies.
    if (props.metric.kind === "money")
      return moneyChange(before(), value(), mainAmount(value(), props.currency)?.currency ?? props.currency);
    return before() !== null && hadAny() ? (row()?.comparison?.change[at()] ?? null) : null;
  };
  // Sales are judged by the number of orders or buyers, if it is known.
  const isMeaningful = (): boolean => {
    const { goal, all, buyers } = props.responses;
    const samples: Totals = { ...props.responses, sales: goal ?? all ?? null, conversion: buyers ?? null };
    const sample = samples[props.metric.scope]?.results[0];
    const size = (values: Value[] = []): number => numberOf(values.find((value) => typeof value === "number")) ?? 0;
    return isLargeSample(size(sample?.comparison?.metrics), size(sample?.metrics));
  };
  const shown = (): Value => mainAmount(value(), props.currency) ?? value();
  const otherSales = () => amounts(value()).filter((amount) => amount !== shown() && amount.value !== 0);
  const estimate = () => props.responses[props.metric.scope]?.meta.approximate?.find(({ metric }) => metric === props.metric.apiName);
  const title = (): string => {
    const error = estimate();
    return (
      formatValue(value(), props.metric.kind) + (error ? ` (${text.metrics.estimate(formatMargin(error.relative_standard_error))})` : "")
    );
  };
  const explain = (event: MouseEvent): void => {
    if (props.selected !== props.metric.name || !props.onExplain) return;
    event.stopPropagation();
    props.onExplain();
  };
  const beforeTitle = (range: Range): string =>
    text.metrics.comparedIn(formatValue(before(), props.metric.kind), days(range)) + (props.includesToday ? text.metrics.upToNow : "");
  return (
    <span class="tile">
      <span class="tile-label">{metricLabel(props.metric, props.hasRevenue)}</span>
      <Show when={row()} fallback={<span class="tile-value skeleton" aria-hidden="true" />}>
        {/* biome-ignore lint/a11y: a tab cannot contain a button. For the keyboard, the same action is above the chart. */}
        <span
          class="tile-value"
          classList={{ "can-explain": !!props.onExplain }}
          onClick={explain}
          data-testid={"headline-" + props.metric.name}
          data-value={dataValue(value())}
          title={title()}
        >
          {markEstimate(formatShort(shown(), props.metric.kind), estimate() !== undefined)}
        </span>
      </Show>
      <span class="tile-change">
        <Show when={props.comparedWith} fallback={" "}>
          {(range) => (
            <Change
              value={changeValue()}
              kind={props.metric.kind}
              isHigherBetter={props.metric.isHigherBetter}
              isMeaningful={isMeaningful()}
              title={beforeTitle(range())}
            />
          )}
        </Show>
      </span>
      <Show when={otherSales().length > 0}>
        <span class="tile-others" data-testid="other-sales">
          {"+\u00a0" + formatShort(otherSales(), "money")}
        </span>
      </Show>
    </span>
  );
}

const dataValue = (value: Value): string => (value === null ? "" : typeof value === "number" ? String(value) : JSON.stringify(value));

function Change(props: { value: number | null; kind: Kind; isHigherBetter: boolean; isMeaningful: boolean; title: string }) {
  const changeValue = (): number => roundedChange(props.value ?? 0, props.kind);
  const tone = (): string => {
    if (!changeValue() || !props.isMeaningful) return "is-even";
    return changeValue() > 0 === props.isHigherBetter ? "is-good" : "is-bad";
  };
  return (
    <Show
      when={changeValue()}
      keyed
      fallback={
        <span class="is-even" title={props.title}>
          {props.value === null ? "" : formatChange(0, props.kind)}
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
