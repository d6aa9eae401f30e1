// One site: the days and filters that all its reports share, and where the answers stand.

import { createEffect, createMemo, createSignal, on, onCleanup, Show } from "solid-js";
import type { Answer, Query, Site } from "../api/types";
import { defaultPeriod, type View } from "../model/address";
import { type Range, todayIn, wallClock } from "../model/dates";
import { clicked, ofVisits, toApi, toggle, unfold } from "../model/filters";
import { days, margin, short } from "../model/format";
import { asksOf, metricLabel, metrics, type Offer, type Part } from "../model/metrics";
import { panels } from "../model/panels";
import { compared, comparisonQuery, latestRange, type Period, resolve } from "../model/period";
import { amounts, numberOf } from "../model/values";
import { text } from "../text";
import { Alerts } from "./alerts";
import { DownloadEvents } from "./download";
import { Goals } from "./goals";
import { createOffer, targetOf } from "./offer";
import { Overview } from "./overview";
import { type Frame, filtersOf, Panel, type PanelProps } from "./panel";
import { PeriodPicker } from "./period_picker";
import { Places } from "./places";
import { createRealtime, RealtimeCount } from "./realtime";
import { createRecords } from "./records";
import { createReport, unlistedEvents } from "./report";
import { Scope } from "./scope";
import { useClient } from "./session";
import { Setup } from "./setup";
import { Share } from "./share";
import { SitePicker } from "./site_picker";

/** Reports over today follow the visitors, but not with every single one. */
const refreshMsMin = 5_000;
const latestDaysMax = 60;

