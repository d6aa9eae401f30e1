// Report dimensions, and the display labels of their values.

import { text } from "../text";
import { countryName, languageName } from "./format";

export type KnownDimension = keyof typeof text.dimensions;

const propertyPrefix = "event:props:";

export const propertyDimension = (key: string): string => propertyPrefix + key;

/** Returns the key of a custom property dimension, or `null` for any other dimension. */
export const propertyKey = (dimension: string): string | null =>
  dimension.startsWith(propertyPrefix) && dimension.length > propertyPrefix.length ? dimension.slice(propertyPrefix.length) : null;

export const isDimension = (name: string): boolean => Object.hasOwn(text.dimensions, name) || propertyKey(name) !== null;

/** Event dimensions can differ within a visit. All other dimensions are constant for the visit. */
export const isEventDimension = (dimension: string): boolean => dimension.startsWith("event:");

export const dimensionLabel = (name: string): string => propertyKey(name) ?? text.dimensions[name as KnownDimension] ?? name;

/** The API's value for the row that sums all values without a row of their own. */
export const remainder = "(other)";

/** The API's value for events that lack the property. */
export const noProperty = "(none)";

const { unknown } = text;
const unknownValues: Partial<Record<string, string>> = {
  "event:page": unknown.path,
  "visit:entry_page": unknown.page,
  "visit:exit_page": unknown.page,
  "visit:channel": unknown.direct,
  "visit:source": unknown.source,
  "visit:referrer": unknown.source,
  "visit:country": unknown.other,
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
  const isNamedByNode = dimension === "visit:channel" || dimension === "visit:device" || dimension === "visit:source";
  return isNamedByNode && Object.hasOwn(text.values, value) ? text.values[value]! : value;
}
