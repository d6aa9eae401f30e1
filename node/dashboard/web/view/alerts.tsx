// The dialog that lists a site's alerts and email reports with their delivery status.

import { createSignal, For, Index, onCleanup } from "solid-js";
import type { Alert, MailedReport, Notifier } from "../api/forecast";
import { wallClock } from "../model/dates";
import { formatShortBucket } from "../model/format";
import { type Metric, metricLabel, metrics, type SiteFeatures } from "../model/metrics";
import { text } from "../text";
import { AlertForm } from "./alert_form";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { Cross, Dialog } from "./dialog";
import type { QueryContext } from "./panel";
import { createRecords, type Records } from "./records";

/** The lists are polled while the dialog is open, because the delivery status changes. */
const refreshMs = 3_000;

interface AlertsProps {
  context: QueryContext;
  features: SiteFeatures;
  timezone: string;
}

export function Alerts(props: AlertsProps) {
  const [isOpen, setOpen] = createSignal(false);
  return (
    <>
      <button type="button" class="quiet" data-testid="alerts" onClick={() => setOpen(true)}>
        {text.alerts.open}
      </button>
      <Show when={isOpen()}>
        <Dialog title={text.alerts.title} onClose={() => setOpen(false)}>
          <Lists {...props} />
        </Dialog>
      </Show>
    </>
  );
}

function Lists(props: AlertsProps) {
  const [refreshTick, setRefreshTick] = createSignal(0);
  const timer = setInterval(() => setRefreshTick(refreshTick() + 1), refreshMs);
  onCleanup(() => clearInterval(timer));
  const alerts = createRecords(() => props.context.site_id, "alerts", refreshTick);
  const reports = createRecords(() => props.context.site_id, "reports", refreshTick);
  const { attempt, ErrorMessage } = createAttempt();
  // Entries are keyed by index, so that a button keeps the focus when its entry changes.
  const entries = <Kind extends "alerts" | "reports">(records: Records<Kind>) => (
    <Index each={records.list()}>
      {(record) => (
        <Entry
          record={record()}
          timezone={props.timezone}
          onMute={(muted) => void attempt(() => records.change(record().id, { muted }))}
          onRemove={() => void attempt(() => records.remove(record().id))}
        />
      )}
    </Index>
  );
  return (
    <div class="form">
      <Show when={alerts.list().length + reports.list().length > 0} fallback={<p class="muted">{text.alerts.hint}</p>}>
        <ul class="entries notifiers" aria-label={text.alerts.title}>
          {entries(alerts)}
          {entries(reports)}
        </ul>
      </Show>
      <ErrorMessage />
      <AlertForm context={props.context} features={props.features} onAlert={alerts.save} onReport={reports.save} />
    </div>
  );
}

function Entry(props: { record: Alert | MailedReport; timezone: string; onMute: (muted: boolean) => void; onRemove: () => void }) {
  const time = (instant: string): string => formatShortBucket(wallClock(props.timezone, new Date(instant)), "hour");
  const isMuted = (): boolean => props.record.state === "muted";
  const state = (): string => {
    const { state, muted } = props.record;
    return state === "muted" && typeof muted === "string" ? text.alerts.mutedUntil(time(muted)) : text.alerts.states[state];
  };
  const last = (): Notifier["notices"][number] | undefined => props.record.notices[0];
  const failures = () => last()?.deliveries.filter(({ state, error }) => error && state !== "cancelled") ?? [];
  return (
    <li data-testid="notifier">
      <div class="notifier-head">
        <p>
          <strong>{props.record.name}</strong>{" "}
          <Show when={state()}>
            <span class="badge" classList={{ "is-bad": props.record.state === "firing" }}>
              {state()}
            </span>
          </Show>
        </p>
        <button type="button" class="quiet mute" onClick={() => props.onMute(!isMuted())}>
          {isMuted() ? text.alerts.unmute : text.alerts.mute}
          <span class="visually-hidden">: {props.record.name}</span>
        </button>
        <button
          type="button"
          class="quiet"
          aria-label={text.alerts.remove(props.record.name)}
          title={text.alerts.remove(props.record.name)}
          onClick={props.onRemove}
        >
          <Cross />
        </button>
      </div>
      <p class="muted">{summary(props.record)}</p>
      <Show when={props.record.problem}>{(problem) => <p class="muted">{text.alerts.problem(problem())}</p>}</Show>
      <Show when={last()}>
        {(notice) => (
          <p>
            <span class="muted">
              {notice().deliveries.every(({ state }) => state === "sent") ? text.alerts.sent(time(notice().at)) : time(notice().at) + ":"}
            </span>{" "}
            <span lang="en">{notice().reason}</span>
          </p>
        )}
      </Show>
      <For each={failures()}>
        {({ to, state, error }) => (
          <p class="warning">{(state === "failed" ? text.alerts.failed : text.alerts.retried)(to, error ?? "")}</p>
        )}
      </For>
    </li>
  );
}

/** Returns a summary such as "Drop · Visitors · daily · owner@example.org". */
function summary(record: Alert | MailedReport): string {
  const condition =
    "every" in record
      ? [text.alerts.kinds[record.every]]
      : record.on === "silence"
        ? [text.alerts.kinds.silence, text.alerts.minutes(record.silence_minutes)]
        : [text.alerts.kinds[record.on], labelOf(record.metric), text.alerts.intervals[record.interval]];
  const webhook = "webhook" in record && record.webhook ? [text.alerts.webhookAt(new URL(record.webhook).host)] : [];
  return [...condition, ...(record.filters.length > 0 ? [text.alerts.filtered] : []), ...record.mail, ...webhook].join(" · ");
}

function labelOf(name: string): string {
  const known = metrics.find((metric: Metric) => metric.apiName === name || metric.apiNameByDimension === name);
  return known ? metricLabel(known, true) : name;
}