export function Dashboard(props: { site: Site; sites: Site[]; view: View; onView: (change: Partial<View>) => void }) {
  const client = useClient();
  const domain = (): string => props.site.domain;
  const [clock, setClock] = createSignal(new Date());
  /** Moves reports over the present, and those over the chosen days as long as these can still change. */
  const [presentPulse, setPresentPulse] = createSignal(0);
  const [pulse, setPulse] = createSignal(0);
  const today = createMemo(() => todayIn(props.site.timezone, clock()));

  // Nobody has chosen a period and the usual one is empty: then the latest days that have visits.
  const [latest, setLatest] = createSignal<{ domain: string; range: Range } | null>(null);
  // A new day makes yesterday part of the usual period.
  createEffect(on(today, () => setLatest(null), { defer: true }));
  const fallback = (): Range | null => (latest()?.domain === domain() ? latest()!.range : null);
  const period = createMemo((): Period => {
    const range = fallback();
    if (props.view.period || !range) return props.view.period ?? defaultPeriod;
    // A site's first day is today, which the usual period leaves out.
    return range.from === today() ? { name: "day" } : { name: "custom", ...range };
  });
  const range = createMemo(() => resolve(period(), today()), null, { equals: sameRange });
  const before = createMemo(() => compared(period(), range(), props.view.comparison), null, { equals: sameRange });

  const goals = createRecords(domain, "goals");
  const segments = createRecords(domain, "segments");
  const notes = createRecords(domain, "annotations");
  const site = createOffer(domain, goals.list, presentPulse, () => dateRange(range()), pulse);
  const target = createMemo(() => targetOf(site(), props.view.goal));
  const offer = createMemo((): Offer => ({ hasSales: site().sales.length > 0, hasGoal: target().goals.length > 0 }));
  const frame = createMemo(
    (): Frame => ({
      site_id: domain(),
      date_range: dateRange(range()),
      filters: props.view.filters.map(toApi),
      visitFilters: ofVisits(unfold(props.view.filters, segments.list())),
      compare: comparisonQuery(period(), before(), props.view.comparison),
      ...target(),
    }),
  );

  const totalQuery = (of: Part): Query => {
    const { site_id, date_range, compare } = frame();
    const all = filtersOf(frame(), of);
    return {
      site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      metrics: asksOf(of, false),
      ...(compare && { include: { compare } }),
    };
  };
  const total = createReport(() => totalQuery("all"), pulse);
  const sold = createReport(() => (offer().hasSales ? totalQuery("sales") : null), pulse);
  const converted = createReport(() => (offer().hasGoal ? totalQuery("goal") : null), pulse);
  const visitors = (): number | null => numberOf(total.answer()?.results[0]?.metrics[0]);
  // Said only of what is asked for now, not of a range whose numbers still stand there while the next ones come.
  const isEmpty = createMemo((): boolean => {
    const asked = total.asked();
    const isCurrent =
      asked &&
      JSON.stringify([asked.site_id, asked.date_range, asked.filters ?? []]) ===
        JSON.stringify([domain(), frame().date_range, frame().filters]);
    return !!isCurrent && !visitors();
  });
  const isFiltered = (): boolean => props.view.filters.length > 0;

  const quiet = createReport(
    (): Query | null =>
      isEmpty()
        ? {
            site_id: domain(),
            date_range: "all",
            metrics: ["visitors"],
            dimensions: ["time:day"],
            order_by: [["time:day", "desc"]],
            pagination: { limit: latestDaysMax },
          }
        : null,
    pulse,
  );
  const lastRange = createMemo(() =>
    latestRange(
      quiet
        .answer()
        ?.results.map((row) => row.dimensions[0]?.slice(0, 10) ?? "")
        .filter(Boolean) ?? [],
    ),
  );
  const isNew = (): boolean => isEmpty() && quiet.answer() !== null && !lastRange();
  createEffect(() => {
    const found = lastRange();
    const usual = range();
    // With filters a period may be empty that has visits.
    const isElsewhere = found && usual && (found.from > usual.to || found.to < usual.from);
    if (isElsewhere && isEmpty() && !props.view.period) setLatest({ domain: domain(), range: found });
  });

  const soldToday = createReport(
    () => (offer().hasSales ? { site_id: domain(), date_range: [today(), today()], metrics: ["total_revenue"] } : null),
    presentPulse,
  );
  const salesToday = (): string | null => {
    const answer = soldToday.answer();
    const currency = site().currency;
    if (!answer || !currency) return null;
    const sold = amounts(answer.results[0]?.metrics[0]);
    return short(sold.length > 0 ? sold : { value: 0, currency });
  };

  // Numbers that can still move, move: at once, or as soon as the last time is long enough ago.
  let refreshed = Date.now();
  let waiting: ReturnType<typeof setTimeout> | undefined;
  const canMove = (): boolean => isNew() || (range()?.to ?? today()) >= today();
  const refresh = (): void => {
    setClock(new Date());
    if (waiting !== undefined) return;
    const waitMs = isNew() ? 0 : Math.max(0, refreshed + refreshMsMin - Date.now());
    waiting = setTimeout(() => {
      waiting = undefined;
      refreshed = Date.now();
      setPresentPulse((pulse) => pulse + 1);
      if (canMove()) setPulse((pulse) => pulse + 1);
    }, waitMs);
  };
  onCleanup(() => clearTimeout(waiting));
  const realtime = createRealtime(domain, refresh);
  const ticking = setInterval(() => setClock(new Date()), 60_000);
  onCleanup(() => clearInterval(ticking));

  const addGoal = async (goal: object): Promise<void> => {
    await goals.save(goal);
    setPulse((pulse) => pulse + 1);
  };

  // What each card reads of it, and nothing more, is what moves the card.
  const card: PanelProps = {
    get frame() {
      return frame();
    },
    get offer() {
      return offer();
    },
    get visitors() {
      return visitors();
    },
    get filters() {
      return props.view.filters;
    },
    pulse,
    onPick: (dimension: string, value: string) => props.onView({ filters: toggle(props.view.filters, clicked(dimension, value)) }),
  };

  return (
    <>
      <header class="top">
        <div class="top-site">
          <SitePicker sites={props.sites} domain={domain()} onSelect={(domain) => props.onView({ domain, filters: [], goal: null })} />
          <RealtimeCount state={realtime} />
          <Show when={salesToday()}>
            {(sales) => (
              <button
                type="button"
                class="sales-today"
                title={text.realtime.showToday}
                data-testid="sales-today"
                onClick={() => props.onView({ period: { name: "day" }, interval: null, metric: "sales" })}
              >
                <strong>{sales()}</strong> {text.realtime.salesToday}
              </button>
            )}
          </Show>
          <Show when={client.canEdit}>
            <Share domain={domain()} />
          </Show>
          <Show when={client.canEdit && client.has("forecast")}>
            <Alerts frame={frame()} offer={offer()} timezone={props.site.timezone} />
          </Show>
        </div>
        <PeriodPicker
          period={period()}
          range={range()}
          today={today()}
          comparison={props.view.comparison}
          onPeriod={(period) => props.onView({ period, interval: null })}
          onComparison={(comparison) => props.onView({ comparison })}
        />
      </header>

      <main>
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
        <Show when={total.error() ?? sold.error() ?? converted.error()}>
          {(message) => (
            <div class="notice warning" role="alert" data-testid="failure">
              <p>{message()}</p>
              <button type="button" onClick={() => setPulse((pulse) => pulse + 1)}>
                {text.app.tryAgain}
              </button>
            </div>
          )}
        </Show>

        <Show when={!isNew() || !client.canEdit} fallback={<Setup domain={domain()} />}>
          <Scope
            view={props.view}
            frame={frame()}
            range={range()}
            before={before()}
            today={today()}
            offer={site()}
            segments={segments}
            onView={props.onView}
          />
          <Overview
            view={props.view}
            frame={frame()}
            range={range()}
            before={before()}
            totals={{ all: total.answer(), sales: sold.answer(), goal: converted.answer() }}
            firstDay={total.asked()?.date_range === "all" ? (total.answer()?.meta.date_range?.[0].slice(0, 10) ?? null) : null}
            offer={offer()}
            notes={notes}
            currency={site().currency}
            timezone={props.site.timezone}
            clock={clock()}
            today={today()}
            pulse={pulse}
            isSlow={total.isSlow() || sold.isSlow() || converted.isSlow()}
            onPick={card.onPick}
            onView={props.onView}
          >
            <Show when={isEmpty()}>
              <div class="empty" data-testid="empty">
                <p>{isFiltered() ? text.report.emptyFiltered : text.report.empty}</p>
                <Show when={props.view.period && !isFiltered() && lastRange()}>
                  {(found) => (
                    <button type="button" onClick={() => props.onView({ period: { name: "custom", ...found() }, interval: null })}>
                      {text.report.showRecent(days(found()))}
                    </button>
                  )}
                </Show>
              </div>
            </Show>
          </Overview>
          <div class="panels">
            <div class="stack">
              <Panel {...card} name="sources" tabs={panels.sources} menu={text.panels.moreSources} />
              <Places {...card} />
            </div>
            <div class="stack">
              <Panel {...card} name="pages" tabs={panels.pages} />
              <Panel {...card} name="devices" tabs={panels.devices} />
              <Goals {...card} site={site()} onGoal={addGoal} />
            </div>
          </div>
        </Show>
      </main>

      <div class="footnotes">
        <AsOf site={props.site} answer={total.answer()} isSelling={target().isSelling} unlisted={unlistedEvents(frame().date_range)} />
        <Show when={client.account.scope !== "link" && !isNew()}>
          <DownloadEvents of={frame()} />
        </Show>
      </div>
    </>
  );
}

