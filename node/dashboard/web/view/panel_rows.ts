// Loads the rows of a panel. They join two responses: one for all visitors, and one for visitors who reached the goal. The primary query
// contains the sort column; the secondary query fetches the same dimension values.

import { type Accessor, createMemo } from "solid-js";
import type { Query } from "../api/types";
import { noProperty, propertyKey, remainder } from "../model/dimensions";
import type { ApiFilter } from "../model/filters";
import {
  type Column,
  type ColumnName,
  columnsOf,
  countsMatchingEvents,
  isSearchedLocally,
  listRows,
  matchingRows,
  type Tab,
  type Table,
} from "../model/panels";
import { filtersOf, type PanelProps } from "./query_context";
import { createReport, isEstimate, type Report } from "./report";

/** The number of rows that includes all values of a dimension that is searched in the browser. */
const localRowsMax = 1_000;

export interface RowSelection {
  tab: Accessor<Tab>;
  sorted: Accessor<ColumnName>;
  limit: Accessor<number>;
  search: Accessor<string>;
}

export function createPanelRows(props: PanelProps & { tabs: Tab[] }, { tab, sorted, limit, search }: RowSelection) {
  const dimension = (): string => tab().dimension;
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
    if (scope !== sortColumn().scope) {
      const values = primaryValues();
      return values.length > 0 ? rowsQuery(scope, values.length, ["is", dimension(), values]) : null;
    }
    if (!search()) return rowsQuery(scope, limit());
    if (isSearchedLocally(dimension())) return rowsQuery(scope, localRowsMax);
    return rowsQuery(scope, limit(), ["contains", dimension(), [search()], { case_sensitive: false }]);
  }

  /** Returns the query for the top rows of a scope, or `null` if the scope has no columns. */
  function rowsQuery(scope: Column["scope"], limit: number, ...only: ApiFilter[]): Query | null {
    const { site_id, date_range, compare } = props.context;
    const requested = columns().filter((column) => column.scope === scope);
    if (requested.length === 0) return null;
    const all = [
      ...filtersOf(props.context, scope, countsMatchingEvents(dimension(), props.features)),
      ...(tab().sales ? [tab().sales!] : []),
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
    const loaded = primaryTable ? listRows(shownTab.dimension, primaryTable, secondaryTable) : [];
    const isLocal = search() !== "" && isSearchedLocally(shownTab.dimension);
    const rows = isLocal ? matchingRows(loaded, search()) : loaded;
    const total = isLocal ? rows.length : (primary().response()?.meta.total_rows ?? 0);
    return { tab: shownTab, columns: all, rows: rows.slice(0, limit()), total };
  });

  return {
    shown,
    sortColumn,
    rowsQuery,
    hasResponse: (): boolean => primary().response() !== null,
    isLoading: (): boolean => primary().isLoading(),
    isSlow: (): boolean => allReport.isSlow() || goalReport.isSlow(),
    isEstimate: (column: Column): boolean => isEstimate(reportOf(column.scope).response(), column.apiName),
    error: (): string | null => primary().error() ?? allReport.error() ?? goalReport.error(),
  };
}
