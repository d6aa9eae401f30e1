// The footnote with the time of the data, its margin of error, and any missing events.

import { createMemo } from "solid-js";
import type { Answer } from "../api/types";
import { type Accuracy, isApproximate } from "../model/accuracy";
import { wallClock } from "../model/dates";
import { formatMargin } from "../model/format";
import { metricLabel, metrics } from "../model/metrics";
import { text } from "../text";
import { Show } from "./conditional";

export function AsOf(props: {
  timezone: string;
  response: Answer | null;
  hasRevenue: boolean;
  hasCurrencies: boolean;
  accuracy: Accuracy[];
}) {
  // A fresh response is current as of now. Its `as_of` is the time of the last event, which may be much earlier.
  const asOf = createMemo((): string | null => {
    const meta = props.response?.meta;
    if (!meta?.as_of) return null;
    const date = meta.is_fresh === false ? new Date(meta.as_of) : new Date();
    return Number.isNaN(date.getTime()) ? null : wallClock(props.timezone, date).slice(11);
  });
  const estimates = (): string =>
    (props.response?.meta.approximate ?? [])
      .map((estimate) => {
        const metric = metrics.find(({ apiName }) => apiName === estimate.metric);
        return `${metric ? metricLabel(metric, props.hasRevenue) : estimate.metric} ${formatMargin(estimate.relative_standard_error)}`;
      })
      .join(", ");
  const unlisted = (): number => Math.max(0, ...props.accuracy.map((meta) => meta.unlisted_events ?? 0));
  const late = (): number => props.response?.meta.pending_late ?? 0;
  return (
    <p class="muted" data-testid="as-of">
      <Show when={asOf()}>{(time) => <span>{text.report.asOf(time(), props.timezone)}</span>}</Show>
      <Show when={props.response?.meta.is_fresh === false}>
        <span data-testid="behind">{" · " + text.report.behind}</span>
      </Show>
      <Show when={estimates()}>{(found) => <span data-testid="estimates">{" · " + text.report.estimates(found())}</span>}</Show>
      <Show when={props.hasCurrencies}>
        <span>{" · " + text.report.otherCurrencies}</span>
      </Show>
      <Show when={unlisted() > 0}>
        <span data-testid="unlisted">{" · " + text.report.unlisted(unlisted())}</span>
      </Show>
      <Show when={props.accuracy.some(isApproximate)}>
        <span data-testid="approximate">{" · " + text.report.approximate}</span>
      </Show>
      <Show when={late() > 0}>
        <span data-testid="pending-late">{" · " + text.report.late(late())}</span>
      </Show>
    </p>
  );
}
