// Loads the rows of a panel. They join one response for each scope of its columns. The primary query contains the sort column, and the
// others fetch the same dimension values.

import { type Accessor, createMemo } from "solid-js";
import type { Query } from "../api/types";
import { isItemDimension, noProperty, propertyKey, remainder } from "../model/dimensions";
import type { ApiFilter } from "../model/filters";
import { isRowExclusion } from "../model/guest_queries";
import { importGap } from "../model/imported";
import {
  type Column,
  type ColumnName,
  columnScopes,
  columnsOf,
  countsMatchingEvents,
  isComparedColumn,
  isSearchedLocally,
  listRows,
  matchingRows,
  type Tab,
  type Table,
} from "../model/panels";
import { filtersOf, type PanelProps } from "./query_context";
import { createReport, isEstimate, type Report } from "./report";
import { useClient } from "./session";

/** The number of rows that includes all values of a dimension that is searched in the browser. */
const localRowsMax = 1_000;

export interface RowSelection {
  tab: Accessor<Tab>;
  sorted: Accessor<ColumnName>;
  limit: Accessor<number>;
  search: Accessor<string>;
}

const tabFilters = ({ dimension, filters = [], sales }: Tab): ApiFilter[] => [
  ...filters,
  ...(sales ? [sales] : []),
  // Exclude the events that lack this property.
  ...(propertyKey(dimension) === null ? [] : [["is_not", dimension, [noProperty]] satisfies ApiFilter]),
];

/** A filter names a missing value by the empty string, but a row may name it `(not set)`. */
const excludedValues = (tab: Tab): unknown[] =>
  tabFilters(tab)
    .flatMap((filter) => (isRowExclusion(filter, tab.dimension) ? filter[2] : []))
    .flatMap((value) => (value === "" ? ["", "(not set)"] : [value]));

export function createPanelRows(props: PanelProps & { tabs: Tab[] }, { tab, sorted, limit, search }: RowSelection) {
  // A guest can filter only by one exact value, so the page loads more rows, and joins, searches and excludes them itself.
  const isLimited = !!useClient().guestScope;
  const dimension = (): string => tab().dimension;
  const columns = createMemo(() => columnsOf(tab(), props.features));
  const sortColumn = createMemo((): Column => columns().find((column) => column.name === sorted()) ?? columns()[0]!);
  // Each query is evaluated immediately. The first sort column has the first scope, so the primary report exists before the others.
  const reports: Report[] = [];
  for (const scope of columnScopes) reports.push(createReport(() => queryFor(scope), props.refreshTick, props.isReady));

  function reportOf(scope: Column["scope"]): Report {
    return reports[columnScopes.indexOf(scope)]!;
  }

  function scopeFilters(scope: Column["scope"]): ApiFilter[] {
    if (scope !== "all" && scope !== "goal") return [...props.context.visitFilters, ["is", "event:name", [scope]]];
    return filtersOf(props.context, scope, !tab().columns && countsMatchingEvents(dimension(), props.features));
  }

  function primary(): Report {
    return reportOf(sortColumn().scope);
  }

  function queryFor(scope: Column["scope"]): Query | null {
    if (scope !== sortColumn().scope) {
      const values = primaryValues();
      if (values.length === 0) return null;
      return isLimited ? rowsQuery(scope, localRowsMax) : rowsQuery(scope, values.length, ["is", dimension(), values]);
    }
    if (isLimited && (search() || excludedValues(tab()).length > 0)) return rowsQuery(scope, localRowsMax);
    if (!search()) return rowsQuery(scope, limit());
    if (isSearchedLocally(dimension())) return rowsQuery(scope, localRowsMax);
    return rowsQuery(scope, limit(), ["contains", dimension(), [search()], { case_sensitive: false }]);
  }

  /** Returns the query for the top rows of a scope, or `null` if the scope has no columns. */
  function rowsQuery(scope: Column["scope"], limit: number, ...only: ApiFilter[]): Query | null {
    const { site_id, date_range, compare } = props.context;
    const requested = columns().filter((column) => column.scope === scope);
    if (requested.length === 0) return null;
    const ofTab = tabFilters(tab()).filter((filter) => !isLimited || !isRowExclusion(filter, dimension()));
    const all = [...scopeFilters(scope), ...ofTab, ...only];
    const isPrimary = scope === sortColumn().scope;
    // Without a traffic metric, the node lists only the products that were sold.
    const unlisted = scope === "all" && isItemDimension(dimension()) ? ["visitors"] : [];
    return {
      site_id,
      date_range,
      ...(all.length > 0 && { filters: all }),
      dimensions: [dimension()],
      metrics: [...requested.map((column) => column.apiName), ...unlisted],
      ...(isPrimary && { order_by: [[sortColumn().apiName, "desc"]] }),
      include: { ...(isPrimary && { total_rows: true }), ...(compare && requested.some(isComparedColumn) && { compare }) },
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
      const known = query.metrics.map((metric) => own.find((column) => column.apiName === metric));
      // Reading stops at the first metric without a column, such as one that was just replaced.
      const columns = known.slice(0, [...known, undefined].indexOf(undefined)) as Column[];
      return { columns, rows: reportOf(scope).response()?.results ?? [], hidesRows: isLimited };
    };
    const primaryTable = table(sortColumn().scope);
    const others = columnScopes.filter((scope) => scope !== sortColumn().scope).map(table);
    const loaded = primaryTable ? listRows(shownTab.dimension, primaryTable, ...others) : [];
    const isLocal = search() !== "" && (isLimited || isSearchedLocally(shownTab.dimension));
    const excluded = isLimited ? excludedValues(shownTab) : [];
    const rows = (isLocal ? matchingRows(loaded, search()) : loaded).filter((row) => !excluded.includes(row.value));
    const total = isLocal || excluded.length > 0 ? rows.length : (primary().response()?.meta.total_rows ?? 0);
    return { tab: shownTab, columns: all, rows: rows.slice(0, limit()), total };
  });

  return {
    shown,
    sortColumn,
    rowsQuery,
    importGap: () => importGap([primary(), ...reports].map((report) => report.response())),
    isPrimaryEmpty: (): boolean => !!primary().request()?.order_by && primary().response()?.results.length === 0,
    hasResponse: (): boolean => primary().response() !== null,
    isLoading: (): boolean => primary().isLoading(),
    isSlow: (): boolean => reports.some((report) => report.isSlow()),
    isEstimate: (column: Column): boolean => isEstimate(reportOf(column.scope).response(), column.apiName),
    error: (): string | null => primary().error() ?? reports.find((report) => report.error())?.error() ?? null,
  };
}
