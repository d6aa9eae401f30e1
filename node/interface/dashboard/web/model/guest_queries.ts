// The dimensions and filters that a guest may request. A caller without a scope has no limits.

import type { ApiDimension, GuestReport, GuestScope } from "../api/generated";
import { isEventDimension, isItemDimension, propertyKey } from "./dimensions";
import { type ApiFilter, type Filter, isSame, toApi } from "./filters";
import { shows } from "./guest_scope";
import type { Tab } from "./panels";
import { isAnalysisPage, type ReportPage } from "./routes";

/** The dimensions of the dashboard's lists and filters, by the report that publishes them. */
const dimensions: [GuestReport, ApiDimension[]][] = [
  ["pages", ["event:page", "event:hostname", "event:title", "visit:entry_page", "visit:exit_page"]],
  ["sources", ["visit:referrer", "visit:source", "visit:channel", "visit:first_source"]],
  ["sources", ["visit:utm_source", "visit:utm_medium", "visit:utm_campaign", "visit:utm_content", "visit:utm_term"]],
  ["locations", ["visit:country", "visit:region", "visit:city", "visit:language"]],
  ["devices", ["visit:device", "visit:screen", "visit:browser", "visit:browser_version", "visit:os", "visit:os_version"]],
  ["audience", ["visit:visitor_type", "visit:number"]],
  ["goals", ["event:name", "event:goal"]],
  ["products", ["item:id", "item:name", "item:category", "item:variant"]],
  ["search_terms", ["event:search_term"]],
];

export function showsDimension(scope: GuestScope | undefined, dimension: string): boolean {
  if (!scope || propertyKey(dimension) !== null) return shows(scope, "properties");
  return dimensions.some(([report, names]) => names.includes(dimension as ApiDimension) && shows(scope, report));
}

const allowsFilter = (scope: GuestScope, [operator, dimension, values]: ApiFilter): boolean =>
  operator === "is" && showsDimension(scope, String(dimension)) && Array.isArray(values) && values.length === 1;

/**
 * Returns whether a page can be filtered by a dimension. A guest's filters cannot select a visit by one of its events, so sales cannot
 * follow a page filter, and traffic cannot follow a product filter.
 */
export function canFilterBy(scope: GuestScope | undefined, page: ReportPage, dimension: string): boolean {
  if (!scope) return true;
  const fitsPage = !isEventDimension(dimension) || isItemDimension(dimension) === (page === "sales");
  return fitsPage && !isAnalysisPage(page) && showsDimension(scope, dimension);
}

/** Returns those filters of a URL that apply to a page. */
export const allowedFilters = (scope: GuestScope | undefined, page: ReportPage, filters: Filter[]): Filter[] =>
  scope ? filters.filter((filter) => canFilterBy(scope, page, filter.dimension) && allowsFilter(scope, toApi(filter))) : filters;

/** Adds or removes the filter for a row that a guest has clicked. */
export function toggleGuestFilter(filters: Filter[], dimension: string, value: string): Filter[] {
  const filter: Filter = { operator: "is", dimension, values: [value] };
  const others = filters.filter((other) => other.dimension !== dimension);
  return filters.some((other) => isSame(other, filter)) ? others : [...others, filter];
}

/** Returns whether a filter only removes rows from the list of a dimension. The page does that itself for a guest. */
export const isRowExclusion = (filter: ApiFilter, dimension: string): boolean => filter[0] === "is_not" && filter[1] === dimension;

export function showsTab(scope: GuestScope | undefined, { dimension, filters = [], sales }: Tab): boolean {
  if (!scope) return true;
  const sent = [...filters, ...(sales ? [sales] : [])].filter((filter) => !isRowExclusion(filter, dimension));
  return showsDimension(scope, dimension) && sent.every((filter) => allowsFilter(scope, filter));
}
