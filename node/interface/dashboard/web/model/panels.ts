// The breakdown panels below the chart: the dimension of each tab, its columns, and its rows.

import type { ApiMetric } from "../api/generated";
import type { Texts } from "../text";
import { isSignificant } from "./comparison";
import { isEventDimension, noProperty, propertyKey, remainder, valueLabel } from "./dimensions";
import type { ApiFilter } from "./filters";
import type { Kind } from "./format";
import { kindOf, metricLabel, type SiteFeatures, salesMetric } from "./metrics";
import { numberOf, type Value } from "./values";

export interface Tab {
  dimension: string;
  /** Whether the tab is listed in a drop-down menu to save space. */
  isInMenu?: boolean;
  /** The column shown next to visitors when the site has no sales or goal. */
  extraColumn?: "pageviews" | "visits" | "bounce_rate";
  /** For the list of products, the filter that selects the sales. */
  sales?: ApiFilter;
  /** Replaces the columns that depend on the site's data. The list then counts whole visits. */
  columns?: Column[];
  /** Filters that apply in addition to those of the page. */
  filters?: ApiFilter[];
}

/** Returns the tab of a dimension without the row for the visits or events that lack a value. */
export const knownValuesTab = (dimension: string): Tab => ({
  dimension,
  filters: [["is_not", dimension, [isEventDimension(dimension) ? noProperty : ""]]],
});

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
  places: [{ dimension: "visit:country" }, knownValuesTab("visit:region"), knownValuesTab("visit:city"), { dimension: "visit:language" }],
  devices: [{ dimension: "visit:device" }, { dimension: "visit:browser" }, { dimension: "visit:os" }],
};

/** The usual names of the property that holds a product. */
const productKeys = ["product", "products", "product_name", "productname", "item", "item_name", "sku"];

/** Returns the site's property that holds a product, if it has one. */
export const productKey = (keys: string[]): string | undefined =>
  productKeys.flatMap((name) => keys.filter((key) => key.toLowerCase() === name))[0];

export type ColumnName = Exclude<keyof Texts["panels"]["columns"], "change" | "part" | "converted">;

/** A column covers all matching visitors, those who reached the goal, or the shop events with one name. Each scope is one query. */
export const columnScopes = ["all", "goal", "view_item", "add_to_cart"] as const;

export interface Column {
  name: ColumnName;
  scope: (typeof columnScopes)[number];
  /** The metric's name in the API. */
  apiName: ApiMetric;
  kind: Kind;
  /** Replaces the default heading. */
  label?: string;
}

const column = (name: ColumnName, scope: Column["scope"], apiName: ApiMetric): Column => ({ name, scope, apiName, kind: kindOf(apiName) });

export const columns: Record<ColumnName, Column> = {
  visitors: column("visitors", "all", "visitors"),
  buyers: column("buyers", "goal", "visitors"),
  conversion: column("conversion", "goal", "group_conversion_rate"),
  sales: column("sales", "all", "total_revenue"),
  events: column("events", "all", "events"),
  orders: column("orders", "all", "events"),
  time_on_page: column("time_on_page", "all", "time_on_page"),
  scroll_depth: column("scroll_depth", "all", "scroll_depth"),
  pageviews: column("pageviews", "all", "pageviews"),
  visits: column("visits", "all", "visits"),
  bounce_rate: column("bounce_rate", "all", "bounce_rate"),
  average: column("average", "all", "average_order_value"),
  units: column("units", "all", "item_quantity"),
  viewed: column("viewed", "view_item", "events"),
  carted: column("carted", "add_to_cart", "events"),
  lcp: column("lcp", "all", "lcp_p75"),
  inp: column("inp", "all", "inp_p75"),
  cls: column("cls", "all", "cls_p75"),
};

export const ordersColumn: Column = { ...columns.orders, apiName: "orders" };

/** Returns the column that has the same metric and name as the sales tile. */
export function salesColumn(features: SiteFeatures): Column {
  const metric = salesMetric(features);
  return { ...columns.sales, apiName: metric.apiName, label: metricLabel(metric, true) };
}

/** Returns whether a list shows the change of this column. */
export const isComparedColumn = ({ name }: Column): boolean => name === "visitors" || name === "orders";

