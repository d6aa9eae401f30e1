// A line chart of several series. An invisible slider selects the bucket whose values the legend shows.

import { createEffect, createMemo, createSignal, Index, on } from "solid-js";
import type { AnalysisMetadata } from "../api/generated";
import { axisSteps } from "../model/axis";
import { bucket, formatAxis, formatTick, formatValue, type Kind } from "../model/format";
import type { Interval } from "../model/period";
import { text } from "../text";
import { Show } from "../view/conditional";
import { Explain, type ExplainOptions } from "../visits/explain";
import { axisTicks, inSentence } from "./format";
import { Name } from "./parts";
import "./trend.css";

export interface Series {
  name: string;
  /** The index of a series colour, or `before` for the comparison period. */
  colour: number | "before";
  values: (number | null)[];
  /** Selects the visits behind the value with the index `at`. */
  explain?: (at: number) => Omit<ExplainOptions, "title">;
}

export function Trend(props: {
  name: string;
  labels: string[];
  interval: Interval;
  series: Series[];
  kind: Kind;
  meta: AnalysisMetadata;
  currency?: string | null;
}) {
  const [chosen, setChosen] = createSignal<number | null>(null);
  const [hovered, setHovered] = createSignal<number | null>(null);
  // The same index is another time in another period or interval.
  const axis = createMemo(() => props.interval + props.labels[0]);
  createEffect(on(axis, () => setChosen(null)));
  const last = (): number => props.labels.length - 1;
  /** The index of the bucket that is still incomplete, or -1. */
  const incomplete = createMemo((): number => {
    const { as_of, date_range, timezone } = props.meta;
    if (Date.parse(as_of) >= Date.parse(date_range[1])) return -1;
    // The Swedish format is the same as that of the labels.
    const now = new Date(as_of).toLocaleString("sv", { timeZone: timezone });
    return props.labels.findLastIndex((label) => label <= now);
  });
  const end = (): number => (incomplete() < 0 ? last() : incomplete());
  const selected = (): number => chosen() ?? (incomplete() < 0 ? last() : Math.max(0, incomplete() - 1));
  const at = (): number => Math.max(0, Math.min(hovered() ?? selected(), last()));
  const ticks = createMemo(() =>
    axisTicks(
      props.series.flatMap(({ values }) => values.map((value) => value ?? 0)),
      axisSteps(props.kind),
    ),
  );
  const x = (index: number): number => (last() > 0 ? (100 * index) / last() : 50);
  const y = (value: number): number => (100 * (ticks().at(-1)! - value)) / (ticks().at(-1)! - ticks()[0]!);
  // `h0` makes a value between two gaps visible as a dot.
  const path = ({ values }: Series): string =>
    values
      .slice(0, end() + 1)
      .map((value, index) => (value === null ? "" : `${values[index - 1] == null ? "M" : "L"}${x(index)} ${y(value)}h0`))
      .join("");
  const valueText = ({ values }: Series): string => {
    const [value, currency] = [values[at()], props.currency];
    return formatValue(props.kind === "money" && currency && value != null ? { value, currency } : value, props.kind);
  };
  const time = (): string => bucket(props.labels[at()]!, props.interval) + (at() === incomplete() ? text.metrics.soFar : "");
  const hover = (event: PointerEvent & { currentTarget: HTMLElement }) =>
    setHovered(Math.round((event.offsetX / event.currentTarget.clientWidth) * last()));
  return (
    <Show when={last() >= 0}>
      <ul class="trend-legend">
        <li class="muted">{time()}</li>
        <Index each={props.series}>
          {(series) => (
            <li data-series={series().colour}>
              <span class="analysis-swatch" />
              <Name>{series().name}</Name>
              <strong>
                <Show when={series().explain} fallback={valueText(series())}>
                  <Explain {...series().explain?.(at())} title={`${inSentence(series().name)}, ${time()}`}>
                    {valueText(series())}
                  </Explain>
                </Show>
              </strong>
            </li>
          )}
        </Index>
      </ul>
      <div class="trend-chart">
        <div class="trend-values" aria-hidden="true">
          <Index each={formatAxis(ticks(), props.kind, props.currency)}>{(label) => <span>{label()}</span>}</Index>
        </div>
        <div class="trend-plot">
          <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            <path
              class="trend-grid"
              d={
                ticks()
                  .map((tick) => `M0 ${y(tick)}H100`)
                  .join("") + `M${x(at())} 0V100`
              }
            />
            <Index each={props.series.toReversed()}>
              {(series) => (
                <g data-series={series().colour}>
                  <path d={path(series())} />
                  <path class="trend-dot" d={series().values[at()] == null ? "" : `M${x(at())} ${y(series().values[at()]!)}h0`} />
                </g>
              )}
            </Index>
          </svg>
          <input
            type="range"
            max={last()}
            value={Math.min(selected(), last())}
            aria-label={text.metrics.chart(props.name)}
            aria-valuetext={[time(), ...props.series.map((series) => `${series.name}: ${valueText(series)}`)].join(", ")}
            onInput={(event) => setChosen(event.currentTarget.valueAsNumber)}
            onKeyDown={() => setHovered(null)}
            onPointerMove={hover}
            onPointerLeave={() => setHovered(null)}
          />
          <Index each={[...new Set([0, 1, 2, 3].map((third) => Math.round((third * last()) / 3)))]}>
            {(index) => (
              <span aria-hidden="true" style={{ "--at": `${x(index())}%` }}>
                {formatTick(props.labels[Math.min(index(), last())]!, props.interval, last() < 25, true)}
              </span>
            )}
          </Index>
        </div>
      </div>
    </Show>
  );
}
