// The frame of a site's report pages: the toolbar with the period and filters, the notices and the footnotes.

import { type Component, createMemo, mergeProps, onCleanup } from "solid-js";
import { lazyPage } from "../app/lazy";
import { offeredDimensions, propertyDimension } from "../model/dimensions";
import { days } from "../model/format";
import { allowedFilters, canFilterBy } from "../model/guest_queries";
import { shows } from "../model/guest_scope";
import { plainName } from "../model/names";
import { isAnalysisPage, paths, type ReportPage } from "../model/routes";
import { text } from "../text";
import { ExplainProvider } from "../visits/explain";
import { Actions } from "./actions";
import { AsOf } from "./as_of";
import { Show } from "./conditional";
import { createDashboardState, type DashboardProps, type ReportProps } from "./dashboard_state";
import { DownloadEvents } from "./download";
import { OverviewPage } from "./overview_page";
import { PeriodPicker } from "./period_picker";
import { createRealtime, RealtimeCount, SalesToday } from "./realtime";
import { accuracyIn, createSlow } from "./report";
import { Scope } from "./scope";
import { useClient } from "./session";

const Setup = lazyPage(() => import("../site/setup"));
const AnalysisTabs = lazyPage(() => import("../analyses/tabs"));

/** The time between refreshes if no stream of current visitors triggers them. */
const pollMs = 60_000;

const pages: Record<ReportPage, Component<ReportProps>> = {
  dashboard: OverviewPage,
  sales: lazyPage(() => import("../reports/sales")),
  audience: lazyPage(() => import("../reports/audience")),
  content: lazyPage(() => import("../reports/content")),
  funnels: lazyPage(() => import("../analyses/funnels/page")),
  journeys: lazyPage(() => import("../analyses/journeys/page")),
  retention: lazyPage(() => import("../analyses/retention/page")),
  attribution: lazyPage(() => import("../analyses/attribution/page")),
  compare: lazyPage(() => import("../analyses/compare/page")),
  experiments: lazyPage(() => import("../analyses/experiments/page")),
  visits: lazyPage(() => import("../visits/page")),
};

export function Dashboard(requested: DashboardProps) {
  const client = useClient();
  const { guestScope } = client;
  const view = createMemo(() => ({ ...requested.view, filters: allowedFilters(guestScope, requested.page, requested.view.filters) }));
  const props = mergeProps(requested, {
    get view() {
      return view();
    },
  });
  const canFilter = (dimension: string): boolean => canFilterBy(guestScope, props.page, dimension);
  const state = createDashboardState(props);
  const { refresh, today, period, fallback, range, segments, notes, profile, features, context, total, currencies, addGoal } = state;
  const { liveTick } = refresh;
  const domain = createMemo(() => props.site.domain);
  const realtime = shows(guestScope, "realtime") ? createRealtime(domain, refresh.request) : null;
  if (!realtime) {
    const timer = setInterval(() => document.hidden || refresh.request(), pollMs);
    onCleanup(() => clearInterval(timer));
  }
  const isSlow = createSlow(() => !state.isReady());
  return (
    <Show when={!profile().isEmpty || !client.rights.canRead || props.page !== "dashboard"} fallback={<Setup site={props.site} />}>
      <main classList={{ "is-limited": !!guestScope }}>
        <div class="top">
          <div class="top-now">
            {realtime && <RealtimeCount state={realtime} domain={domain()} refreshTick={liveTick} />}
            <Show when={profile().currency}>
              {(currency) => (
                <SalesToday
                  domain={domain()}
                  today={today()}
                  currency={props.site.currency || currency()}
                  refreshTick={liveTick}
                  onClick={() => props.onView({ period: { name: "day" }, interval: null, metric: "sales" })}
                />
              )}
            </Show>
          </div>
          <PeriodPicker period={period()} range={range()} today={today()} onPeriod={(period) => props.onView({ period, interval: null })} />
          <Show when={[...offeredDimensions, ...profile().propertyKeys.map(propertyDimension)].some(canFilter)}>
            <Scope
              canFilter={canFilter}
              view={props.view}
              context={context()}
              profile={profile()}
              segments={segments}
              onEdit={state.loadPropertyKeys}
              onView={props.onView}
            />
          </Show>
          <Actions
            site={props.site}
            context={context()}
            features={features()}
            profile={profile()}
            notes={notes}
            day={range()?.to ?? today()}
            onGoal={addGoal}
          />
        </div>
        <Show when={guestScope}>
          <p class="guest-note muted">
            <Show when={segments.list().find(({ id }) => id === guestScope?.segment)}>
              {(segment) => <strong>{text.guests.segment(plainName(segment().name))} </strong>}
            </Show>
            {text.guests.smallGroups}
          </p>
        </Show>
        <Show when={client.canEdit && props.site.has_unlimited_guests && props.page === "dashboard"}>
          <p class="notice">
            {text.guests.unlimited} <a href={paths.settings(domain(), "sharing")}>{text.guests.review}</a>
          </p>
        </Show>
        <Show when={props.site.paused}>
          <p class="notice">{text.report.paused}</p>
        </Show>
        <Show when={!props.view.period && period().name === "custom" && fallback()}>
          {(shown) => (
            <p class="notice" data-testid="fallback-notice">
              {text.report.fallback(days(shown()))}
            </p>
          )}
        </Show>
        <Show when={state.error()}>
          {(message) => (
            <div class="notice warning" role="alert" data-testid="failure">
              <p>{message()}</p>
              <button type="button" onClick={refresh.now}>
                {text.app.tryAgain}
              </button>
            </div>
          )}
        </Show>

        <Show when={isAnalysisPage(props.page)}>
          <AnalysisTabs {...props} />
        </Show>
        {/* The layout depends on whether the site has sales, so it waits until that is known, unless that would delay the totals. */}
        <Show
          when={(state.isReady() || isSlow()) && pages[props.page]}
          keyed
          fallback={<div class="card overview is-loading is-placeholder" />}
        >
          {(Page) => (
            <ExplainProvider site={props.site} context={context()}>
              <Page {...props} state={state} />
            </ExplainProvider>
          )}
        </Show>

        <div class="footnotes">
          <AsOf
            timezone={props.site.timezone}
            response={total.response()}
            hasRevenue={context().hasRevenue}
            hasCurrencies={currencies().length > 1}
            accuracy={accuracyIn(context().date_range)}
          />
          <Show when={client.rights.canRead}>
            <DownloadEvents query={context()} />
          </Show>
        </div>
      </main>
    </Show>
  );
}
