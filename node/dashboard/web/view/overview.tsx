// The numbers on top and the line of one of them.

import { type Accessor, createMemo, For, type JSX, Show } from "solid-js";
import type { ForecastQuery } from "../api/forecast";
import type { Answer, Query } from "../api/types";
import type { View } from "../model/address";
import { type Range, wallClock } from "../model/dates";
import { horizonOf, overlay } from "../model/forecast";
import { asksOf, type Metric, metricLabel, metricsOf, type Offer, type Part, positionOf } from "../model/metrics";
import { notesAt } from "../model/notes";
import { type Interval, intervals } from "../model/period";
import { align, bucketLabels, bucketOf, type Lines } from "../model/series";
import { amounts, numberOf } from "../model/values";
import { text } from "../text";
import { Chart } from "./chart";
import { Download } from "./download";
import { createForecast } from "./forecast";
import { Headline } from "./headline";
import { Notes } from "./notes";
import { Outlook } from "./outlook";
import { type Frame, filtersOf } from "./panel";
import { Progress } from "./progress";
import type { Records } from "./records";
import { createReport, isEstimate } from "./report";
import { useClient } from "./session";

export function Overview(props: {
  view: View;
  frame: Frame;
  /** `null`: all time, of which the total's answer knows the first day. */
  range: Range | null;
  before: Range | null;
  totals: Record<Part, Answer | null>;
  firstDay: string | null;
  offer: Offer;
  notes: Records<"annotations">;
  currency: string | null;
  timezone: string;
  clock: Date;
  today: string;
  pulse: Accessor<number>;
  isSlow: boolean;
  onView: (change: Partial<View>) => void;
  onPick: (dimension: string, value: string) => void;
  /** Stands over the line of an empty period. */
  children: JSX.Element;
}) {
  const client = useClient();
  const shownMetrics = createMemo(() => metricsOf(props.offer));
  const metric = createMemo((): Metric => shownMetrics().find((metric) => metric.name === props.view.metric) ?? shownMetrics()[0]!);

  const drawn = createMemo((): Range | null => props.range ?? (props.firstDay ? { from: props.firstDay, to: props.today } : null), null, {
    equals: (a, b) => a?.from === b?.from && a?.to === b?.to,
  });
  const choices = createMemo((): [Interval, ...Interval[]] => {
    const known = drawn();
    return known ? intervals(known) : ["day"];
  });
  const interval = createMemo((): Interval => choices().find((choice) => choice === props.view.interval) ?? choices()[0]);

  // Amounts of several currencies are never summed, and would need an axis each.
  const currencies = createMemo((): string[] =>
    amounts(props.totals.sales?.results[0]?.metrics[0])
      .toSorted((a, b) => b.value - a.value)
      .map(({ currency }) => currency),
  );
  const currency = createMemo(() => currencies().find((name) => name === props.view.currency) ?? currencies()[0] ?? props.currency);

  const lineQuery = (date_range: Query["date_range"], of = metric().of): Query => {
    const all = filtersOf(props.frame, of);
    return {
      site_id: props.frame.site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      metrics: asksOf(of, true),
      dimensions: ["time:" + interval()],
      include: { time_labels: true },
    };
  };
  const line = createReport(() => (drawn() ? lineQuery(props.frame.date_range) : null), props.pulse);
  const lineBefore = createReport(() => (props.before ? lineQuery([props.before.from, props.before.to]) : null), props.pulse);

  const series = createMemo(() => {
    const answer = line.answer();
    const asked = line.asked();
    // For a moment the answer is about another part of the visitors than the metric is.
    if (!answer || !asked || !isAbout(asked, metric())) return null;
    const shown = intervalOf(asked);
    const earlier = lineBefore.answer();
    const earlierAsked = lineBefore.asked();
    const rows = (answer: Answer) =>
      answer.results.map(({ dimensions, metrics }) => ({ dimensions, metrics: metrics.map((value) => numberOf(value, currency())) }));
    const lines: Lines = {
      labels: labels(answer.meta.time_labels, asked, shown, drawn()),
      rows: rows(answer),
      comparison:
        earlier && earlierAsked && intervalOf(earlierAsked) === shown && isAbout(earlierAsked, metric())
          ? { labels: labels(earlier.meta.time_labels, earlierAsked, shown, null), rows: rows(earlier) }
          : undefined,
    };
    return { shown, ...align(lines, shown, positionOf(metric()), metric().empty, wallClock(props.timezone, props.clock)) };
  });

  const forecastQuery = createMemo((): ForecastQuery | null => {
    const [range, width] = [drawn(), interval()];
    if (!client.has("forecast") || !range || (width !== "hour" && width !== "day")) return null;
    const horizon = horizonOf(range, width, props.today);
    if (horizon === null) return null;
    return {
      site_id: props.frame.site_id,
      metric: metric().asks,
      date_range: [range.from, range.to],
      interval: width,
      filters: filtersOf(props.frame, metric().of),
      currency: metric().kind === "money" ? currency() : null,
      horizon,
    };
  });
  const forecast = createForecast(forecastQuery, () =>
    forecastQuery()?.horizon ? bucketOf(wallClock(props.timezone, props.clock), interval()) : "",
  );
  const overlaid = createMemo(() => {
    const [known, answer] = [series(), forecast.answer()];
    // While the line loads, it is still that of another question.
    return known && answer && !answer.unavailable && !line.isLoading() ? overlay(known, answer) : null;
  });

  const notes = createMemo(() => {
    const range = drawn();
    return range ? notesAt(props.notes.list(), series()?.labels ?? [], range, props.timezone) : new Map<number, never>();
  });

  return (
    <section class="card overview" classList={{ "is-loading": line.isLoading() }}>
      <Progress isSlow={props.isSlow || line.isSlow()} />
      <Headline
        answers={props.totals}
        metrics={shownMetrics()}
        comparedWith={props.before}
        isUnderWay={(props.range?.to ?? "") >= props.today}
        isSelling={props.frame.isSelling}
        currency={props.currency}
        selected={metric().name as View["metric"]}
        onSelect={(metric) => props.onView({ metric })}
      />
      <div class="overview-body">
        <div class="tools">
          <Notes notes={props.notes} day={drawn()?.to ?? props.today} timezone={props.timezone} />
          <Download
            label={text.metrics.overTime(text.metrics.label)}
            queries={() => ({
              all: lineQuery(props.frame.date_range, "all"),
              sales: props.offer.hasSales ? lineQuery(props.frame.date_range, "sales") : null,
              goal: props.offer.hasGoal ? lineQuery(props.frame.date_range, "goal") : null,
            })}
          />
          <Show when={metric().kind === "money" && currencies().length > 1}>
            <select
              class="interval"
              aria-label={text.metrics.currency}
              data-testid="currency"
              onChange={(event) => props.onView({ currency: event.currentTarget.value })}
            >
              <For each={currencies()}>
                {(name) => (
                  <option value={name} selected={name === currency()}>
                    {name}
                  </option>
                )}
              </For>
            </select>
          </Show>
          <Show when={choices().length > 1}>
            <select
              class="interval"
              aria-label={text.period.interval}
              value={interval()}
              onChange={(event) => props.onView({ interval: event.currentTarget.value as Interval })}
            >
              <For each={choices()}>{(choice) => <option value={choice}>{text.period.intervals[choice]}</option>}</For>
            </select>
          </Show>
        </div>
        <Show when={line.error()}>
          {(message) => (
            <p class="note warning" role="alert">
              {message()}
            </p>
          )}
        </Show>
        <Show when={overlaid() ?? series()} fallback={<div class="chart chart-frame skeleton" aria-hidden="true" />}>
          {(drawn) => (
            <Chart
              series={drawn()}
              expected={overlaid()?.expected ?? null}
              metric={metric()}
              label={metricLabel(metric(), props.frame.isSelling)}
              currency={currency()}
              interval={drawn().shown}
              notes={notes()}
              isStale={line.isLoading()}
              isEstimate={isEstimate(line.answer(), metric().asksByDimension ?? metric().asks)}
            />
          )}
        </Show>
        {props.children}
      </div>
      <Show when={!line.error() && forecastQuery()}>
        {(query) => (
          <Outlook
            query={query()}
            answer={forecast.answer()}
            error={forecast.error()}
            metric={metric()}
            label={metricLabel(metric(), props.frame.isSelling)}
            isAhead={overlaid()?.expected.aheadAt != null}
            onPick={props.onPick}
          />
        )}
      </Show>
    </section>
  );
}

const isAbout = (query: Query, metric: Metric): boolean => query.metrics.join() === asksOf(metric.of, true).join();
const intervalOf = (query: Query): Interval => (query.dimensions?.[0] ?? "time:day").slice("time:".length) as Interval;

/** The node's own labels know days of 23 and 25 hours; without them, every bucket of the range that was asked for. */
function labels(sent: string[] | undefined, asked: Query, interval: Interval, drawn: Range | null): string[] {
  if (sent && sent.length > 0) return sent;
  const range = typeof asked.date_range === "string" ? drawn : { from: asked.date_range[0], to: asked.date_range[1] };
  return range ? bucketLabels(range, interval) : [];
}
