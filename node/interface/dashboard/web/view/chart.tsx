// The chart of one metric over time, with the comparison series and the expected range.

import { createEffect, createSignal, on, onCleanup, onMount } from "solid-js";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { axisRange, axisSteps } from "../model/axis";
import { formatAxis, formatTick } from "../model/format";
import { text } from "../text";
import { drawAnomaly, drawBand, drawBars, drawMarkers, fillGradient, shadeBuckets } from "./chart_drawing";
import { type ChartData, ChartTable, ChartTip, hasComparison, isAhead } from "./chart_values";
import { Show } from "./conditional";

/** With more months than this, every axis label includes the year. */
const monthsWithoutYearMax = 24;

/** The index of the series that holds the upper bound of the expected range. */
const upperSeries = 5;
/** The CSS custom properties that the chart draws with. */
const colourNames = [
  "bad",
  "band",
  "card",
  "good",
  "hairline",
  "imported",
  "line",
  "line-ahead",
  "line-compared",
  "line-shade",
  "line-shade-end",
  "muted",
] as const;

interface Hovered {
  at: number;
  left: number;
  top: number;
}

export function Chart(props: ChartData & { hasBars: boolean; isStale: boolean; onExplain: ((at: number) => void) | null }) {
  let container!: HTMLDivElement;
  let plot: uPlot | undefined;
  const [hovered, setHovered] = createSignal<Hovered | null>(null);
  const isOneDay = (): boolean => new Set(props.series.labels.map((label) => label.slice(0, 10))).size === 1;

  const bandValues = (part: "expected" | "lower" | "upper") =>
    props.series.labels.map((_, at) => props.expected?.bands[at]?.[part] ?? null);

  /** The incomplete bucket is drawn dotted so that it does not look like a drop, unless it is the first bucket. */
  const isIncomplete = (at: number): boolean => at > 0 && at === props.series.incompleteIndex;

  const forecastValues = () => bandValues("expected").map((value, at) => (isAhead(props, at) ? value : null));

  const data = (): uPlot.AlignedData => [
    props.series.labels.map((_, at) => at),
    hasComparison(props.series) ? props.series.comparison : props.series.labels.map(() => null),
    props.series.values.map((value, at) => (isIncomplete(at) ? null : value)),
    props.series.values.map((value, at) => (isIncomplete(at) || isIncomplete(at + 1) ? value : null)),
    // The forecast line starts at the last complete value, so that there is no gap.
    forecastValues().map((value, at) => value ?? (isAhead(props, at + 1) ? (props.series.values[at] ?? null) : null)),
    // This series is not drawn. It only makes the axis include the upper bound.
    props.hasBars ? props.series.labels.map(() => null) : bandValues("upper"),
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
    const { hasBars } = props;
    const drawAllBars = (self: uPlot): void => {
      const isCompared = hasComparison(props.series);
      const edges: [number, number] = [isCompared ? -0.2 : -0.5, 0.5];
      if (isCompared) drawBars(self, props.series.comparison, colour("line-compared"), [-0.5, -0.26]);
      drawBars(self, forecastValues(), colour("line-ahead"), edges);
      drawBars(self, props.series.values, colour("line"), edges);
    };
    // A value between two gaps has no line, so it needs a dot.
    const filter: uPlot.Series.Points.Filter = (_self, _series, showsAll) =>
      showsAll
        ? null
        : props.series.values.flatMap((value, at, all) => (value !== null && all[at - 1] == null && all[at + 1] == null ? [at] : []));
    const lines: uPlot.Series[] = [
      { stroke: colour("line-compared"), width: 1.5, dash: [4, 4], points: { show: dots(), size: 7 } },
      {
        stroke: colour("line"),
        width: 2,
        // The fill is omitted when the expected range is shown, because two overlapping fills are hard to read.
        fill: (self) => (props.expected ? "transparent" : fillGradient(self, colour("line-shade"), colour("line-shade-end"))),
        points: { show: dots(), filter, size: 9, fill: colour("line") },
      },
      { stroke: colour("line"), width: 2, dash: [2, 4], points: { show: false, filter, size: 9 } },
      { stroke: colour("line"), width: 1.5, dash: [6, 4], points: { show: false } },
    ];
    const hidden = (): uPlot.Series => ({ paths: () => null, points: { show: false } });
    const options: uPlot.Options = {
      width: container.clientWidth,
      height: container.clientHeight,
      padding: [12, 22, 0, 0],
      legend: { show: false },
      scales: {
        x: { time: false, range: (_, from, to) => (from === to ? [from - 1, to + 1] : hasBars ? [from - 0.5, to + 0.5] : [from, to]) },
        y: { range: (_, lowest, highest) => axisRange(lowest, highest, props.metric.kind) },
      },
      cursor: {
        y: false,
        // Snap the cursor to the nearest bucket.
        move: (self, left, top) => (left < 0 ? [left, top] : [self.valToPos(self.posToIdx(left), "x"), top]),
        // uPlot takes the snapping for a drag, and by default stops the click after a drag.
        drag: { x: false, y: false, setScale: false, click: () => {} },
        points: {
          size: (_, series) => (hasBars || series === upperSeries ? 0 : 9),
          width: (_, series) => (hasBars || series === upperSeries ? 0 : 2),
          stroke: colour("card"),
          fill: (_, series) => colour(series === 1 ? "line-compared" : "line"),
        },
      },
      hooks: {
        ready: [(self) => self === plot && hoveredAt !== undefined && self.setCursor({ left: self.valToPos(hoveredAt, "x"), top: 0 })],
        drawClear: [(self) => shadeBuckets(self, props.imported, colour("imported"))],
        drawAxes: [(self) => (hasBars ? drawAllBars(self) : drawBand(self, bandValues("lower"), bandValues("upper"), colour("band")))],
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
      series: [{}, ...(hasBars ? lines.map(hidden) : lines), hidden()],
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

  const explainHovered = (): void => {
    const at = hovered()?.at;
    if (at !== undefined && props.series.values[at] != null && !props.isStale) props.onExplain?.(at);
  };
  // On a touch screen, the first tap shows a value and the second opens it.
  let hoveredAtPress: number | undefined;

  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter") {
      event.preventDefault();
      explainHovered();
    }
    const move = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
    if (event.key === "Escape") plot?.setCursor({ left: -10, top: -10 });
    if (!move || !plot) return;
    event.preventDefault();
    const last = props.series.labels.length - 1;
    const from = hovered()?.at ?? (move > 0 ? -1 : last + 1);
    plot.setCursor({ left: plot.valToPos(Math.min(last, Math.max(0, from + move)), "x"), top: 0 });
  };

  return (
    <div class="chart" classList={{ "is-stale": props.isStale, "can-explain": !!props.onExplain }}>
      <div
        ref={container}
        id="chart"
        class="chart-frame"
        role="group"
        aria-label={text.metrics.chart(props.label)}
        tabindex={0}
        aria-description={props.onExplain ? text.explain.chartKeys : undefined}
        onPointerDown={() => (hoveredAtPress = hovered()?.at)}
        onClick={() => hovered()?.at === hoveredAtPress && explainHovered()}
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
            <ChartTip {...props} at={point().at} />
          </div>
        )}
      </Show>
      <ChartTable {...props} />
    </div>
  );
}
