// The form that creates an alert or an email report.

import { createSignal, type JSX } from "solid-js";
import type { AlertTrigger, BucketInterval, EmailPeriod, NewAlert, NewEmailReport, WebhookBodyFormat } from "../../api/generated";
import { Field, Select, Toggle } from "../../kit/fields";
import { Form } from "../../kit/form";
import { type Metric, metricLabel, metricsOf, type SiteFeatures } from "../../model/metrics";
import { text as dashboardText } from "../../text";
import { Show } from "../../view/conditional";
import { filtersOf, type QueryContext } from "../../view/query_context";
import { useClient } from "../../view/session";
import { recordsText } from "./text";

const text = recordsText.alerts;

type Kind = AlertTrigger | EmailPeriod;

export const alertKinds: Kind[] = ["drop", "spike", "silence"];
export const reportKinds: Kind[] = ["week", "month"];

const silenceOptions = [15, 60, 180, 720, 1440].map((minutes) => ({ value: String(minutes), label: text.minutes(minutes) }));
const intervalOptions = (["day", "hour"] as const).map((value) => ({ value, label: text.intervals[value] }));
const formatOptions: { value: WebhookBodyFormat | ""; label: string }[] = [
  { value: "", label: text.automatic },
  { value: "json", label: "JSON, Slack, Mattermost" },
  { value: "discord", label: "Discord" },
  { value: "teams", label: "Microsoft Teams" },
  { value: "google_chat", label: "Google Chat" },
];

export function NotifierForm(props: {
  kinds: Kind[];
  context: QueryContext;
  features: SiteFeatures;
  /** A control that sets the filters of `context`. Without it, the form offers to use or ignore them. */
  filterControl?: JSX.Element;
  onAlert: (alert: NewAlert) => Promise<unknown>;
  onReport: (report: NewEmailReport) => Promise<unknown>;
}) {
  const client = useClient();
  const canMail = client.has("mail");
  const [kind, setKind] = createSignal(props.kinds[0]!);
  const [metricName, setMetricName] = createSignal("visitors");
  const [interval, chooseInterval] = createSignal<BucketInterval>("day");
  const [minutes, setMinutes] = createSignal("60");
  const [percent, setPercent] = createSignal("20");
  const [currency, setCurrency] = createSignal("");
  const [isFiltered, setFiltered] = createSignal(true);
  const [name, setName] = createSignal("");
  const [mail, setMail] = createSignal("");
  const [webhook, setWebhook] = createSignal("");
  const [format, setFormat] = createSignal<WebhookBodyFormat | "">("");

  const isReport = (): boolean => reportKinds.includes(kind());
  const isMetricAlert = (): boolean => kind() === "drop" || kind() === "spike";
  const metric = (): Metric => metricsOf(props.features).find(({ name }) => name === metricName()) ?? metricsOf(props.features)[0]!;
  const label = (metric: Metric): string => metricLabel(metric, props.context.hasRevenue);
  const defaultName = (): string => text.kinds[kind()] + (isMetricAlert() ? ": " + label(metric()) : "");
  const addresses = (): string[] => mail().match(/[^\s,]+/g) ?? [];

  const add = async (): Promise<void> => {
    const context = isFiltered() ? props.context : { ...props.context, filters: [], visitFilters: [] };
    const common = {
      name: name().trim() || defaultName(),
      mail: addresses(),
      filters: filtersOf(context, isMetricAlert() ? metric().scope : "all"),
    };
    const condition = isMetricAlert()
      ? {
          metric: metric().apiName,
          interval: interval(),
          change_percent_min: Number(percent()),
          currency: (metric().kind === "money" && currency().toUpperCase()) || null,
        }
      : { silence_minutes: Number(minutes()) };
    const destination = { webhook: webhook().trim() || null, webhook_format: (webhook().trim() !== "" && format()) || null };
    await (isReport()
      ? props.onReport({ ...common, every: kind() as EmailPeriod })
      : props.onAlert({ ...common, ...condition, ...destination, on: kind() as AlertTrigger }));
    setName("");
  };

  return (
    <Form submit={text.add} onSubmit={add} disabled={addresses().length === 0 && (isReport() || !webhook().trim())}>
      <div class="pair">
        <Select
          label={props.kinds.includes("drop") ? text.kind : text.reportKind}
          value={kind()}
          options={props.kinds.map((value) => ({ value, label: text.kinds[value] }))}
          onChange={setKind}
        />
        <Field label={recordsText.optionalName} placeholder={defaultName()} value={name()} onInput={setName} autocomplete="off" />
      </div>
      <Show when={isMetricAlert()}>
        <div class="pair">
          <Select
            label={dashboardText.metrics.label}
            value={metric().name}
            options={metricsOf(props.features).map((choice) => ({ value: choice.name, label: label(choice) }))}
            onChange={setMetricName}
          />
          <Select label={text.interval} value={interval()} options={intervalOptions} onChange={chooseInterval} />
        </div>
      </Show>
      <Show when={kind() === "silence"}>
        <Select label={text.silence} value={minutes()} options={silenceOptions} onChange={setMinutes} />
      </Show>
      {props.filterControl}
      <Show when={!("filterControl" in props) && props.context.filters.length > 0}>
        <Toggle label={text.withFilters} checked={isFiltered()} onChange={setFiltered} />
      </Show>
      <Show when={canMail} fallback={<p class="control-hint">{text.noMail}</p>}>
        <Field
          label={text.mail}
          hint={isReport() ? text.reportHint : ""}
          inputmode="email"
          value={mail()}
          onInput={setMail}
          autocomplete="email"
          autocapitalize="none"
        />
      </Show>
      <Show when={!isReport()}>
        <Field label={text.webhook} type="url" placeholder="https://" value={webhook()} onInput={setWebhook} autocomplete="off" />
        <details>
          <summary>{recordsText.moreOptions}</summary>
          <div class="fields">
            <Show when={isMetricAlert()}>
              <Field label={text.percent} type="number" min={0} value={percent()} onInput={setPercent} required />
            </Show>
            <Show when={isMetricAlert() && metric().kind === "money"}>
              <Field label={text.currency} hint={text.currencyHint} pattern="[A-Za-z]{3}" value={currency()} onInput={setCurrency} />
            </Show>
            <Select label={text.format} value={format()} options={formatOptions} onChange={setFormat} />
          </div>
        </details>
      </Show>
    </Form>
  );
}
