// The counted events of all sites, or of those of a team, in one month.

import { createSignal, For } from "solid-js";
import type { UsagePage } from "../api/generated";
import { Card, Tag } from "../kit/layout";
import { createPaged, PagedFrame } from "../kit/paged";
import { dash, formatShare, formatValue, locale } from "../model/format";
import { paths } from "../model/routes";
import { useClient } from "../view/session";
import { adminText } from "./text";
import "../style/admin.css";

const { usage: text } = adminText;

const monthCount = 36;

function recentMonths(): { value: string; label: string }[] {
  const now = new Date();
  return Array.from({ length: monthCount }, (_, back) => {
    const first = new Date(Date.UTC(now.getFullYear(), now.getMonth() - back));
    return {
      value: first.toISOString().slice(0, 7),
      label: first.toLocaleDateString(locale, { month: "long", year: "numeric", timeZone: "UTC" }),
    };
  });
}

export function Usage(props: { team?: number }) {
  const client = useClient();
  const months = recentMonths();
  const [month, setMonth] = createSignal(months[0]?.value);
  const list = createPaged(async ({ after }, signal) => {
    const page = await client.request<UsagePage>("GET", "/api/v1/usage", { query: { team: props.team, month: month(), after }, signal });
    return { items: page.sites, next: page.next };
  });
  const total = (key: "events" | "pageviews"): string => formatValue(list.items().reduce((sum, site) => sum + site[key], 0));
  return (
    <Card
      title={props.team === undefined ? adminText.sections.usage : text.bySite}
      hint={text.hint}
      actions={
        <select aria-label={text.month} onChange={(event) => setMonth(event.currentTarget.value)}>
          <For each={months}>{({ value, label }) => <option value={value}>{label}</option>}</For>
        </select>
      }
    >
      <PagedFrame list={list} empty={adminText.quotas.noSites}>
        <table class="data-table usage">
          <thead>
            <tr>
              <th scope="col">{text.site}</th>
              <For each={[text.events, text.pageviews, text.quota]}>
                {(label) => (
                  <th scope="col" class="number">
                    {label}
                  </th>
                )}
              </For>
            </tr>
          </thead>
          <tbody>
            <For each={list.items()}>
              {(site) => (
                <tr>
                  <th scope="row">
                    {site.former ? site.site : <a href={client.isOperator ? paths.quota(site.site) : paths.site(site.site)}>{site.site}</a>}{" "}
                    {site.former && <Tag>{text.former}</Tag>} {site.suspended && <Tag tone="danger">{text.suspended}</Tag>}
                  </th>
                  <td class="number">{formatValue(site.events)}</td>
                  <td class="number">{formatValue(site.pageviews)}</td>
                  <td class="number" classList={{ "is-bad": site.events_per_month > 0 && site.events >= site.events_per_month }}>
                    {site.events_per_month > 0 ? formatShare(site.events, site.events_per_month) : dash}
                  </td>
                </tr>
              )}
            </For>
          </tbody>
          <tfoot>
            <tr>
              <th scope="row">{list.hasMore() ? text.partialTotal : text.total}</th>
              <td class="number">{total("events")}</td>
              <td class="number">{total("pageviews")}</td>
              <td />
            </tr>
          </tfoot>
        </table>
      </PagedFrame>
    </Card>
  );
}