/** How things stand with the numbers: their time, their error, and what is still on its way. */
function AsOf(props: { site: Site; answer: Answer | null; isSelling: boolean; unlisted: number }) {
  // A node that knows the latest events tells how things stand now; the stamp is that of the last event, however long ago.
  const asOf = createMemo((): string | null => {
    const meta = props.answer?.meta;
    if (!meta?.as_of) return null;
    const date = meta.is_fresh === false ? new Date(meta.as_of) : new Date();
    return Number.isNaN(date.getTime()) ? null : wallClock(props.site.timezone, date).slice(11);
  });
  const estimates = (): string =>
    (props.answer?.meta.approximate ?? [])
      .map((estimate) => {
        const metric = metrics.find(({ asks }) => asks === estimate.metric);
        return `${metric ? metricLabel(metric, props.isSelling) : estimate.metric} ${margin(estimate.relative_standard_error)}`;
      })
      .join(", ");
  const late = (): number => props.answer?.meta.pending_late ?? 0;
  return (
    <p class="muted" data-testid="as-of">
      <Show when={asOf()}>{(time) => text.report.asOf(time(), props.site.timezone)}</Show>
      <Show when={props.answer?.meta.is_fresh === false}>
        <span data-testid="behind">{" · " + text.report.behind}</span>
      </Show>
      <Show when={estimates()}>{(found) => <span data-testid="estimates">{" · " + text.report.estimates(found())}</span>}</Show>
      <Show when={props.unlisted > 0}>
        <span data-testid="unlisted">{" · " + text.report.unlisted(props.unlisted)}</span>
      </Show>
      <Show when={late() > 0}>
        <span data-testid="pending-late">{" · " + text.report.late(late())}</span>
      </Show>
    </p>
  );
}

const dateRange = (range: Range | null): Query["date_range"] => (range ? [range.from, range.to] : "all");
const sameRange = (a: Range | null, b: Range | null): boolean => a?.from === b?.from && a?.to === b?.to;
