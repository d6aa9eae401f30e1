// The anomalies below the chart, with their possible causes.

import { createSignal, For, Switch } from "solid-js";
import type { Anomaly, Forecast, ForecastQuery } from "../api/forecast";
import { dimensionLabel, valueLabel } from "../model/dimensions";
import type { Filter } from "../model/filters";
import { causeFilters, largestAnomalies } from "../model/forecast";
import { bucket, dash, formatChange, formatExpected, formatShare, formatShortBucket } from "../model/format";
import type { Metric } from "../model/metrics";
import { text } from "../text";
import { Match, Show } from "./conditional";
import { Dialog } from "./dialog";
import { createForecast } from "./forecast";
import { useClient } from "./session";

const anomaliesShownMax = 4;

interface ForecastSummaryProps {
  query: ForecastQuery;
  response: Forecast | null;
  error: string | null;
  metric: Metric;
  /** The display name of the metric. */
  label: string;
  onFilter: (filters: Filter[]) => void;
}

export function ForecastSummary(props: ForecastSummaryProps) {
  const [opened, setOpened] = createSignal<Anomaly | null>(null);
  const [showsAll, setShowsAll] = createSignal(false);
  const all = (): Anomaly[] => props.response?.odd ?? [];
  const shown = (): Anomaly[] => (showsAll() ? all() : largestAnomalies(all(), anomaliesShownMax));
  const unavailable = (): string | null => {
    const unavailable = props.response?.unavailable;
    if (!unavailable) return props.error && text.forecast.failed(props.error);
    const { interval } = props.query;
    return unavailable.reason === "too_sparse"
      ? text.forecast.sparse[interval]
      : text.forecast.tooLittleHistory[interval](unavailable.buckets, unavailable.buckets_min);
  };
  return (
    <div class="forecast-summary" data-testid="forecast-summary">
      <Show when={unavailable()}>{(message) => <p class="muted">{message()}</p>}</Show>
      <Show when={props.response?.other_currencies?.join(", ")}>{(codes) => <p class="muted">{text.forecast.omitted(codes())}</p>}</Show>
      <Show when={all().length > 0}>
        <div class="anomalies">
          <span class="muted">{text.forecast.odd}</span>
          <For each={shown()}>
            {(anomaly) => (
              <button type="button" data-testid="anomaly" aria-haspopup="dialog" onClick={() => setOpened(anomaly)}>
                {formatShortBucket(anomaly.time, props.query.interval)}{" "}
                <span class={isGood(anomaly, props.metric) ? "is-good" : "is-bad"}>{change(anomaly, props.metric)}</span>
              </button>
            )}
          </For>
          <Show when={all().length > anomaliesShownMax}>
            <button type="button" class="quiet" aria-expanded={showsAll()} onClick={() => setShowsAll(!showsAll())}>
              {showsAll() ? text.forecast.fewer : text.forecast.more(all().length - anomaliesShownMax)}
            </button>
          </Show>
        </div>
      </Show>
      <Show when={opened()}>
        {(anomaly) => (
          <Dialog title={bucket(anomaly().time, props.query.interval)} onClose={() => setOpened(null)}>
            <Explanation
              {...props}
              anomaly={anomaly()}
              onFilter={(filters) => {
                setOpened(null);
                props.onFilter(filters);
              }}
            />
          </Dialog>
        )}
      </Show>
    </div>
  );
}

function Explanation(props: ForecastSummaryProps & { anomaly: Anomaly }) {
  const showsCauses = !useClient().guestScope;
  const explained = createForecast(() => (showsCauses ? { ...props.query, explain: props.anomaly.time } : null));
  const rows = (): Anomaly["rows"] => explained.response()?.odd.find(({ time }) => time === props.anomaly.time)?.rows;
  const format = (value: number | null): string => (value === null ? dash : formatExpected(value, props.metric.kind, props.query.currency));
  return (
    <div class="form" data-testid="explanation">
      <p>
        <span class="tile-label">{props.label}</span>
        <br />
        <span class="tile-value">{format(props.anomaly.value)}</span>{" "}
        <span class="muted">{text.forecast.expectedRange(format(props.anomaly.lower), format(props.anomaly.upper))}</span>
      </p>
      <div aria-live="polite">
        <Switch fallback={showsCauses && <p class="muted">{text.forecast.looking}</p>}>
          <Match when={explained.error()}>{(message) => <p class="warning">{message()}</p>}</Match>
          <Match when={rows()?.length}>
            <table class="causes">
              <thead>
                <tr>
                  <For each={text.forecast.columns}>{(name) => <th scope="col">{name}</th>}</For>
                </tr>
              </thead>
              <tbody>
                <For each={rows()}>
                  {(row) => (
                    <tr>
                      <th scope="row">
                        <button type="button" onClick={() => props.onFilter(causeFilters(row))}>
                          <For each={causeFilters(row)}>
                            {({ dimension, values }, at) => (
                              <>
                                {at() > 0 && ", "}
                                <span class="muted">{dimensionLabel(dimension)}</span> <bdi>{valueLabel(dimension, values[0] ?? "")}</bdi>
                              </>
                            )}
                          </For>
                        </button>
                      </th>
                      <td>{format(row.usual)}</td>
                      <td>{format(row.value)}</td>
                      <td>{formatShare(row.share, 1)}</td>
                    </tr>
                  )}
                </For>
              </tbody>
            </table>
            <p class="hint muted">{text.forecast.rowsHint}</p>
          </Match>
          <Match when={explained.response()}>
            <p>{text.forecast.even}</p>
          </Match>
        </Switch>
      </div>
    </div>
  );
}

const isGood = (anomaly: Anomaly, metric: Metric): boolean => (anomaly.direction === "spike") === metric.isHigherBetter;

/** Formats the deviation from the expected value, in points for rates and in percent for other metrics. */
function change({ value, expected }: Anomaly, { kind }: Metric): string {
  const isInPoints = kind === "percent" || kind === "rate";
  return formatChange(isInPoints ? value - expected : (100 * (value - expected)) / Math.max(Math.abs(expected), 0.01), kind);
}
