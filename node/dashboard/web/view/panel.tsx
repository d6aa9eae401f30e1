// A panel with the top values of a dimension. Its table joins two responses: one for all visitors, and one for visitors who reached the
// goal. The primary query contains the sort column; the secondary query fetches the same dimension values.

import { type Accessor, createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on } from "solid-js";
import type { Query } from "../api/types";
import { rowsMax } from "../model/csv";
import { dimensionLabel, noProperty, propertyKey, remainder } from "../model/dimensions";
import type { ApiFilter, Filter } from "../model/filters";
import { formatShort } from "../model/format";
import type { MetricScope, SiteFeatures } from "../model/metrics";
import {
  type Column,
  type ColumnName,
  columnsOf,
  countsMatchingEvents,
  listRows,
  type PanelName,
  type Tab,
  type Table,
} from "../model/panels";
import { text } from "../text";
import { Show } from "./conditional";
import { Download } from "./download";
import { List } from "./list";
import { Progress } from "./progress";
import { createReport, isEstimate, type Report } from "./report";
import { Tabs } from "./tabs";

const initialRows = 9;
const rowsPerPage = 50;
/** The value of the menu's last option. No dimension has this name. */
const other = "other";

/** The query parameters that all reports on the page share. */
export interface QueryContext {
  site_id: string;
  date_range: Query["date_range"];
  filters: ApiFilter[];
  /** The filters for goal and revenue queries. See `toVisitFilters`. */
  visitFilters: ApiFilter[];
  compare: NonNullable<Query["include"]>["compare"];
  /** The goals used for buyers and conversion rates. */
  goals: string[];
  /** Whether these goals have revenue. */
  hasRevenue: boolean;
}

/** The dashboard state that every panel receives. */
export interface PanelProps {
  context: QueryContext;
  features: SiteFeatures;
  /** The total visitors in the range, used to compute each row's share. */
  visitors: number | null;
  filters: Filter[];
  refreshTick: Accessor<number>;
  onPick: (dimension: string, value: string) => void;
}

/**
 * Returns the filters for a metric scope. They apply to single events if `isEventLevel` is set. Otherwise they apply to whole visits,
 * because a visitor usually reaches the goal on a different page.
 */
export function filtersOf({ filters, visitFilters, goals }: QueryContext, scope: MetricScope, isEventLevel = scope === "all"): ApiFilter[] {
  const reached: ApiFilter = ["is", "event:goal", goals];
  if (isEventLevel) return scope === "goal" ? [...filters, ["has_done", reached]] : filters;
  return scope === "goal" ? [...visitFilters, reached] : visitFilters;
}

