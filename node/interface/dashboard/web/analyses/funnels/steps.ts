// The definition of a funnel, in the forms of the API, the URL and the editor.

import { dimensionLabel, isDimension } from "../../model/dimensions";
import { filterLabel, fromApi } from "../../model/filters";

export const stepsMin = 2;
export const stepsMax = 10;

export interface Definition {
  steps: unknown[];
  /** `null` requires all steps in one visit. */
  within_seconds: number | null;
  consecutive: boolean;
}

export const stepOperators = ["is", "starts_with", "contains", "is_not", "matches"] as const;

/** A filter with one value. */
export interface Condition {
  operator: (typeof stepOperators)[number];
  dimension: string;
  value: string;
}

export function writeCondition({ operator, dimension, value }: Condition): unknown {
  return operator === "starts_with"
    ? ["matches", dimension, ["^" + value.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")]]
    : [operator, dimension, [value]];
}

/** Returns the filters of a step, all of which one event must match. */
export function filtersOfStep(step: unknown): unknown[] {
  const list: unknown = Array.isArray(step) && step[0] === "and" ? step[1] : step;
  return Array.isArray(list) && Array.isArray(list[0]) ? list : [step];
}

/** Returns `null` if the editor cannot represent the filter exactly. */
export function readCondition(filter: unknown): Condition | null {
  if (!Array.isArray(filter)) return null;
  const [name, dimension, values, ...rest] = filter as unknown[];
  const operator = stepOperators.find((operator) => operator === name);
  const value: unknown = Array.isArray(values) && values.length === 1 && values[0];
  if (!operator || rest.length > 0 || typeof value !== "string" || typeof dimension !== "string" || !isDimension(dimension)) return null;
  const isPrefix = operator === "matches" && /^\^([^\\^$.*+?()[\]{}|]|\\[^\w<>])+$/.test(value);
  return isPrefix ? { operator: "starts_with", dimension, value: value.slice(1).replace(/\\(.)/g, "$1") } : { operator, dimension, value };
}

/** Returns a short name for a step, or `null` if one of its filters is too complex. */
export function stepName(step: unknown): string | null {
  const names = filtersOfStep(step).map(filterName);
  return names.includes(null) ? null : names.join(" · ");
}

function filterName(filter: unknown): string | null {
  const condition = readCondition(filter);
  if (!condition) return fromApi([filter])?.map(filterLabel)[0] ?? null;
  const { operator, dimension, value } = condition;
  const name = { is: value, starts_with: value + "…", contains: `…${value}…`, is_not: "≠ " + value, matches: value }[operator];
  return ["event:page", "event:name", "event:goal"].includes(dimension) ? name : `${dimensionLabel(dimension)}: ${name}`;
}

/** Returns the URL parameters of a definition. `null` removes them. */
export const writeDefinition = (definition: Definition | null) => ({
  steps: definition && JSON.stringify(definition.steps),
  within: definition?.within_seconds ?? null,
  consecutive: definition?.consecutive ? "1" : null,
});

/** Returns `null` unless the URL has an allowed number of steps. The API validates their filters. */
export function readDefinition(query: URLSearchParams): Definition | null {
  let steps: unknown;
  try {
    steps = JSON.parse(query.get("steps") ?? "");
  } catch {
    // The parameter is missing or is not JSON.
    return null;
  }
  if (!Array.isArray(steps) || steps.length < stepsMin || steps.length > stepsMax) return null;
  const within = Number(query.get("within"));
  return {
    steps,
    within_seconds: Number.isSafeInteger(within) && within > 0 ? within : null,
    consecutive: query.get("consecutive") === "1",
  };
}

/** Returns the index of the step that loses the largest share of its people, or -1 if there are no drop-outs. */
export function weakestStep(steps: { visitors: number; dropped: number }[]): number {
  const shares = steps.map(({ visitors, dropped }) => dropped / Math.max(1, visitors));
  return shares.some(Boolean) ? shares.indexOf(Math.max(...shares)) : -1;
}
