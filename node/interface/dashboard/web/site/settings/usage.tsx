// The events of a site in one month, and its limits.

import { createMemo, createSignal } from "solid-js";
import { sitePath } from "../../api/client";
import type { QuotaDocument, UsagePage } from "../../api/generated";
import { Select } from "../../kit/fields";
import { Card, Notice } from "../../kit/layout";
import { createLoad, Loaded } from "../../kit/load";
import { addMonths, startOfMonth, todayIn } from "../../model/dates";
import { bucket, formatShare, formatValue } from "../../model/format";
import { paths } from "../../model/routes";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { Limits } from "./limits";
import type { SectionProps } from "./section";
import { usageText as text } from "./text/history";

const monthsShown = 13;

export function Usage(props: SectionProps) {
  const client = useClient();
  const domain = createMemo(() => props.site.domain);
  const months = Array.from({ length: monthsShown }, (_, ago) =>
    addMonths(startOfMonth(todayIn(props.site.timezone, new Date())), -ago),
  ).map((day) => ({ value: day.slice(0, 7), label: bucket(day, "month") }));
  const [month, setMonth] = createSignal(months[0]!.value);
  const usage = createLoad(
    async (signal) =>
      (await client.request<UsagePage>("GET", "/api/v1/usage", { query: { site: domain(), month: month() }, signal })).sites[0]!,
  );
  const quota = createLoad((signal) => client.request<QuotaDocument>("GET", `${sitePath(domain())}/quota`, { signal }));
  return (
    <>
      <Show when={quota.value()?.limits.suspended}>
        <Notice tone="danger">{text.suspended}</Notice>
      </Show>
      <Card title={text.title} hint={text.hint}>
        <div class="fields">
          <Select label={text.month} value={month()} options={months} onChange={setMonth} />
        </div>
        <Loaded load={usage}>
          {(used) => (
            <>
              <dl class="figures" classList={{ "is-loading": usage.isLoading() }}>
                <div>
                  <dt>{text.events}</dt>
                  <dd data-testid="usage-events">{formatValue(used().events)}</dd>
                </div>
                <div>
                  <dt>{text.pageviews}</dt>
                  <dd>{formatValue(used().pageviews)}</dd>
                </div>
              </dl>
              <Show when={used().events_per_month}>
                {(limit) => (
                  <div>
                    <progress aria-label={text.limits.events_per_month} value={used().events} max={limit()} />
                    <p class="control-hint">{text.share(formatShare(used().events, limit()), formatValue(limit()))}</p>
                  </div>
                )}
              </Show>
            </>
          )}
        </Loaded>
      </Card>
      <Limits
        quota={quota}
        labels={text.limits}
        hint={props.site.team ? text.sharedLimitsHint : text.limitsHint}
        editPath={paths.quota(props.site.domain)}
      />
    </>
  );
}
