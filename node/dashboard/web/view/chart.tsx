// The chart of one metric over time, with the comparison series and the expected range.

import { createEffect, createMemo, createSignal, For, on, onCleanup, onMount } from "solid-js";
import uPlot from "uplot";
import { Show } from "./conditional";
import "uplot/dist/uPlot.min.css";
import type { Annotation } from "../api/types";
import { axisRange, axisSteps } from "../model/axis";
import { startOfMonth } from "../model/dates";
import type { ForecastOverlay } from "../model/forecast";
import { bucket, days, formatAxis, formatExpected, formatTick, formatValue, markEstimate } from "../model/format";
import type { Metric } from "../model/metrics";
import type { Interval } from "../model/period";
import type { Series } from "../model/series";
import { text } from "../text";

/** With more months than this, every axis label includes the year. */
const monthsWithoutYearMax = 24;

/** The index of the series that holds the upper bound of the expected range. */
const upperSeries = 5;
/** The CSS custom properties that the chart draws with. */
const colourNames = ["bad", "band", "card", "good", "hairline", "line", "line-before", "line-shade", "line-shade-end", "muted"] as const;

interface Hovered {
  at: number;
  left: number;
  top: number;
}

export function Chart(props: {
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
  isStale: boolean;
  isEstimate: boolean;
}) {
  let container!: HTMLDivElement;
  let plot: uPlot | undefined;
  const [hovered, setHovered] = createSignal<Hovered | null>(null);
  const hasComparison = createMemo(() => props.series.comparison.some((value) => Boolean(value)));
  const isOneDay = (): boolean => new Set(props.series.labels.map((label) => label.slice(0, 10))).size === 1;

  const formatPoint = (value: number | null | undefined): string =>
    markEstimate(
      formatValue(
        props.metric.kind === "money" && value != null && props.currency ? { value, currency: props.currency } : value,
        props.metric.kind,
      ),
      props.isEstimate && value != null,
    );

  /** A month that was shifted by days is not a calendar month, so it is labelled with its first day. */
  const comparisonLabel = (label: string): string =>
    props.interval === "month" && label !== startOfMonth(label)
      ? text.period.since(days({ from: label, to: label }))
      : bucket(label, props.interval);

  const isAhead = (at: number): boolean => at >= (props.expected?.forecastStart ?? Infinity);
  const formatBound = (value: number): string => formatExpected(value, props.metric.kind, props.currency);
  /** Formats the expected range, such as "830 – 1,120". Returns an empty string if the bucket has none. */
  const formatBand = (at: number): string => {
    const band = props.expected?.bands[at];
    return band ? `${formatBound(band.lower)} – ${formatBound(band.upper)}` : "";
  };
  const bandValues = (part: "expected" | "lower" | "upper") =>
    props.series.labels.map((_, at) => props.expected?.bands[at]?.[part] ?? null);

  /** The incomplete bucket is drawn dotted so that it does not look like a drop, unless it is the first bucket. */
  const isIncomplete = (at: number): boolean => at > 0 && at === props.series.incompleteIndex;

  const data = (): uPlot.AlignedData => [
    props.series.labels.map((_, at) => at),
    hasComparison() ? props.series.comparison : props.series.labels.map(() => null),
    props.series.values.map((value, at) => (isIncomplete(at) ? null : value)),
    props.series.values.map((value, at) => (isIncomplete(at) || isIncomplete(at + 1) ? value : null)),
    bandValues("expected").map((value, at) => (isAhead(at) ? value : null)),
    // This series is not drawn. It only makes the axis include the upper bound.
    bandValues("upper"),
  ];

  const build = (): void => {
    plot?.destroy();
    // The data can refresh at any time, so the tooltip stays on its bucket across a rebuild.
    if ((hovered()?.at ?? 0) >= props.series.labels.length) setHovered(null);
    const hoveredAt = hovered()?.at;
    const style = getComputedStyle(container);
    // uPlot draws in a microtask. The chart may be removed by then, and a removed element has no computed style.
    const palette = new Map(colourNames.map((name) => [name, style.getPropertyValue("--" + name).trim()]));
    const colour = (name: (typeof colourNames)[number]): string => palette.get(name)!;
    const font = `12px ${style.fontFamily}`;
    const axisStyle = { stroke: colour("muted"), font, ticks: { show: false } };
    const dots = (): boolean => props.series.labels.length === 1;
    const options: uPlot.Options = {
      width: container.clientWidth,
      height: container.clientHeight,
      padding: [12, 22, 0, 0],
      legend: { show: false },
      scales: {
        x: { time: false, range: (_, from, to) => (from === to ? [from - 1, to + 1] : [from, to]) },
        y: { range: (_, lowest, highest) => axisRange(lowest, highest, props.metric.kind) },
      },
      cursor: {
        y: false,
        // Snap the cursor to the nearest bucket.
        move: (self, left, top) => (left < 0 ? [left, top] : [self.valToPos(self.posToIdx(left), "x"), top]),
        drag: { x: false, y: false, setScale: false },
        points: {
          size: (_, series) => (series === upperSeries ? 0 : 9),
          width: (_, series) => (series === upperSeries ? 0 : 2),
          stroke: colour("card"),
          fill: (_, series) => colour(series === 1 ? "line-before" : "line"),
        },
      },
      hooks: {
        ready: [(self) => self === plot && hoveredAt !== undefined && self.setCursor({ left: self.valToPos(hoveredAt, "x"), top: 0 })],
        drawAxes: [(self) => band(self, bandValues("lower"), bandValues("upper"), colour("band"))],
        draw: [
          (self) => drawMarkers(self, [...props.notes.keys()], colour("muted")),
          (self) => {
            for (const [at, { value, direction }] of props.expected?.odd ?? [])
              drawAnomaly(
                self,
                at,
                value,
                colour((direction === "spike") === props.metric.isHigherBetter ? "good" : "bad"),
                colour("card"),
              );
          },
        ],
        setCursor: [
          (self) => {
            const at = self.cursor.idx;
            if (at == null || (self.cursor.left ?? -1) < 0) return void setHovered(null);
            const value = props.series.values[at] ?? props.expected?.bands[at]?.expected ?? props.series.comparison[at] ?? 0;
            setHovered({ at, left: self.bbox.left / devicePixelRatio + self.valToPos(at, "x"), top: self.valToPos(value, "y") });
          },
        ],
      },
      axes: [
        {
          ...axisStyle,
          size: 28,
          gap: 8,
          grid: { show: false },
          space: 64,
          incrs: [1, 2, 3, 4, 6, 7, 12, 14, 24, 28, 48, 52, 96, 168, 336, 672],
          values: (_, splits) => splits.map((at) => label(at)),
        },
        {
          ...axisStyle,
          size: (_, values) => Math.max(30, ...(values ?? []).map((value) => 14 + value.length * 7)),
          gap: 8,
          grid: { stroke: colour("hairline"), width: 1 },
          space: 52,
          incrs: axisSteps(props.metric.kind),
          values: (_, splits) => formatAxis(splits, props.metric.kind, props.currency),
        },
      ],
      series: [
        {},
        { stroke: colour("line-before"), width: 1.5, dash: [4, 4], points: { show: dots(), size: 7 } },
        {
          stroke: colour("line"),
          width: 2,
          // The fill is omitted when the expected range is shown, because two overlapping fills are hard to read.
          fill: (self) => (props.expected ? "transparent" : fillGradient(self, colour("line-shade"), colour("line-shade-end"))),
          points: { show: dots(), size: 9, fill: colour("line") },
        },
        { stroke: colour("line"), width: 2, dash: [2, 4], points: { show: false } },
        { stroke: colour("line"), width: 1.5, dash: [6, 4], points: { show: false } },
        { paths: () => null, points: { show: false } },
      ],
    };
    plot = new uPlot(options, data(), container);
  };

  const label = (at: number): string => {
    const bucket = props.series.labels[at];
    return bucket === undefined
      ? ""
      : formatTick(bucket, props.interval, isOneDay(), at === 0 || props.series.labels.length > monthsWithoutYearMax);
  };

  onMount(() => {
    build();
    const resized = new ResizeObserver(() => plot?.setSize({ width: container.clientWidth, height: container.clientHeight }));
    resized.observe(container);
    const dark = matchMedia("(prefers-color-scheme: dark)");
    dark.addEventListener("change", build);
    onCleanup(() => {
      resized.disconnect();
      dark.removeEventListener("change", build);
      plot?.destroy();
    });
  });
  createEffect(on([() => props.series, () => props.metric, () => props.notes], build, { defer: true }));

  const onKeyDown = (event: KeyboardEvent): void => {
    const move = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
    if (event.key === "Escape") plot?.setCursor({ left: -10, top: -10 });
    if (!move || !plot) return;
    event.preventDefault();
    const last = props.series.labels.length - 1;
    const from = hovered()?.at ?? (move > 0 ? -1 : last + 1);
    plot.setCursor({ left: plot.valToPos(Math.min(last, Math.max(0, from + move)), "x"), top: 0 });
  };

  return (
    <div class="chart" classList={{ "is-stale": props.isStale }}>
      <div
        ref={container}
        id="chart"
        class="chart-frame"
        role="group"
        aria-label={text.metrics.chart(props.label)}
        tabindex={0}
        onKeyDown={onKeyDown}
        onBlur={() => plot?.setCursor({ left: -10, top: -10 })}
      />
      <Show when={hovered()}>
        {(point) => (
          <div
            class="tip"
            role="status"
            classList={{ "is-left": point().left > container.clientWidth / 2 }}
            style={{
              transform: `translate(${point().left}px, ${Math.max(8, Math.min(point().top - 20, container.clientHeight - 120))}px)`,
            }}
          >
            <div class="tip-box">
              <Show when={props.series.values[point().at] != null}>
                <p class="tip-line">
                  <span class="swatch" />
                  <span>
                    {bucket(props.series.labels[point().at] ?? "", props.interval)}
                    {point().at === props.series.incompleteIndex && <span class="muted">{text.metrics.soFar}</span>}
                  </span>
                  <strong>{formatPoint(props.series.values[point().at])}</strong>
                </p>
              </Show>
              <Show when={props.series.values[point().at] == null && isAhead(point().at) && props.expected?.bands[point().at]}>
                {(band) => (
                  <p class="tip-line">
                    <span class="swatch is-ahead" />
                    <span>{bucket(band().time, props.interval)}</span>
                    <strong>{markEstimate(formatBound(band().expected), true)}</strong>
                  </p>
                )}
              </Show>
              <Show when={formatBand(point().at)}>
                {(range) => (
                  <p class="tip-line muted">
                    <span class="swatch is-band" />
                    <span>{point().at === props.series.incompleteIndex ? text.forecast.projectedTotal : text.forecast.band}</span>
                    <strong>{range()}</strong>
                  </p>
                )}
              </Show>
              <Show when={hasComparison() && props.series.comparisonLabels[point().at]}>
                {(before) => (
                  <p class="tip-line muted">
                    <span class="swatch is-before" />
                    <span>{comparisonLabel(before())}</span>
                    <strong>{formatPoint(props.series.comparison[point().at])}</strong>
                  </p>
                )}
              </Show>
              <For each={props.notes.get(point().at)}>{(note) => <p class="tip-note">{note.text}</p>}</For>
            </div>
          </div>
        )}
      </Show>
      <table class="visually-hidden">
        <caption>{text.metrics.overTime(props.label)}</caption>
        <tbody>
          <For each={props.series.labels}>
            {(label, at) => (
              <tr>
                <th scope="row">{[bucket(label, props.interval), ...(props.notes.get(at()) ?? []).map((note) => note.text)].join(", ")}</th>
                <td>{formatPoint(props.series.values[at()])}</td>
                <Show when={props.expected}>
                  <td>{formatBand(at()) && `${text.forecast.band} ${formatBand(at())}`}</td>
                </Show>
              </tr>
            )}
          </For>
        </tbody>
      </table>
    </div>
  );
}

