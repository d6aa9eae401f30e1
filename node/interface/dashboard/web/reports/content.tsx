// The content page: page titles, search terms, missing pages and Core Web Vitals.

import { createEffect, createMemo, For } from "solid-js";
import { Failure, Loading } from "../kit/load";
import { findCustomEvent, hasCustomEvent } from "../model/custom_events";
import { type ApiFilter, toContentFilters } from "../model/filters";
import { formatValue } from "../model/format";
import { type Column, columns, knownValuesTab, type Tab } from "../model/panels";
import { numberOf } from "../model/values";
import { ratingOf, ratings, thresholds, type Vital } from "../model/vitals";
import { Show } from "../view/conditional";
import type { ReportProps } from "../view/dashboard_state";
import { Panel } from "../view/panel";
import { RatingMark } from "../view/rating";
import { createReport } from "../view/report";
import { useClient } from "../view/session";
import { Explain } from "../visits/explain";
import { LoadTimes } from "./load_times";
import { Missing, UnlessExpired } from "./parts";
import { reportsText } from "./text";

const text = reportsText.content;

const vitals = ["lcp", "inp", "cls"] as const;
const vitalColumns = vitals.map((name): Column => ({ ...columns[name], label: text.vitals[name] }));
const speedTabs = ["event:page", "visit:device"].map((dimension): Tab => ({ dimension, columns: [columns.pageviews, ...vitalColumns] }));
const titleTab: Tab = { ...knownValuesTab("event:title"), columns: [columns.visitors, columns.pageviews] };
const searchTab: Tab = { ...knownValuesTab("event:search_term"), columns: [columns.visitors, { ...columns.events, label: text.searches }] };
const missingTab: Tab = {
  dimension: "event:page",
  filters: [["is", "event:name", ["404"]]],
  columns: [columns.visitors, { ...columns.events, label: text.hits }],
};

export default function Content(props: ReportProps) {
  const { context, filters, refresh, panelProps, profile } = props.state;
  const { guestScope } = useClient();
  const contextFor = (dimension: string) =>
    guestScope ? context() : { ...context(), visitFilters: toContentFilters(filters(), dimension) };
  const speed = createReport(() => {
    const { site_id, date_range, visitFilters, compare } = contextFor("event:page");
    // With the comparison, this query fails for expired days whenever the lists do.
    return {
      site_id,
      date_range,
      filters: visitFilters,
      metrics: vitalColumns.map(({ apiName }) => apiName),
      ...(compare && { include: { compare } }),
    };
  }, refresh.refreshTick);
  const values = createMemo(() => speed.response()?.results[0]?.metrics.map((value) => numberOf(value)) ?? []);
  const hasSpeed = (): boolean => values().some((value) => value !== null);
  createEffect(() => hasCustomEvent(profile().events) && props.state.loadPropertyKeys());
  // These events need filters and rare values that a guest does not get.
  const customEvent = (kind: "search" | "lcp") => (guestScope ? null : findCustomEvent(kind, profile()));
  const customSearch = () => customEvent("search");
  const searches = createReport(() => {
    const { site_id, date_range } = context();
    return customSearch() && { site_id, date_range, filters: searchTab.filters ?? [], metrics: ["events"] };
  }, refresh.refreshTick);
  // A site's own search event is used only if the period has no search terms.
  const shownSearchTab = (): Tab => {
    const custom = searches.response()?.results[0]?.metrics[0] === 0 && customSearch();
    return custom ? { ...searchTab, dimension: custom.dimension, filters: [custom.filter] } : searchTab;
  };
  const list = (name: "titles" | "search" | "missing", tab: () => Tab) => (
    <Panel
      {...panelProps}
      context={contextFor(tab().dimension)}
      name={name}
      label={text.names[name]}
      tabs={[tab()]}
      isWide={name === "titles"}
      whenEmpty={() => <Missing domain={props.site.domain} text={text.empty[name]} />}
    />
  );
  return (
    <UnlessExpired {...props} error={speed.error()}>
      <div class="panels is-content">
        {list("titles", () => titleTab)}
        {list("search", shownSearchTab)}
        {list("missing", () => missingTab)}
      </div>
      <Show when={!guestScope || speed.error() || hasSpeed()}>
        <header class="report-heading">
          <h2>{text.names.speed}</h2>
          <p class="muted">{text.speedHint}</p>
        </header>
        <Show when={!speed.error()} fallback={<Failure message={speed.error() ?? ""} onRetry={refresh.now} />}>
          <Show
            when={hasSpeed()}
            fallback={
              <LoadTimes
                {...panelProps}
                context={contextFor("event:page")}
                source={speed.response() && customEvent("lcp")}
                fallback={
                  <div class="card">{speed.response() ? <Missing domain={props.site.domain} text={text.empty.speed} /> : <Loading />}</div>
                }
              />
            }
          >
            <dl class="card vitals">
              <For each={vitals}>
                {(name, at) => <VitalTile name={name} filters={contextFor("event:page").visitFilters} value={values()[at()] ?? null} />}
              </For>
            </dl>
            <div class="panels is-speed">
              <Panel
                {...panelProps}
                context={contextFor("event:page")}
                name="speed"
                label={text.names.speed}
                tabs={speedTabs}
                isWide
                hint={<For each={ratings}>{(rating) => <RatingMark rating={rating} isLabelled />}</For>}
              />
            </div>
          </Show>
        </Show>
      </Show>
    </UnlessExpired>
  );
}

function VitalTile(props: { name: Vital; filters: ApiFilter[]; value: number | null }) {
  const format = (value: number | null): string => formatValue(value, columns[props.name].kind);
  return (
    <div class="tile" data-testid={"vital-" + props.name}>
      <dt class="tile-label">{text.vitals[props.name]}</dt>
      <dd class="tile-value">
        <Explain title={text.vitals[props.name]} baseFilters={props.filters} metric={columns[props.name].apiName}>
          {format(props.value)}
        </Explain>
      </dd>
      <Show when={ratingOf(props.name, props.value)}>
        {(rating) => (
          <dd>
            <RatingMark rating={rating()} isLabelled />
          </dd>
        )}
      </Show>
      <dd class="tile-label">{text.target(format(thresholds[props.name][0]))}</dd>
    </div>
  );
}
