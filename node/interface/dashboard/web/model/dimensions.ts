// Report dimensions, and the display labels of their values.

import { type ApiDimension, type DimensionScope, dimensionScopes } from "../api/generated";
import { text } from "../text";
import { countryName, languageName } from "./format";

export type KnownDimension = keyof typeof text.dimensions;

const propertyPrefix = "event:props:";

export const propertyDimension = (key: string): string => propertyPrefix + key;

/** Returns the key of a custom property dimension, or `null` for any other dimension. */
export const propertyKey = (dimension: string): string | null =>
  dimension.startsWith(propertyPrefix) && dimension.length > propertyPrefix.length ? dimension.slice(propertyPrefix.length) : null;

export const isDimension = (name: string): boolean => Object.hasOwn(text.dimensions, name) || propertyKey(name) !== null;

const scopeOf = (dimension: string): DimensionScope | undefined =>
  propertyKey(dimension) === null ? dimensionScopes[dimension as ApiDimension] : "event";

/** The dimensions that menus offer, which are those with a translated label. */
export const offeredDimensions: ApiDimension[] = Object.keys(text.dimensions) as KnownDimension[];

export const dimensionsIn = (scope: DimensionScope): string[] => offeredDimensions.filter((dimension) => scopeOf(dimension) === scope);

export const isItemDimension = (dimension: string): boolean => scopeOf(dimension) === "item";

/** Event and item dimensions can differ within a visit. All other dimensions are constant for the visit. */
export const isEventDimension = (dimension: string): boolean => scopeOf(dimension) === "event" || isItemDimension(dimension);

export const dimensionLabel = (name: string): string => propertyKey(name) ?? text.dimensions[name as KnownDimension] ?? name;

/** The API's value for the row that sums all values without a row of their own. */
export const remainder = "(other)";

/** The API's value for events that lack the property. */
export const noProperty = "(none)";

/** The API's value for the history of a visitor without a lasting id. */
export const unknownHistory = "(unknown)";

const historyDimensions = ["visit:visitor_type", "visit:number", "visit:first_source"];

const { unknown } = text;
const unknownValues: Partial<Record<string, string>> = {
  "event:page": unknown.path,
  "visit:entry_page": unknown.page,
  "visit:exit_page": unknown.page,
  "visit:channel": unknown.direct,
  "visit:source": unknown.source,
  "visit:referrer": unknown.source,
  "visit:country": unknown.other,
  "visit:region": unknown.other,
  "visit:city": unknown.other,
  "visit:language": unknown.other,
  "visit:device": unknown.other,
  "visit:browser": unknown.other,
  "visit:os": unknown.other,
};

/** Returns the display label of a dimension value. */
export function valueLabel(dimension: string, value: string): string {
  if (value === "" || value === "(not set)") return unknownValues[dimension] ?? unknown.none;
  if (dimension === "visit:country") return countryName(value);
  if (dimension === "visit:language") return languageName(value);
  if (dimension === "visit:region")
    return value.replace(/^([A-Z]{2})-(\w+)$/, (_, country, region) => `${region}, ${countryName(country)}`);
  if (value === unknownHistory && historyDimensions.includes(dimension)) return unknown.other;
  if (dimension === "visit:visitor_type" && (value === "new" || value === "returning")) return text.visitorTypes[value];
  const isNamedByNode = ["visit:channel", "visit:device", "visit:source", "visit:first_source"].includes(dimension);
  return isNamedByNode && Object.hasOwn(text.values, value) ? text.values[value]! : value;
}