/** Draws a dotted vertical line with a dot on top at each bucket index. */
function drawMarkers({ ctx, bbox, valToPos }: uPlot, indexes: number[], colour: string): void {
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.fillStyle = colour;
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([2, 4].map((length) => length * devicePixelRatio));
  for (const index of indexes) {
    const x = Math.round(valToPos(index, "x", true));
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    ctx.beginPath();
    ctx.arc(x, bbox.top, 4 * devicePixelRatio, 0, 2 * Math.PI);
    ctx.fill();
  }
  ctx.restore();
}

/** Fills the area between the lower and upper bounds. */
function band({ ctx, valToPos }: uPlot, lower: (number | null)[], upper: (number | null)[], colour: string): void {
  const edge = (values: (number | null)[]) => values.flatMap((value, at) => (value === null ? [] : [[at, Math.max(0, value)] as const]));
  ctx.save();
  ctx.fillStyle = colour;
  ctx.beginPath();
  for (const [at, value] of [...edge(upper), ...edge(lower).reverse()]) ctx.lineTo(valToPos(at, "x", true), valToPos(value, "y", true));
  ctx.fill();
  ctx.restore();
}

/** Draws a circle around an anomalous value. */
function drawAnomaly({ ctx, valToPos }: uPlot, at: number, value: number, colour: string, background: string): void {
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.fillStyle = background;
  ctx.lineWidth = 2 * devicePixelRatio;
  ctx.setLineDash([]);
  ctx.beginPath();
  ctx.arc(valToPos(at, "x", true), valToPos(value, "y", true), 4.5 * devicePixelRatio, 0, 2 * Math.PI);
  ctx.fill();
  ctx.stroke();
  ctx.restore();
}

function fillGradient(self: uPlot, from: string, to: string): CanvasGradient | string {
  const { top, height } = self.bbox;
  if (!Number.isFinite(top) || !Number.isFinite(height)) return from;
  const gradient = self.ctx.createLinearGradient(0, top, 0, top + height);
  gradient.addColorStop(0, from);
  gradient.addColorStop(1, to);
  return gradient;
}