/** In the goals list, each row has the conversion rate of its own goal. */
const goalRateColumn: Column = column("conversion", "all", "conversion_rate");

/** An order is placed on only one page, so the list of pages counts the people who bought in the same visit. */
const orderBuyersColumn = (dimension: string): Column =>
  isEventDimension(dimension) ? column("buyers", "goal", "users") : column("buyers", "all", "buyers");

/** Returns the columns of a tab. */
export function columnsOf({ dimension, extraColumn, sales: salesFilter, columns: fixed }: Tab, features: SiteFeatures): Column[] {
  if (fixed) return fixed;
  const { hasSales, hasGoal, isLimited } = features;
  const goal: ColumnName[] = isLimited && features.hasOrderGoal ? ["buyers"] : ["buyers", "conversion"];
  const sales: ColumnName[] = hasSales ? ["sales"] : [];
  const names = (): ColumnName[] => {
    if (salesFilter) return ["orders", "sales"];
    if (dimension === "event:goal") return ["visitors", "events", "conversion", ...sales];
    if (propertyKey(dimension) !== null) return ["visitors", "events", ...sales];
    // Pages have no sales column, because revenue usually arrives with an event on another page.
    if (isEventDimension(dimension))
      return ["visitors", "pageviews", "time_on_page", "scroll_depth", ...(hasGoal && !isLimited ? (["buyers"] as const) : [])];
    if (!hasSales && !hasGoal) return extraColumn ? ["visitors", extraColumn] : ["visitors"];
    return ["visitors", ...(hasGoal ? goal : []), ...sales];
  };
  const overrides = {
    sales: salesColumn(features),
    ...(features.hasOrderGoal && { buyers: orderBuyersColumn(dimension) }),
    ...(dimension === "event:goal" && { conversion: goalRateColumn }),
  };
  return names().map((name) => ({ ...columns, ...overrides })[name]);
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
  ["visit:country", "visit:region", "visit:visitor_type", "visit:language", "visit:channel", "visit:device", "event:goal"].includes(
    dimension,
  );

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
  /** Whether small groups are hidden, so that a missing row does not mean zero. */
  hidesRows?: boolean;
}

/** Joins tables by dimension value in the order of `primary`. The remainder row comes last. */
export function listRows(dimension: string, primary: Table, ...secondaries: (Table | null)[]): ListRow[] {
  const indexed = secondaries.map((table) => ({ table, rows: new Map(table?.rows.map((row) => [row.dimensions[0] ?? "", row])) }));
  const cellsOf = (table: Table | null, row: ResponseRow | undefined): [ColumnName, Value][] =>
    table?.columns.map((column, at) => [column.name, row?.metrics[at] ?? (row || table.hidesRows ? null : emptyOf(column))]) ?? [];
  const changeOf = (table: Table | null, row: ResponseRow | undefined): Pick<ListRow, "change" | "isSignificant"> | null => {
    const at = table?.columns.findIndex(isComparedColumn) ?? -1;
    const before = numberOf(row?.comparison?.metrics[at]);
    if (!before) return null;
    return { change: row?.comparison?.change[at] ?? null, isSignificant: isSignificant(before, numberOf(row?.metrics[at]) ?? 0) };
  };
  const listed = primary.rows.map((row): ListRow => {
    const value = row.dimensions[0] ?? "";
    const isRemainder = value === remainder;
    const parts = [{ table: primary, row }, ...(isRemainder ? [] : indexed.map(({ table, rows }) => ({ table, row: rows.get(value) })))];
    return {
      value,
      label: isRemainder ? "" : valueLabel(dimension, value),
      cells: Object.fromEntries(parts.flatMap(({ table, row }) => cellsOf(table, row))),
      ...(parts.map(({ table, row }) => changeOf(table, row)).find(Boolean) ?? { change: null, isSignificant: false }),
      isRemainder,
    };
  });
  return [...listed.filter((row) => !row.isRemainder), ...listed.filter((row) => row.isRemainder)];
}

/** Returns the cell for a dimension value that is missing from the secondary response. */
const emptyOf = (column: Column): 0 | null => (column.kind === "count" || column.kind === "rate" ? 0 : null);
