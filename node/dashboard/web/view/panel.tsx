// A card with the first values of a dimension. Two answers make its table, one of all visitors and one of those who reach
// the goal: the one by which it is ordered leads, the other one is asked about the same values.

import { type Accessor, createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on, Show } from "solid-js";
import type { Query } from "../api/types";
import { rowsMax } from "../model/csv";
import { dimensionLabel, noProperty, propertyKey, remainder } from "../model/dimensions";
import type { ApiFilter, Filter } from "../model/filters";
import { short } from "../model/format";
import type { Offer, Part } from "../model/metrics";
import { type Column, type ColumnName, columnsOf, isOfViews, listRows, type PanelName, type Tab, type Table } from "../model/panels";
import { text } from "../text";
import { Download } from "./download";
import { List } from "./list";
import { Progress } from "./progress";
import { createReport, isEstimate, type Report } from "./report";
import { Tabs } from "./tabs";

const rowsAtFirst = 9;
const rowsMore = 50;
/** No dimension has that name. */
const other = "other";

/** What all reports of the page have in common. */
export interface Frame {
  site_id: string;
  date_range: Query["date_range"];
  filters: ApiFilter[];
  /** The same for what is reached and bought: see `ofVisits`. */
  visitFilters: ApiFilter[];
  compare: NonNullable<Query["include"]>["compare"];
  /** The goals that buyers and rates are told of. */
  goals: string[];
  /** These goals come with money: who reaches them buys. */
  isSelling: boolean;
}

/** What a card needs to know of the page around it. */
export interface PanelProps {
  frame: Frame;
  offer: Offer;
  /** Of the whole range, to tell parts of. */
  visitors: number | null;
  filters: Filter[];
  pulse: Accessor<number>;
  onPick: (dimension: string, value: string) => void;
}

/**
 * The filters of one part of the numbers: of the very events that pass, or of what is reached and bought in their visits. Who
 * looks at a page reaches the goal on another one.
 */
export function filtersOf({ filters, visitFilters, goals }: Frame, part: Part, isOfEvents = part === "all"): ApiFilter[] {
  const reached: ApiFilter = ["is", "event:goal", goals];
  if (isOfEvents) return part === "goal" ? [...filters, ["has_done", reached]] : filters;
  return part === "goal" ? [...visitFilters, reached] : visitFilters;
}

