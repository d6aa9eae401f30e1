// Lists a site's alerts or email reports with their delivery status.

import { type Accessor, createSignal, For, onCleanup } from "solid-js";
import { sitePath } from "../../api/client";
import type { Alert, MailedReport } from "../../api/forecast";
import type { NotificationDocument, WebhookTestResult } from "../../api/generated";
import { merchantMessage } from "../../api/http";
import type { Site } from "../../api/types";
import { CopyField } from "../../kit/copy";
import { ActionButton } from "../../kit/form";
import { Name, Tag } from "../../kit/layout";
import { Item } from "../../kit/paged";
import { wallClock } from "../../model/dates";
import { formatShortBucket } from "../../model/format";
import { type Metric, metricLabel, metrics } from "../../model/metrics";
import { plainName } from "../../model/names";
import { Show } from "../../view/conditional";
import { createRecords, type Records } from "../../view/records";
import { useClient } from "../../view/session";
import { RecordList, RemoveButton } from "./record_list";
import { recordsText } from "./text";

const text = recordsText.alerts;
/** The lists are polled, because the delivery status changes. */
const refreshMs = 3_000;
const dayMs = 86_400_000;

export type NotifierKind = "alerts" | "reports";

export function createNotifiers<Kind extends NotifierKind>(domain: Accessor<string>, kind: Kind): Records<Kind> {
  const records = createRecords(domain, kind);
  const timer = setInterval(() => records.isLoaded() && !document.hidden && records.reload(), refreshMs);
  onCleanup(() => clearInterval(timer));
  return records;
}

export function NotifierList<Kind extends NotifierKind>(props: { site: Site; records: Records<Kind>; empty: string }) {
  return (
    <RecordList records={props.records} empty={props.empty}>
      {(record) => (
        <Notifier
          site={props.site}
          record={record()}
          onMute={(muted) => props.records.change(record().id, { muted })}
          onRemove={() => props.records.remove(record().id)}
        />
      )}
    </RecordList>
  );
}

function Notifier(props: {
  site: Site;
  record: Alert | MailedReport;
  onMute: (muted: boolean | string) => Promise<unknown>;
  onRemove: () => Promise<unknown>;
}) {
  const client = useClient();
  const [tested, setTested] = createSignal<WebhookTestResult | null>(null);
  const alert = (): Alert | null => ("on" in props.record ? props.record : null);
  const label = (verb: string): string => recordsText.actOn(verb, plainName(props.record.name));
  const time = (instant: string): string => formatShortBucket(wallClock(props.site.timezone, new Date(instant)), "hour");
  const isMuted = (): boolean => props.record.state === "muted";
  const state = (): string => {
    const { state, muted } = props.record;
    return state === "muted" && typeof muted === "string" ? text.mutedUntil(time(muted)) : text.states[state];
  };
  const test = async (): Promise<void> => {
    setTested(null);
    setTested(
      await client.request<WebhookTestResult>("POST", `${sitePath(props.site.domain)}/alerts/${props.record.id}/test`, { body: {} }),
    );
  };
  const Notification = (props: { notice: NotificationDocument }) => (
    <>
      <p>
        {props.notice.deliveries.every(({ state }) => state === "sent") ? text.sent(time(props.notice.at)) : time(props.notice.at) + ":"}{" "}
        <span lang="en">{props.notice.reason}</span>
      </p>
      <For each={props.notice.deliveries.filter(({ state, error }) => error && state !== "cancelled")}>
        {({ to, state, error }) => (
          <p class="warning">{(state === "failed" ? text.failed : text.retried)(to, merchantMessage(error ?? ""))}</p>
        )}
      </For>
    </>
  );
  return (
    <Item
      title={
        <>
          <Name>{props.record.name}</Name>{" "}
          <Show when={state()}>
            <Tag tone={props.record.state === "firing" ? "danger" : "info"}>{state()}</Tag>
          </Show>
        </>
      }
      detail={
        <>
          <p>{summary(props.record)}</p>
          <Show when={props.record.unconfirmed?.join(", ")}>{(addresses) => <p class="warning">{text.unconfirmed(addresses())}</p>}</Show>
          <Show when={props.record.problem}>{(problem) => <p>{describeProblem(problem())}</p>}</Show>
          <Show when={props.record.notices[0]}>{(notice) => <Notification notice={notice()} />}</Show>
          <p role="status" classList={{ warning: tested()?.is_sent === false }}>
            {tested() && (tested()?.is_sent ? text.testSent : text.testFailed(merchantMessage(tested()?.error ?? "")))}
          </p>
          <details>
            <summary>{text.details}</summary>
            <div>
              <ActionButton onClick={() => props.onMute(new Date(Date.now() + dayMs).toISOString())}>{text.muteForDay}</ActionButton>
            </div>
            <Show when={alert()?.webhook && alert()?.webhook_secret}>
              {(secret) => <CopyField label={text.secret} value={secret()} hint={text.secretHint} />}
            </Show>
            <For each={props.record.notices.slice(1)}>{(notice) => <Notification notice={notice} />}</For>
          </details>
        </>
      }
    >
      <Show when={alert()?.webhook}>
        <ActionButton class="quiet" label={label(text.test)} onClick={test}>
          {text.test}
        </ActionButton>
      </Show>
      <ActionButton class="quiet" label={label(isMuted() ? text.unmute : text.mute)} onClick={() => props.onMute(!isMuted())}>
        {isMuted() ? text.unmute : text.mute}
      </ActionButton>
      <RemoveButton name={props.record.name} onRemove={props.onRemove}>
        {text.removeHint}
      </RemoveButton>
    </Item>
  );
}

/** Returns a summary such as "Drop · Visitors · daily · owner@example.org". */
function summary(record: Alert | MailedReport): string {
  const condition =
    "every" in record
      ? [text.kinds[record.every]]
      : record.on === "silence"
        ? [text.kinds.silence, text.minutes(record.silence_minutes)]
        : [text.kinds[record.on], labelOf(record.metric), text.intervals[record.interval], text.fromPercent(record.change_percent_min)];
  const webhook = "webhook" in record && record.webhook ? [text.webhookAt(new URL(record.webhook).host)] : [];
  return [...condition, ...(record.filters.length > 0 ? [text.filtered] : []), ...record.mail, ...webhook].join(" · ");
}

function labelOf(name: string): string {
  const known = metrics.find((metric: Metric) => metric.apiName === name || metric.apiNameByDimension === name);
  return known ? metricLabel(known, true) : name;
}

/** An alert that leaves out currencies is still checked, unlike one with any other problem. */
function describeProblem(problem: string): string {
  const currencies = /^amounts in (.+) are left out;/.exec(problem)?.[1];
  return currencies ? text.omitted(currencies) : text.problem(merchantMessage(problem));
}
