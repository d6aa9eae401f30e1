// The sentence above the chart that explains the change of the selected metric.

import { createEffect, createMemo, createSignal, onCleanup } from "solid-js";
import type { ChangesRequest } from "../api/generated";
import { lazyPage } from "../app/lazy";
import { createLoad } from "../kit/load";
import { addFilters } from "../model/filters";
import { type Metric, metricLabel } from "../model/metrics";
import { comparisonRange } from "../model/period";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { Icon } from "../view/icon";
import { filtersOf, totalQuery } from "../view/query_context";
import { isAnyReportLoading } from "../view/report";
import { useClient } from "../view/session";
import { compose } from "./sentence";
import { changesText as text } from "./text";

const Details = lazyPage(() => import("./details"));

/** The analysis scans visits, so it is repeated much less often than the reports. */
const refreshMs = 300_000;

export default function ChangeSummary(props: {
  state: ReportProps["state"];
  metric: Metric;
  view: ReportProps["view"];
  onView: ReportProps["onView"];
}) {
  const client = useClient();
  const { state } = props;
  const [isOpen, setOpen] = createSignal(false);
  const before = () => state.before() ?? comparisonRange(state.period(), state.range(), "previous_period");

  /** Returns the request, or the message to show instead. It waits for the totals, which reveal whether an explanation is possible. */
  const plan = (): ChangesRequest | string => {
    const [context, total, earlier] = [state.context(), state.total.response(), before()];
    const isCurrent = JSON.stringify(state.total.request()) === JSON.stringify(totalQuery(context, "all"));
    if (!total || !isCurrent || state.orders.isLoading()) return state.total.error() ? text.unavailable : text.loading;
    if (!earlier || total.meta.imports_included || earlier.from < (total.meta.expired_before?.slice(0, 10) ?? "")) return text.unavailable;
    if (total.results[0]?.comparison?.metrics[0] === 0) return text.noBaseline;
    const currency = props.metric.kind === "money" && state.currency();
    return {
      site_id: context.site_id,
      date_range: context.date_range,
      compare: context.compare ?? [earlier.from, earlier.to],
      filters: filtersOf(context, props.metric.scope),
      metric: props.metric.apiName,
      ...(currency && { currency }),
    };
  };
  const planned = createMemo(plan, undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
  // The node runs a site's large scans one at a time, so this request would delay every report that is still loading.
  const [due, setDue] = createSignal<ChangesRequest | string>();
  createEffect(() => {
    const request = planned();
    if (isAnyReportLoading()) return;
    // The change that caused this request may be about to start other reports.
    const timer = setTimeout(() => setDue(request));
    onCleanup(() => clearTimeout(timer));
  });
  const isDue = (): boolean => due() === planned();
  const load = createLoad(async (signal) => {
    const request = planned();
    return typeof request === "string" || !isDue() ? null : { request, result: await client.analyze("changes", request, signal) };
  });
  const timer = setInterval(() => !document.hidden && (state.range()?.to ?? "") >= state.today() && load.reload(), refreshMs);
  onCleanup(() => clearInterval(timer));

  const shown = createMemo(() => {
    const loaded = load.value();
    if (loaded?.request !== planned()) return null;
    const { total, currency = null } = loaded.result;
    // A rate or an average is undefined in a period without data.
    if (props.metric.empty === null && (total.value.before == null || total.value.after == null)) return null;
    const subject = { label: metricLabel(props.metric, state.context().hasRevenue), kind: props.metric.kind, currency };
    return { ...loaded, subject, sentence: compose(loaded.result, subject) };
  });
  const message = (): string => {
    const request = planned();
    return typeof request === "string" ? request : !isDue() || load.isLoading() ? text.loading : text.unavailable;
  };
  return (
    <section aria-label={text.title} data-testid="changes" classList={{ "is-loading": !shown() && message() === text.loading }}>
      <div class="changes-line" classList={{ "is-open": isOpen() }}>
        <Icon name="spark" />
        <Show when={shown()} fallback={<p class="muted">{message()}</p>}>
          {(shown) => (
            <>
              {/* The line stays without a sentence, so that the page does not move when the response arrives. */}
              <Show when={shown().sentence} fallback={<p class="muted">{text.title}</p>}>
                {(sentence) => (
                  <p data-testid="changes-sentence">
                    <strong>{sentence()[0]}</strong> {sentence()[1]}
                  </p>
                )}
              </Show>
              <button
                type="button"
                class="quiet"
                aria-label={`${text.title}: ${text.details}`}
                aria-expanded={isOpen()}
                onClick={() => setOpen(!isOpen())}
              >
                <span>{text.details}</span>
                <Icon name="right" />
              </button>
            </>
          )}
        </Show>
      </div>
      <Show when={isOpen() && shown()}>
        {(shown) => (
          <Details
            {...shown()}
            periods={[before(), state.range()]}
            isHigherBetter={props.metric.isHigherBetter}
            onFilter={(added) => props.onView({ filters: addFilters(props.view.filters, added) })}
          />
        )}
      </Show>
    </section>
  );
}