export function Panel(
  props: PanelProps & {
    name: PanelName;
    tabs: Tab[];
    /** Names the tabs that share a menu. */
    menu?: string;
    /** Stands before the list of a dimension. */
    picture?: (dimension: string, column: Column) => JSX.Element;
    /** Stands in place of an empty list. */
    whenEmpty?: (dimension: string) => JSX.Element;
    /** The menu's last entry names one that is not in it. */
    onOther?: () => void;
    /** Is shown from the moment it is named. */
    wanted?: string | null;
    /** Stands at the end of the head. */
    children?: JSX.Element;
  },
) {
  const id = createUniqueId();
  const [chosen, setDimension] = createSignal(props.tabs[0]!.dimension);
  const [limit, setLimit] = createSignal(rowsAtFirst);
  const [sorted, setSorted] = createSignal<ColumnName>("visitors");
  const tab = createMemo((): Tab => props.tabs.find((tab) => tab.dimension === chosen()) ?? props.tabs[0]!);
  const dimension = (): string => tab().dimension;
  const hasTabs = (): boolean => props.tabs.length > 1 || !!props.onOther;
  const plain = (): Tab[] => props.tabs.filter((tab) => !tab.isInMenu);
  const inMenu = (): Tab[] => props.tabs.filter((tab) => tab.isInMenu);

  createEffect(() => {
    if (props.wanted) setDimension(props.wanted);
  });
  // A list that was opened stays open only for what it was opened on.
  const subject = createMemo(() => JSON.stringify([props.frame.site_id, dimension()]));
  createEffect(on(subject, () => setLimit(rowsAtFirst), { defer: true }));

  const columns = createMemo(() => columnsOf(tab(), props.offer));
  const leader = createMemo((): Column => columns().find((column) => column.name === sorted()) ?? columns()[0]!);
  // In this order: each asks at once, and at first the goal's follows.
  const ofAll = createReport(() => ask("all"), props.pulse);
  const ofGoal = createReport(() => ask("goal"), props.pulse);

  function reportOf(of: Column["of"]): Report {
    return of === "all" ? ofAll : ofGoal;
  }

  function lead(): Report {
    return reportOf(leader().of);
  }

  function ask(of: Column["of"]): Query | null {
    if (of === leader().of) return rowsOf(of, limit());
    const values = leadingValues();
    return values.length > 0 ? rowsOf(of, values.length, ["is", dimension(), values]) : null;
  }

  /** The first rows of a part in the order of the list; `null` where no column tells of that part. */
  function rowsOf(of: Column["of"], limit: number, ...only: ApiFilter[]): Query | null {
    const { site_id, date_range, compare } = props.frame;
    const asked = columns().filter((column) => column.of === of);
    if (asked.length === 0) return null;
    const all = [
      ...filtersOf(props.frame, of, isOfViews(dimension(), props.offer)),
      ...only,
      // Most events have no such property, and say nothing about it.
      ...(propertyKey(dimension()) === null ? [] : [["is_not", dimension(), [noProperty]] satisfies ApiFilter]),
    ];
    const isLeading = of === leader().of;
    return {
      site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      dimensions: [dimension()],
      metrics: asked.map((column) => column.asks),
      ...(isLeading && { order_by: [[leader().asks, "desc"]] }),
      include: { ...(isLeading && { total_rows: true }), ...(compare && of === "all" && { compare }) },
      pagination: { limit },
    };
  }

  /** The values that the leading answer lists, once it is the one that was asked for. */
  function leadingValues(): string[] {
    const asked = lead().asked();
    if (asked?.dimensions?.[0] !== dimension() || asked.order_by?.[0]?.[0] !== leader().asks) return [];
    const values =
      lead()
        .answer()
        ?.results.map((row) => row.dimensions[0] ?? "") ?? [];
    return values.filter((value) => value !== remainder);
  }

  // An answer is read by what it was asked for: for a moment that is the tab before.
  const shown = createMemo(() => {
    const asked = lead().asked()?.dimensions?.[0];
    const shownTab = props.tabs.find((tab) => tab.dimension === asked) ?? tab();
    const all = columnsOf(shownTab, props.offer);
    const table = (of: Column["of"]): Table | null => {
      const query = reportOf(of).asked();
      if (!query || query.dimensions?.[0] !== shownTab.dimension) return null;
      const own = all.filter((column) => column.of === of);
      return {
        columns: query.metrics.flatMap((metric) => own.find((column) => column.asks === metric) ?? []),
        rows: reportOf(of).answer()?.results ?? [],
      };
    };
    const leading = table(leader().of);
    const following = table(leader().of === "all" ? "goal" : "all");
    return { tab: shownTab, columns: all, rows: leading ? listRows(shownTab.dimension, leading, following) : [] };
  });
  const hidden = (): number => Math.max(0, (lead().answer()?.meta.total_rows ?? 0) - shown().rows.length);
  const isSlow = (): boolean => ofAll.isSlow() || ofGoal.isSlow();
  const error = (): string | null => lead().error() ?? ofAll.error() ?? ofGoal.error();

  return (
    <section
      class="card panel"
      classList={{ "is-loading": lead().isLoading() }}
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
          <Download label={dimensionLabel(dimension())} queries={() => ({ all: rowsOf("all", rowsMax), goal: rowsOf("goal", rowsMax) })} />
        </div>
      </header>
      <div id={id} role={hasTabs() ? "tabpanel" : undefined} class="panel-body" classList={{ "is-open": limit() > rowsAtFirst }}>
        <Show
          when={!error()}
          fallback={
            <p class="note warning" role="alert">
              {error()}
            </p>
          }
        >
          {props.picture?.(dimension(), leader())}
          <Show when={lead().answer()} fallback={<Skeleton />}>
            <Show
              when={shown().rows.length > 0}
              fallback={props.whenEmpty?.(dimension()) ?? <p class="note muted">{text.panels.nothing}</p>}
            >
              <List
                dimension={shown().tab.dimension}
                columns={shown().columns}
                rows={shown().rows}
                sorted={leader()}
                onSort={setSorted}
                isCompared={shown().rows.some((row) => row.change !== null)}
                isSelling={props.frame.isSelling}
                isEstimate={(column) => isEstimate(reportOf(column.of).answer(), column.asks)}
                visitors={props.visitors}
                filters={props.filters}
                onPick={props.onPick}
              />
            </Show>
          </Show>
        </Show>
      </div>
      <Show when={hidden() > 0 || limit() > rowsAtFirst}>
        <footer class="panel-foot">
          <Show when={hidden() > 0}>
            <button type="button" class="quiet" onClick={() => setLimit((limit() === rowsAtFirst ? 0 : limit()) + rowsMore)}>
              {text.panels.more(short(hidden()))}
            </button>
          </Show>
          <Show when={limit() > rowsAtFirst}>
            <button type="button" class="quiet" onClick={() => setLimit(rowsAtFirst)}>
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
