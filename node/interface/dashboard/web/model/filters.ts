// Filters, and their conversion to and from the URL and the API format.

import { text } from "../text";
import { dimensionLabel, isDimension, isEventDimension, isItemDimension, noProperty, propertyKey, valueLabel } from "./dimensions";

export const operators = ["is", "is_not", "contains", "contains_not", "has_done", "has_not_done"] as const;
export type Operator = (typeof operators)[number];

export interface Filter {
  operator: Operator;
  /** An API dimension, or `segment` with the segment's ID as the only value. */
  dimension: string;
  values: string[];
}

/** A filter in the API format. */
export type ApiFilter = [string, ...unknown[]];

export const segmentDimension = "segment";

/** Limits for filters read from the URL, which can contain arbitrary input. */
const filtersMax = 20;
const valuesMax = 100;

export const isText = (operator: Operator): boolean => operator === "contains" || operator === "contains_not";

/** The `has_` operators apply only to event dimensions, because a visit has a single value for each other dimension. */
export const operatorsOf = (dimension: string): readonly Operator[] =>
  isEventDimension(dimension) ? operators : operators.filter((operator) => !operator.startsWith("has_"));

/** Returns the filter for a clicked row. A goal selects whole visits, because the goal event alone has no page views. */
export const filterForRow = (dimension: string, value: string): Filter => ({
  operator: dimension === "event:goal" ? "has_done" : "is",
  dimension,
  values: [value],
});

/** Returns whether two filters select the same value, treating `is` and `has_done` as equal. */
export const isSame = (a: Filter, b: Filter): boolean => writeFilter(asEventFilter(a)) === writeFilter(asEventFilter(b));

const asEventFilter = (filter: Filter): Filter => (filter.operator === "has_done" ? { ...filter, operator: "is" } : filter);

/** Returns whether the filter applies to a single event. One event must match all such filters. */
const isEventFilter = ({ operator, dimension }: Filter): boolean => isEventDimension(dimension) && !operator.startsWith("has_");

/** Returns whether the filter selects single items instead of whole orders. */
export const isItemFilter = (filter: Filter): boolean => isEventFilter(filter) && isItemDimension(filter.dimension);

/** Removes the filter if it is set. Otherwise adds it, replacing any filter with the same dimension and operator. */
export function toggle(filters: Filter[], filter: Filter): Filter[] {
  if (filters.some((other) => isSame(other, filter))) return filters.filter((other) => !isSame(other, filter));
  const isCompatible = (other: Filter): boolean => other.dimension === filter.dimension || (isItemFilter(other) && isItemFilter(filter));
  // A page view and a purchase can be in the same visit but never in the same event, so a second event filter applies to the visit.
  const isSecond = isEventFilter(filter) && filters.some((other) => isEventFilter(other) && !isCompatible(other));
  const added: Filter = isSecond ? { ...filter, operator: "has_done" } : filter;
  const hasSameKind = (other: Filter): boolean => other.dimension === added.dimension && other.operator === added.operator;
  const at = filters.findIndex(hasSameKind);
  return at < 0 ? [...filters, added] : filters.map((other, position) => (position === at ? added : other));
}

/** Appends filters without repeating any. */
export const addFilters = (filters: Filter[], added: Filter[]): Filter[] => [
  ...filters.filter((filter) => !added.some((other) => isSame(filter, other))),
  ...added,
];

export function toApi({ operator, dimension, values }: Filter): ApiFilter {
  if (dimension === segmentDimension) return ["is", "segment", values.map(Number)];
  if (operator === "has_done" || operator === "has_not_done") return [operator, ["is", dimension, values]];
  return isText(operator) ? [operator, dimension, values, { case_sensitive: false }] : [operator, dimension, values];
}

/** Converts filters for traffic queries. Page views have no items, so item filters select the visits that have a matching item. */
export function toTrafficFilters(filters: Filter[], segments: { id: number; filters: unknown[] }[]): ApiFilter[] {
  const expanded = expandSegments(filters, segments);
  const ofItems = expanded.filter(isItemFilter).map(toApi);
  if (ofItems.length === 0) return filters.map(toApi);
  return [...expanded.filter((filter) => !isItemFilter(filter)).map(toApi), ["has_done", ["and", ofItems]]];
}

const anyEvent: ApiFilter = ["contains", "event:name", [""]];

/**
 * Converts filters for goal and revenue queries. A purchase rarely happens on the filtered page, so it counts if its visit contains a
 * matching event. If the purchase itself has a filtered property, that value must match too, so that each product gets only its own
 * sales. Item filters are kept for the same reason.
 */
