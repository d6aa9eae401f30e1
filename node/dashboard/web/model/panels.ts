// The breakdown panels below the chart: the dimension of each tab, its columns, and its rows.

import { isEventDimension, propertyKey, remainder, valueLabel } from "./dimensions";
import type { Kind } from "./format";
import type { SiteFeatures } from "./metrics";
import type { Value } from "./values";

export interface Tab {
  dimension: string;
  /** Whether the tab is listed in a drop-down menu to save space. */
  isInMenu?: boolean;
  /** The column shown next to visitors when the site has no sales or goal. */
  extraColumn?: "pageviews" | "visits" | "bounce_rate";
}

export type PanelName = "sources" | "pages" | "places" | "devices" | "goals";

/** The tabs of each panel. The goals panel builds its tabs from the site's data. */
export const panels: Record<Exclude<PanelName, "goals">, Tab[]> = {
  sources: [
    { dimension: "visit:channel", extraColumn: "bounce_rate" },
    { dimension: "visit:source", extraColumn: "bounce_rate" },
    { dimension: "visit:utm_campaign", extraColumn: "bounce_rate" },
    { dimension: "visit:referrer", extraColumn: "bounce_rate", isInMenu: true },
    { dimension: "visit:utm_source", extraColumn: "bounce_rate", isInMenu: true },
    { dimension: "visit:utm_medium", extraColumn: "bounce_rate", isInMenu: true },
    { dimension: "visit:utm_content", extraColumn: "bounce_rate", isInMenu: true },
    { dimension: "visit:utm_term", extraColumn: "bounce_rate", isInMenu: true },
  ],
  pages: [
    { dimension: "event:page", extraColumn: "pageviews" },
    { dimension: "visit:entry_page", extraColumn: "bounce_rate" },
    { dimension: "visit:exit_page", extraColumn: "visits" },
  ],
  places: [{ dimension: "visit:country" }, { dimension: "visit:language" }],
  devices: [{ dimension: "visit:device" }, { dimension: "visit:browser" }, { dimension: "visit:os" }],
};

export type ColumnName = "visitors" | "buyers" | "conversion" | "sales" | "events" | NonNullable<Tab["extraColumn"]>;

export interface Column {
  name: ColumnName;
  /** Whether the column covers all matching visitors or only those who reached the goal. */
  scope: "all" | "goal";
  /** The metric's name in the API. */
  apiName: string;
  kind: Kind;
}

const columns: Record<ColumnName, Column> = {
  visitors: { name: "visitors", scope: "all", apiName: "visitors", kind: "count" },
  buyers: { name: "buyers", scope: "goal", apiName: "visitors", kind: "count" },
  conversion: { name: "conversion", scope: "goal", apiName: "group_conversion_rate", kind: "rate" },
  sales: { name: "sales", scope: "all", apiName: "total_revenue", kind: "money" },
  events: { name: "events", scope: "all", apiName: "events", kind: "count" },
  pageviews: { name: "pageviews", scope: "all", apiName: "pageviews", kind: "count" },
  visits: { name: "visits", scope: "all", apiName: "visits", kind: "count" },
  bounce_rate: { name: "bounce_rate", scope: "all", apiName: "bounce_rate", kind: "percent" },
};

/** In the goals list, each row has the conversion rate of its own goal. */
const goalRateColumn: Column = { name: "conversion", scope: "all", apiName: "conversion_rate", kind: "rate" };

/** Returns the columns of a tab, starting with visitors. */
export function columnsOf({ dimension, extraColumn }: Tab, { hasSales, hasGoal }: SiteFeatures): Column[] {
  const sales: ColumnName[] = hasSales ? ["sales"] : [];
  const names = (): ColumnName[] => {
    if (dimension === "event:goal") return ["visitors", "events", "conversion", ...sales];
    if (propertyKey(dimension) !== null) return ["visitors", "events", ...sales];
    // Pages have no sales column, because revenue usually arrives with an event on another page.
    if (isEventDimension(dimension)) return hasGoal ? ["visitors", "pageviews", "buyers"] : ["visitors", "pageviews"];
    if (!hasSales && !hasGoal) return extraColumn ? ["visitors", extraColumn] : ["visitors"];
    return ["visitors", ...(hasGoal ? (["buyers", "conversion"] as const) : []), ...sales];
  };
  return names().map((name) => (name === "conversion" && dimension === "event:goal" ? goalRateColumn : columns[name]));
}

/**
 * Returns whether a list counts only the events that match the filters. Lists with sales or goals count whole visits instead, except
 * for the list of pages.
 */
export const countsMatchingEvents = (dimension: string, { hasSales, hasGoal }: SiteFeatures): boolean =>
  dimension === "event:page" || !(isEventDimension(dimension) || hasSales || hasGoal);

export interface ListRow {
  value: string;
  label: string;
  /** The values by column name. */
  cells: Partial<Record<ColumnName, Value>>;
  /** The change in visitors from the comparison range, or `null` if that range had none. */
  change: number | null;
  isRemainder: boolean;
}

interface ResponseRow {
  dimensions: string[];
  metrics: Value[];
  comparison?: { metrics: Value[]; change: (number | null)[] } | undefined;
}

/** The rows of one response, with one column for each requested metric. */
export interface Table {
  columns: Column[];
  rows: ResponseRow[];
}

/** Joins two tables by dimension value in the order of `primary`. The remainder row comes last. */
export function listRows(dimension: string, primary: Table, secondary: Table | null): ListRow[] {
  const secondaryRows = new Map(secondary?.rows.map((row) => [row.dimensions[0] ?? "", row]));
  const cellsOf = (table: Table | null, row: ResponseRow | undefined): [ColumnName, Value][] =>
    table?.columns.map((column, at) => [column.name, row?.metrics[at] ?? (row ? null : emptyOf(column))]) ?? [];
  const changeOf = (table: Table | null, row: ResponseRow | undefined): number | null => {
    const at = table?.columns.findIndex((column) => column.name === "visitors") ?? -1;
    return row?.comparison?.metrics[at] ? (row.comparison.change[at] ?? null) : null;
  };
  const listed = primary.rows.map((row): ListRow => {
    const value = row.dimensions[0] ?? "";
    const isRemainder = value === remainder;
    const other = secondaryRows.get(value);
    return {
      value,
      label: isRemainder ? "" : valueLabel(dimension, value),
      cells: Object.fromEntries([...cellsOf(primary, row), ...cellsOf(isRemainder ? null : secondary, other)]),
      change: changeOf(primary, row) ?? changeOf(secondary, other),
      isRemainder,
    };
  });
  return [...listed.filter((row) => !row.isRemainder), ...listed.filter((row) => row.isRemainder)];
}

/** Returns the cell for a dimension value that is missing from the secondary response. */
const emptyOf = (column: Column): 0 | null => (column.kind === "count" || column.kind === "rate" ? 0 : null);
