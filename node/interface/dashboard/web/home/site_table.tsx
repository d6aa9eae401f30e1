// The sortable table of sites.

import { createMemo, createSignal, For } from "solid-js";
import type { SiteOverview, TrackingState } from "../api/generated";
import { Tag, type Tone } from "../kit/layout";
import { formatChange, formatMoney, formatShort } from "../model/format";
import { paths } from "../model/routes";
import { change, type Figure, type Order, type SortKey, salesOf, sortSites, sparkline, visitorsOf } from "../model/site_overview";
import { loadPreference, savePreference } from "../storage";
import { Show } from "../view/conditional";
import { homeText as text } from "./text";

const sortKeys: SortKey[] = ["domain", "visitors", "visitorsChange", "sales", "salesChange"];
const tones: Partial<Record<TrackingState, Tone>> = { stopped: "danger", suspended: "danger", unavailable: "warning" };

/** Below this count, a change is mostly chance and gets no colour. */
const colouredCountMin = 20;

export function SiteTable(props: { sites: SiteOverview[] }) {
  const [storedKey, storedDirection] = (loadPreference("home.order") ?? "").split(" ");
  const [order, setOrder] = createSignal<Order>({
    key: sortKeys.find((key) => key === storedKey) ?? "visitors",
    isDescending: storedDirection !== "ascending",
  });
  const hasSales = createMemo(() => salesOf(props.sites).length > 0);
  const direction = () => (order().isDescending ? "descending" : "ascending");
  const sortBy = (key: SortKey): void => {
    setOrder({ key, isDescending: key === order().key ? !order().isDescending : key !== "domain" });
    savePreference("home.order", `${key} ${direction()}`);
  };
  const Heading = (heading: { key: SortKey; label: string; name?: string }) => (
    <th scope="col" class={heading.key} aria-sort={order().key === heading.key ? direction() : undefined}>
      <button type="button" aria-label={heading.name} onClick={() => sortBy(heading.key)}>
        <span>{heading.label}</span>
      </button>
    </th>
  );
  return (
    <div class="card home-sites" classList={{ "has-sales": hasSales() }}>
      <table aria-label={text.sites}>
        <thead>
          <tr>
            <Heading key="domain" label={text.site} />
            <th scope="col" class="trend">
              {text.trend}
            </th>
            <Heading key="visitors" label={text.visitors} />
            <Heading key="visitorsChange" label={text.change} name={text.changeOf.visitors} />
            <Show when={hasSales()}>
              <Heading key="sales" label={text.sales} />
              <Heading key="salesChange" label={text.change} name={text.changeOf.sales} />
            </Show>
          </tr>
        </thead>
        <tbody>
          <For each={sortSites(props.sites, order())}>{(site) => <SiteRow site={site} hasSales={hasSales()} />}</For>
        </tbody>
      </table>
    </div>
  );
}

function SiteRow(props: { site: SiteOverview; hasSales: boolean }) {
  const { site } = props;
  const sales = salesOf([site]);
  const hasFigures = site.tracking !== "unavailable" && site.tracking !== "waiting";
  const points = sparkline(site.series);
  return (
    <tr>
      <th scope="row" class="domain">
        <a href={paths.site(site.domain)}>{site.domain}</a>{" "}
        {site.tracking !== "active" && <Tag tone={tones[site.tracking] ?? "info"}>{text.tracking[site.tracking]}</Tag>}
      </th>
      <td class="trend">
        {hasFigures && site.series.length > 1 && (
          <svg viewBox="0 0 100 24" preserveAspectRatio="none" role="img" aria-label={text.daily(site.series.join(", "))}>
            <polygon points={`0,24 ${points} 100,24`} />
            <polyline points={points} />
          </svg>
        )}
      </td>
      <td class="visitors">{hasFigures ? formatShort(site.current.visitors) : ""}</td>
      <td class="visitorsChange">
        <Change figure={visitorsOf([site])} isCount />
      </td>
      <Show when={props.hasSales}>
        <td class="sales">
          <For each={sales}>{({ current, currency }) => <div>{formatMoney(current, currency, true, true)}</div>}</For>
        </td>
        <td class="salesChange">
          <For each={sales}>
            {(figure) => (
              <div>
                <Change figure={figure} />
              </div>
            )}
          </For>
        </td>
      </Show>
    </tr>
  );
}

export function Change(props: { figure: Figure; isCount?: boolean }) {
  const percent = (): number | null => change(props.figure);
  const tone = (): string => {
    const isSmall = props.isCount && Math.max(props.figure.current, props.figure.previous) < colouredCountMin;
    const rounded = Math.round(percent() ?? 0);
    return isSmall || rounded === 0 ? "is-even" : rounded > 0 ? "is-good" : "is-bad";
  };
  return <span class={tone()}>{percent() === null ? "" : formatChange(percent() ?? 0)}</span>;
}