export function toVisitFilters(filters: Filter[]): ApiFilter[] {
  // A segment may contain event filters.
  const isKept = (filter: Filter): boolean => isItemFilter(filter) || (!isEventFilter(filter) && filter.dimension !== segmentDimension);
  const ofEvents = filters.filter((filter) => !isKept(filter));
  if (ofEvents.length === 0) return filters.map(toApi);
  const properties = ofEvents.filter(({ dimension }) => propertyKey(dimension) !== null);
  return [
    ...filters.filter(isKept).map(toApi),
    // `has_done` requires an event condition, which a segment may lack.
    ["has_done", ["and", [...ofEvents.map(toApi), anyEvent]]],
    ...properties.map((filter): ApiFilter => ["or", [toApi(filter), ["is", filter.dimension, [noProperty]]]]),
  ];
}

/**
 * Converts filters for a list of titles, search terms or pages. Their values arrive with different events, so only filters by page and
 * by the list's own dimension select single events. The others select visits.
 */
export function toContentFilters(filters: Filter[], dimension: string): ApiFilter[] {
  const selectsVisits = (filter: Filter): boolean =>
    filter.dimension === segmentDimension ||
    (isEventFilter(filter) && ![dimension, "event:page", "event:hostname"].includes(filter.dimension));
  const [inVisit, direct] = [filters.filter(selectsVisits).map(toApi), filters.filter((filter) => !selectsVisits(filter)).map(toApi)];
  return inVisit.length > 0 ? [...direct, ["has_done", ["and", [...inVisit, anyEvent]]]] : direct;
}

/** Replaces each segment with its filters, if the dashboard can represent them. */
export const expandSegments = (filters: Filter[], segments: { id: number; filters: unknown[] }[]): Filter[] =>
  filters.flatMap((filter) => {
    const segment = filter.dimension === segmentDimension && segments.find(({ id }) => String(id) === filter.values[0]);
    return (segment && fromApi(segment.filters)) || [filter];
  });

/** Parses the filters of a saved segment. Returns `null` if the dashboard cannot represent them exactly. */
export function fromApi(filters: unknown[]): Filter[] | null {
  const read = filters.map(readApi);
  // A filter that does not survive the round trip, such as a case-sensitive match, would change its meaning.
  return read.every((filter) => filter !== null) && JSON.stringify(read.map(toApi)) === JSON.stringify(filters) ? read : null;
}

function readApi(filter: unknown): Filter | null {
  if (!Array.isArray(filter)) return null;
  const [operator, subject, values] = filter as unknown[];
  if (operator === "has_done" || operator === "has_not_done") {
    const inner = readApi(subject);
    return inner?.operator === "is" ? { ...inner, operator } : null;
  }
  return validateFilter({ operator, dimension: subject, values });
}

/** Serializes a filter for the URL, such as `is,visit:country,DE,FR`. */
export const writeFilter = ({ operator, dimension, values }: Filter): string =>
  [operator, dimension, ...values].map((part) => part.replaceAll("%", "%25").replaceAll(",", "%2C")).join(",");

export function readFilters(serialized: string[]): Filter[] {
  const read = serialized.slice(0, filtersMax).map((filter) => {
    const parts = filter.split(",").map((part) => part.replaceAll("%2C", ",").replaceAll("%25", "%"));
    return validateFilter({ operator: parts[0], dimension: parts[1], values: parts.slice(2) });
  });
  return read.filter((filter) => filter !== null);
}

function validateFilter({ operator, dimension, values }: { operator: unknown; dimension: unknown; values: unknown }): Filter | null {
  const known = operators.find((name) => name === operator);
  if (!known || typeof dimension !== "string" || !Array.isArray(values)) return null;
  if (values.length === 0 || values.length > valuesMax || !values.every((value) => typeof value === "string")) return null;
  const isValid =
    dimension === segmentDimension
      ? known === "is" && values.length === 1 && /^\d+$/.test(values[0] ?? "")
      : isDimension(dimension) && operatorsOf(dimension).includes(known);
  return isValid ? { operator: known, dimension, values } : null;
}

/** Returns the label of a filter, such as "Country is Germany". */
export function filterLabel({ operator, dimension, values }: Filter): string {
  const labels = values.map((value) => (isText(operator) ? text.filter.quoted(value) : valueLabel(dimension, value)));
  const subject = propertyKey(dimension) === null ? dimensionLabel(dimension) : `${text.filter.property} ${dimensionLabel(dimension)}`;
  return text.filter.sentence(operator, subject, labels.join(text.filter.or));
}
