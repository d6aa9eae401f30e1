// The form that creates an alert or an email report.

import { createSignal, For } from "solid-js";
import { type Metric, metricLabel, metricsOf, type SiteFeatures } from "../model/metrics";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { filtersOf, type QueryContext } from "./panel";
import { useClient } from "./session";

const alertKinds = ["drop", "spike", "silence"] as const;
const reportKinds = ["week", "month"] as const;
const silenceMinutes = [15, 60, 180, 720, 1440];

type Kind = (typeof alertKinds | typeof reportKinds)[number];
type Save = (record: object) => Promise<unknown>;

export function AlertForm(props: { context: QueryContext; features: SiteFeatures; onAlert: Save; onReport: Save }) {
  const canMail = useClient().has("mail");
  const { attempt, ErrorMessage } = createAttempt();
  const [kind, setKind] = createSignal<Kind>("drop");
  const [metricName, setMetricName] = createSignal("visitors");
  const [interval, chooseInterval] = createSignal<"day" | "hour">("day");
  const [minutes, setMinutes] = createSignal(60);
  const [isFiltered, setFiltered] = createSignal(true);
  const [name, setName] = createSignal("");
  const [mail, setMail] = createSignal("");
  const [webhook, setWebhook] = createSignal("");

  const isReport = (): boolean => kind() === "week" || kind() === "month";
  const isMetricAlert = (): boolean => kind() === "drop" || kind() === "spike";
  const metric = (): Metric => metricsOf(props.features).find(({ name }) => name === metricName()) ?? metricsOf(props.features)[0]!;
  const defaultName = (): string =>
    text.alerts.kinds[kind()] + (isMetricAlert() ? ": " + metricLabel(metric(), props.context.hasRevenue) : "");
  const addresses = (): string[] =>
    mail()
      .split(/[\s,]+/)
      .filter(Boolean);

  const add = async (): Promise<void> => {
    const context = isFiltered() ? props.context : { ...props.context, filters: [], visitFilters: [] };
    const common = {
      name: name().trim() || defaultName(),
      mail: addresses(),
      filters: filtersOf(context, isMetricAlert() ? metric().scope : "all"),
    };
    const condition = isMetricAlert() ? { metric: metric().apiName, interval: interval() } : { silence_minutes: minutes() };
    await (isReport()
      ? props.onReport({ ...common, every: kind() })
      : props.onAlert({ ...common, ...condition, on: kind(), webhook: webhook().trim() || null }));
    setName("");
  };

  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        void attempt(add);
      }}
    >
      <div class="pair">
        <label>
          <span>{text.alerts.kind}</span>
          <select autofocus onChange={(event) => setKind(event.currentTarget.value as Kind)}>
            <For each={canMail ? [...alertKinds, ...reportKinds] : alertKinds}>
              {(kind) => <option value={kind}>{text.alerts.kinds[kind]}</option>}
            </For>
          </select>
        </label>
        <label>
          <span>{text.alerts.name}</span>
          <input autocomplete="off" placeholder={defaultName()} value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        </label>
      </div>
      <Show when={isMetricAlert()}>
        <div class="pair">
          <label>
            <span>{text.metrics.label}</span>
            <select onChange={(event) => setMetricName(event.currentTarget.value)}>
              <For each={metricsOf(props.features)}>
                {(choice) => (
                  <option value={choice.name} selected={choice.name === metricName()}>
                    {metricLabel(choice, props.context.hasRevenue)}
                  </option>
                )}
              </For>
            </select>
          </label>
          <label>
            <span>{text.alerts.interval}</span>
            <select value={interval()} onChange={(event) => chooseInterval(event.currentTarget.value as "day" | "hour")}>
              <option value="day">{text.alerts.intervals.day}</option>
              <option value="hour">{text.alerts.intervals.hour}</option>
            </select>
          </label>
        </div>
      </Show>
      <Show when={kind() === "silence"}>
        <label>
          <span>{text.alerts.silence}</span>
          <select onChange={(event) => setMinutes(Number(event.currentTarget.value))}>
            <For each={silenceMinutes}>
              {(choice) => (
                <option value={choice} selected={choice === minutes()}>
                  {text.alerts.minutes(choice)}
                </option>
              )}
            </For>
          </select>
        </label>
      </Show>
      <Show when={props.context.filters.length > 0}>
        <label class="choice">
          <input type="checkbox" checked={isFiltered()} onChange={(event) => setFiltered(event.currentTarget.checked)} />
          <span>{text.alerts.withFilters}</span>
        </label>
      </Show>
      <Show when={canMail}>
        <label>
          <span>{text.alerts.mail}</span>
          <input type="email" multiple onInput={(event) => setMail(event.currentTarget.value)} />
        </label>
      </Show>
      <Show when={!isReport()} fallback={<p class="hint muted">{text.alerts.reportHint}</p>}>
        <label>
          <span>{text.alerts.webhook}</span>
          <input type="url" placeholder="https://" value={webhook()} onInput={(event) => setWebhook(event.currentTarget.value)} />
        </label>
      </Show>
      <Show when={!canMail}>
        <p class="hint muted">{text.alerts.noMail}</p>
      </Show>
      <ErrorMessage />
      <div class="row">
        <button type="submit" class="primary" disabled={addresses().length === 0 && (isReport() || !webhook().trim())}>
          {text.alerts.add}
        </button>
      </div>
    </form>
  );
}