export function Panel(
  props: PanelProps & {
    name: PanelName;
    tabs: Tab[];
    /** The label of the drop-down menu of tabs. */
    menu?: string;
    /** Renders content before the list. */
    renderVisual?: (dimension: string, column: Column) => JSX.Element;
    /** Renders content in place of an empty list. */
    whenEmpty?: (dimension: string) => JSX.Element;
    /** Called when the user selects the menu option to enter another property. */
    onOther?: () => void;
    /** A dimension to switch to whenever this value changes. */
    forcedDimension?: string | null;
    /** Displayed at the end of the header. */
    children?: JSX.Element;
  },
) {
  const id = createUniqueId();
  const [chosen, setDimension] = createSignal(props.tabs[0]!.dimension);
  const [limit, setLimit] = createSignal(initialRows);
  const [sorted, setSorted] = createSignal<ColumnName>("visitors");
  const tab = createMemo((): Tab => props.tabs.find((tab) => tab.dimension === chosen()) ?? props.tabs[0]!);
  const dimension = (): string => tab().dimension;
  const hasTabs = (): boolean => props.tabs.length > 1 || !!props.onOther;
  const plain = (): Tab[] => props.tabs.filter((tab) => !tab.isInMenu);
  const inMenu = (): Tab[] => props.tabs.filter((tab) => tab.isInMenu);

  createEffect(() => {
    if (props.forcedDimension) setDimension(props.forcedDimension);
  });
  // An expanded list collapses when the site or dimension changes.
  const subject = createMemo(() => JSON.stringify([props.context.site_id, dimension()]));
  createEffect(on(subject, () => setLimit(initialRows), { defer: true }));

  const columns = createMemo(() => columnsOf(tab(), props.features));
  const sortColumn = createMemo((): Column => columns().find((column) => column.name === sorted()) ?? columns()[0]!);
  // The order matters: each query is evaluated immediately, and the goal query initially depends on the first report.
  const allReport = createReport(() => queryFor("all"), props.refreshTick);
  const goalReport = createReport(() => queryFor("goal"), props.refreshTick);

  function reportOf(scope: Column["scope"]): Report {
    return scope === "all" ? allReport : goalReport;
  }

  function primary(): Report {
    return reportOf(sortColumn().scope);
  }

  function queryFor(scope: Column["scope"]): Query | null {
    if (scope === sortColumn().scope) return rowsQuery(scope, limit());
    const values = primaryValues();
    return values.length > 0 ? rowsQuery(scope, values.length, ["is", dimension(), values]) : null;
  }

  /** Returns the query for the top rows of a scope, or `null` if the scope has no columns. */
  function rowsQuery(scope: Column["scope"], limit: number, ...only: ApiFilter[]): Query | null {
    const { site_id, date_range, compare } = props.context;
    const requested = columns().filter((column) => column.scope === scope);
    if (requested.length === 0) return null;
    const all = [
      ...filtersOf(props.context, scope, countsMatchingEvents(dimension(), props.features)),
      ...only,
      // Exclude the events that lack this property.
      ...(propertyKey(dimension()) === null ? [] : [["is_not", dimension(), [noProperty]] satisfies ApiFilter]),
    ];
    const isPrimary = scope === sortColumn().scope;
    return {
      site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      dimensions: [dimension()],
      metrics: requested.map((column) => column.apiName),
      ...(isPrimary && { order_by: [[sortColumn().apiName, "desc"]] }),
      include: { ...(isPrimary && { total_rows: true }), ...(compare && scope === "all" && { compare }) },
      pagination: { limit },
    };
  }

  /** Returns the dimension values of the primary response, once it matches the current tab and sort order. */
  function primaryValues(): string[] {
    const requested = primary().request();
    if (requested?.dimensions?.[0] !== dimension() || requested.order_by?.[0]?.[0] !== sortColumn().apiName) return [];
    const values =
      primary()
        .response()
        ?.results.map((row) => row.dimensions[0] ?? "") ?? [];
    return values.filter((value) => value !== remainder);
  }

  // Each response is interpreted using its own query, which belongs to the previous tab while the next one loads.
  const shown = createMemo(() => {
    const requested = primary().request()?.dimensions?.[0];
    const shownTab = props.tabs.find((tab) => tab.dimension === requested) ?? tab();
    const all = columnsOf(shownTab, props.features);
    const table = (scope: Column["scope"]): Table | null => {
      const query = reportOf(scope).request();
      if (!query || query.dimensions?.[0] !== shownTab.dimension) return null;
      const own = all.filter((column) => column.scope === scope);
      return {
        columns: query.metrics.flatMap((metric) => own.find((column) => column.apiName === metric) ?? []),
        rows: reportOf(scope).response()?.results ?? [],
      };
    };
    const primaryTable = table(sortColumn().scope);
    const secondaryTable = table(sortColumn().scope === "all" ? "goal" : "all");
    return { tab: shownTab, columns: all, rows: primaryTable ? listRows(shownTab.dimension, primaryTable, secondaryTable) : [] };
  });
  const hidden = (): number => Math.max(0, (primary().response()?.meta.total_rows ?? 0) - shown().rows.length);
  const isSlow = (): boolean => allReport.isSlow() || goalReport.isSlow();
  const error = (): string | null => primary().error() ?? allReport.error() ?? goalReport.error();

  return (
    <section
      class="card panel"
      classList={{ "is-loading": primary().isLoading() }}
      aria-label={text.panels[props.name]}
      data-testid={"panel-" + props.name}
    >
      <Progress isSlow={isSlow()} />
      <header class="panel-head">
        <Show when={hasTabs()} fallback={<h2 class="panel-title">{text.panels[props.name]}</h2>}>
          <Tabs
            class="tabs"
            label={text.panels[props.name]}
            controls={id}
            selected={dimension()}
            onSelect={setDimension}
            items={plain().map((tab) => ({ id: tab.dimension, label: tabLabel(tab.dimension) }))}
          />
        </Show>
        <Show when={inMenu().length > 0 || props.onOther}>
          <select
            class="tab-select"
            classList={{ "is-selected": !!tab().isInMenu }}
            aria-label={props.menu}
            onChange={(event) => {
              const { value } = event.currentTarget;
              if (value !== other) return void setDimension(value);
              event.currentTarget.value = tab().isInMenu ? dimension() : "";
              props.onOther?.();
            }}
          >
            <option value="" selected={!tab().isInMenu} disabled hidden>
              {props.menu}
            </option>
            <For each={inMenu()}>
              {(tab) => (
                <option value={tab.dimension} selected={tab.dimension === dimension()}>
                  {dimensionLabel(tab.dimension)}
                </option>
              )}
            </For>
            <Show when={props.onOther}>
              <option value={other}>{text.filter.otherProperty}</option>
            </Show>
          </select>
        </Show>
        <div class="tools">
          {props.children}
          <Download
            label={dimensionLabel(dimension())}
            queries={() => ({ all: rowsQuery("all", rowsMax), goal: rowsQuery("goal", rowsMax) })}
          />
        </div>
      </header>
      <div id={id} role={hasTabs() ? "tabpanel" : undefined} class="panel-body" classList={{ "is-open": limit() > initialRows }}>
        <Show
          when={!error()}
          fallback={
            <p class="note warning" role="alert">
              {error()}
            </p>
          }
        >
          {props.renderVisual?.(dimension(), sortColumn())}
          <Show when={primary().response()} fallback={<Skeleton />}>
            <Show
              when={shown().rows.length > 0}
              fallback={props.whenEmpty?.(dimension()) ?? <p class="note muted">{text.panels.nothing}</p>}
            >
              <List
                dimension={shown().tab.dimension}
                columns={shown().columns}
                rows={shown().rows}
                sorted={sortColumn()}
                onSort={setSorted}
                isCompared={shown().rows.some((row) => row.change !== null)}
                hasRevenue={props.context.hasRevenue}
                isEstimate={(column) => isEstimate(reportOf(column.scope).response(), column.apiName)}
                visitors={props.visitors}
                filters={props.filters}
                onPick={props.onPick}
              />
            </Show>
          </Show>
        </Show>
      </div>
      <Show when={hidden() > 0 || limit() > initialRows}>
        <footer class="panel-foot">
          <Show when={hidden() > 0}>
            <button type="button" class="quiet" onClick={() => setLimit((limit() === initialRows ? 0 : limit()) + rowsPerPage)}>
              {text.panels.more(formatShort(hidden()))}
            </button>
          </Show>
          <Show when={limit() > initialRows}>
            <button type="button" class="quiet" onClick={() => setLimit(initialRows)}>
              {text.panels.fewer}
            </button>
          </Show>
        </footer>
      </Show>
    </section>
  );
}

const tabLabel = (dimension: string): string =>
  (text.panels.tabs as Partial<Record<string, string>>)[dimension] ?? dimensionLabel(dimension);

function Skeleton() {
  return (
    <div class="skeleton-rows" aria-hidden="true">
      <For each={[92, 71, 60, 44, 31]}>
        {(width) => (
          <svg viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
            <rect width={width} height="1" />
          </svg>
        )}
      </For>
    </div>
  );
}
