// Under the line: what its band means, and the odd buckets with the rows that explain them.

import { createSignal, For, Match, Show, Switch } from "solid-js";
import type { Forecast, ForecastQuery, Odd } from "../api/forecast";
import { dimensionLabel, valueLabel } from "../model/dimensions";
import { oddest } from "../model/forecast";
import { about, bucket, changeText, dash, share, shortBucket } from "../model/format";
import type { Metric } from "../model/metrics";
import { text } from "../text";
import { Dialog } from "./dialog";
import { createForecast } from "./forecast";

const oddShownMax = 4;

interface OutlookProps {
  query: ForecastQuery;
  answer: Forecast | null;
  error: string | null;
  metric: Metric;
  /** The metric's name for people. */
  label: string;
  /** The line shows buckets to come. */
  isAhead: boolean;
  onPick: (dimension: string, value: string) => void;
}

export function Outlook(props: OutlookProps) {
  const [opened, setOpened] = createSignal<Odd | null>(null);
  const [showsAll, setShowsAll] = createSignal(false);
  const all = (): Odd[] => props.answer?.odd ?? [];
  const shown = (): Odd[] => (showsAll() ? all() : oddest(all(), oddShownMax));
  const lack = (): string | null => {
    const lack = props.answer?.unavailable;
    if (!lack) return props.error && text.forecast.failed(props.error);
    const { interval } = props.query;
    return lack.reason === "too_sparse" ? text.forecast.sparse[interval] : text.forecast.young[interval](lack.buckets, lack.buckets_min);
  };
  return (
    <div class="outlook" data-testid="outlook">
      <Show when={lack()}>{(words) => <p class="muted">{words()}</p>}</Show>
      <Show when={props.answer?.error}>
        {(error) => (
          <p class="legend muted">
            <span title={text.forecast.bandHint}>
              <span class="swatch is-band" /> {text.forecast.bandWithError(share(error().relative, 1))}
            </span>
            <Show when={props.isAhead}>
              <span>
                <span class="swatch is-ahead" /> {text.forecast.ahead}
              </span>
            </Show>
          </p>
        )}
      </Show>
      <Show when={all().length > 0}>
        <div class="odd-ones">
          <span class="muted">{text.forecast.odd}</span>
          <For each={shown()}>
            {(odd) => (
              <button type="button" data-testid="odd" aria-haspopup="dialog" onClick={() => setOpened(odd)}>
                {shortBucket(odd.time, props.query.interval)}{" "}
                <span class={isGood(odd, props.metric) ? "is-good" : "is-bad"}>{change(odd, props.metric)}</span>
              </button>
            )}
          </For>
          <Show when={all().length > oddShownMax}>
            <button type="button" class="quiet" aria-expanded={showsAll()} onClick={() => setShowsAll(!showsAll())}>
              {showsAll() ? text.forecast.fewer : text.forecast.more(all().length - oddShownMax)}
            </button>
          </Show>
        </div>
      </Show>
      <Show when={opened()}>
        {(odd) => (
          <Dialog title={bucket(odd().time, props.query.interval)} onClose={() => setOpened(null)}>
            <Explanation
              {...props}
              odd={odd()}
              onPick={(dimension, value) => {
                setOpened(null);
                props.onPick(dimension, value);
              }}
            />
          </Dialog>
        )}
      </Show>
    </div>
  );
}

function Explanation(props: OutlookProps & { odd: Odd }) {
  const explained = createForecast(() => ({ ...props.query, explain: props.odd.time }));
  const rows = (): Odd["rows"] => explained.answer()?.odd.find(({ time }) => time === props.odd.time)?.rows;
  const say = (value: number | null): string => (value === null ? dash : about(value, props.metric.kind, props.query.currency));
  return (
    <div class="form" data-testid="explanation">
      <p>
        <span class="tile-label">{props.label}</span>
        <br />
        <span class="tile-value">{say(props.odd.value)}</span>{" "}
        <span class="muted">{text.forecast.instead(say(props.odd.lower), say(props.odd.upper))}</span>
      </p>
      <div aria-live="polite">
        <Switch fallback={<p class="muted">{text.forecast.looking}</p>}>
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
                        <button type="button" onClick={() => props.onPick(row.dimension, row.name)}>
                          <span class="muted">{dimensionLabel(row.dimension)}</span> {valueLabel(row.dimension, row.name)}
                        </button>
                      </th>
                      <td>{say(row.usual)}</td>
                      <td>{say(row.value)}</td>
                      <td>{share(row.share, 1)}</td>
                    </tr>
                  )}
                </For>
              </tbody>
            </table>
            <p class="hint muted">{text.forecast.rowsHint}</p>
          </Match>
          <Match when={explained.answer()}>
            <p>{text.forecast.even}</p>
          </Match>
        </Switch>
      </div>
    </div>
  );
}

const isGood = (odd: Odd, metric: Metric): boolean => (odd.direction === "spike") === metric.isBetterHigher;

/** From what was expected: rates in points, all else in percent. */
function change({ value, expected }: Odd, { kind }: Metric): string {
  const isOfPoints = kind === "percent" || kind === "rate";
  return changeText(isOfPoints ? value - expected : (100 * (value - expected)) / Math.max(Math.abs(expected), 0.01), kind);
}
