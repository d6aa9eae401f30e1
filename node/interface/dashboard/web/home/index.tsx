// The home page: all sites of the caller with their main figures.

import { createMemo, createSignal, For } from "solid-js";
import type { OverviewPage, SiteOverview } from "../api/generated";
import { Page } from "../kit/layout";
import { Loading } from "../kit/load";
import { createPaged, PagedFrame, SearchField } from "../kit/paged";
import { formatMoney, formatShort } from "../model/format";
import { paths } from "../model/routes";
import { salesOf, visitorsOf } from "../model/site_overview";
import { loadPreference, savePreference } from "../storage";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { DeletedSites } from "./deleted_sites";
import { AddSite } from "./new_site";
import { Change, SiteTable } from "./site_table";
import { homeText as text } from "./text";
import "../style/home.css";

const periods = [1, 7, 30, 90];

export default function Home() {
  const client = useClient();
  const [days, setDays] = createSignal(periods.find((days) => String(days) === loadPreference("home.days")) ?? 7);
  const list = createPaged(async (query, signal) => {
    const page = await client.request<OverviewPage>("GET", "/api/v1/overview", { query: { ...query, days: days() }, signal });
    return { items: page.sites, next: page.next };
  });
  const choosePeriod = (days: string): void => {
    savePreference("home.days", days);
    setDays(Number(days));
  };
  const isFirstUse = (): boolean => client.canAddSites && list.load.value()?.search === "" && list.items().length === 0 && !list.hasMore();
  return (
    <Show when={list.load.value() || list.load.error()} fallback={<Loading />}>
      <Show
        when={!isFirstUse()}
        fallback={
          <AddSite title={text.welcome} hint={text.welcomeHint}>
            <DeletedSites onRestore={list.reload} />
          </AddSite>
        }
      >
        <Page
          title={appText.nav.home}
          actions={
            <Show when={client.canAddSites}>
              <a class="button primary" href={paths.newSite}>
                {appText.nav.addSite}
              </a>
            </Show>
          }
        >
          <div class="home-tools">
            <SearchField label={appText.sites.search} list={list} />
            <select aria-label={text.period} onChange={(event) => choosePeriod(event.currentTarget.value)}>
              <For each={periods}>
                {(count) => (
                  <option value={count} selected={count === days()}>
                    {text.days(count)}
                  </option>
                )}
              </For>
            </select>
          </div>
          <PagedFrame list={list} empty={text.none}>
            <Totals sites={list.items()} isPartial={list.hasMore()} />
            <SiteTable sites={list.items()} />
            <p class="home-note">{text.footnote}</p>
          </PagedFrame>
          <DeletedSites onRestore={list.reload} />
        </Page>
      </Show>
    </Show>
  );
}

function Totals(props: { sites: SiteOverview[]; isPartial: boolean }) {
  const sales = createMemo(() => salesOf(props.sites));
  const visitors = createMemo(() => visitorsOf(props.sites));
  const count = (state: SiteOverview["tracking"]): number => props.sites.filter((site) => site.tracking === state).length;
  return (
    <section class="home-totals" aria-label={text.totals}>
      <dl class="card">
        <div>
          <dt>{text.sites}</dt>
          <dd>
            <strong>{formatShort(props.sites.length) + (props.isPartial ? "+" : "")}</strong>
            <Show when={count("stopped")}>{(stopped) => <span class="is-bad">{text.stopped(stopped())}</span>}</Show>
          </dd>
        </div>
        <div>
          <dt>{text.visitors}</dt>
          <dd>
            <strong>{formatShort(visitors().current)}</strong>
            <Change figure={visitors()} isCount />
          </dd>
        </div>
        <For each={sales()}>
          {(total) => (
            <div>
              <dt>{sales().length > 1 ? text.salesIn(total.currency) : text.sales}</dt>
              <dd>
                <strong>{formatMoney(total.current, total.currency, true)}</strong>
                <Change figure={total} />
              </dd>
            </div>
          )}
        </For>
      </dl>
      <Show when={props.isPartial}>
        <p class="home-note">{text.partial(props.sites.length)}</p>
      </Show>
      <Show when={count("unavailable")}>{(missing) => <p class="home-note">{text.missing(missing())}</p>}</Show>
    </section>
  );
}
