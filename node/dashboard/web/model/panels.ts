// The breakdown panels below the chart: the dimension of each tab, its columns, and its rows.

import { isSignificant } from "./comparison";
import { isEventDimension, propertyKey, remainder, valueLabel } from "./dimensions";
import type { ApiFilter } from "./filters";
import type { Kind } from "./format";
import type { SiteFeatures } from "./metrics";
import { numberOf, type Value } from "./values";

export interface Tab {
  dimension: string;
  /** Whether the tab is listed in a drop-down menu to save space. */
  isInMenu?: boolean;
  /** The column shown next to visitors when the site has no sales or goal. */
  extraColumn?: "pageviews" | "visits" | "bounce_rate";
  /** For the list of products, the filter that selects the sales. */
  sales?: ApiFilter;
}

export type PanelName = "sources" | "pages" | "places" | "devices" | "goals" | "products";

/** The tabs of each panel. The tabs for goals and products depend on the site's data. */
export const panels: Record<Exclude<PanelName, "goals" | "products">, Tab[]> = {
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

/** The usual names of the property that holds a product. */
const productKeys = ["product", "products", "product_name", "productname", "item", "item_name", "sku"];

/** Returns the site's property that holds a product, if it has one. */
export const productKey = (keys: string[]): string | undefined =>
  productKeys.flatMap((name) => keys.filter((key) => key.toLowerCase() === name))[0];

export type ColumnName =
  "visitors" | "buyers" | "conversion" | "sales" | "events" | "orders" | "time_on_page" | "scroll_depth" | NonNullable<Tab["extraColumn"]>;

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
  orders: { name: "orders", scope: "all", apiName: "events", kind: "count" },
  time_on_page: { name: "time_on_page", scope: "all", apiName: "time_on_page", kind: "seconds" },
  scroll_depth: { name: "scroll_depth", scope: "all", apiName: "scroll_depth", kind: "percent" },
  pageviews: { name: "pageviews", scope: "all", apiName: "pageviews", kind: "count" },
  visits: { name: "visits", scope: "all", apiName: "visits", kind: "count" },
  bounce_rate: { name: "bounce_rate", scope: "all", apiName: "bounce_rate", kind: "percent" },
};

/** In the goals list, each row has the conversion rate of its own goal. */
const goalRateColumn: Column = { name: "conversion", scope: "all", apiName: "conversion_rate", kind: "rate" };

/** Returns the columns of a tab, starting with the count whose change is shown. */
export function columnsOf({ dimension, extraColumn, sales: salesFilter }: Tab, { hasSales, hasGoal }: SiteFeatures): Column[] {
  const sales: ColumnName[] = hasSales ? ["sales"] : [];
  const names = (): ColumnName[] => {
    if (salesFilter) return ["orders", "sales"];
    if (dimension === "event:goal") return ["visitors", "events", "conversion", ...sales];
    if (propertyKey(dimension) !== null) return ["visitors", "events", ...sales];
    // Pages have no sales column, because revenue usually arrives with an event on another page.
    if (isEventDimension(dimension))
      return ["visitors", "pageviews", "time_on_page", "scroll_depth", ...(hasGoal ? (["buyers"] as const) : [])];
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

/** Removes time on page and scroll depth if no row has them, as after a log import. */
export function withoutUnmeasured(all: Column[], rows: ListRow[]): Column[] {
  const isOptional = ({ name }: Column): boolean => name === "time_on_page" || name === "scroll_depth";
  return all.filter((column) => !isOptional(column) || rows.some((row) => row.cells[column.name]));
}

/** Returns whether a dimension has few values or translated labels. The node searches all other dimensions. */
export const isSearchedLocally = (dimension: string): boolean =>
  ["visit:country", "visit:language", "visit:channel", "visit:device", "event:goal"].includes(dimension);

/** Returns the rows whose label or value contains the text, ignoring case. */
export const matchingRows = (rows: ListRow[], search: string): ListRow[] =>
  rows.filter((row) => !row.isRemainder && [row.label, row.value].some((name) => name.toLowerCase().includes(search.toLowerCase())));

export interface ListRow {
  value: string;
  label: string;
  /** The values by column name. */
  cells: Partial<Record<ColumnName, Value>>;
  /** The change in visitors or orders from the comparison range, or `null` if that range had none. */
  change: number | null;
  /** Whether the change is too large to be chance. */
  isSignificant: boolean;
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
  const changeOf = (table: Table | null, row: ResponseRow | undefined): Pick<ListRow, "change" | "isSignificant"> | null => {
    const at = table?.columns.findIndex((column) => column.name === "visitors" || column.name === "orders") ?? -1;
    const before = numberOf(row?.comparison?.metrics[at]);
    if (!before) return null;
    return { change: row?.comparison?.change[at] ?? null, isSignificant: isSignificant(before, numberOf(row?.metrics[at]) ?? 0) };
  };
  const listed = primary.rows.map((row): ListRow => {
    const value = row.dimensions[0] ?? "";
    const isRemainder = value === remainder;
    const other = secondaryRows.get(value);
    return {
      value,
      label: isRemainder ? "" : valueLabel(dimension, value),
      cells: Object.fromEntries([...cellsOf(primary, row), ...cellsOf(isRemainder ? null : secondary, other)]),
      ...(changeOf(primary, row) ?? changeOf(secondary, other) ?? { change: null, isSignificant: false }),
      isRemainder,
    };
  });
  return [...listed.filter((row) => !row.isRemainder), ...listed.filter((row) => row.isRemainder)];
}

/** Returns the cell for a dimension value that is missing from the secondary response. */
const emptyOf = (column: Column): 0 | null => (column.kind === "count" || column.kind === "rate" ? 0 : null);
