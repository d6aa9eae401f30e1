// The options of an analysis page, which are parameters of its URL.

import { navigate, url } from "../app/router";
import { writeQuery } from "../model/address";
import { isDimension } from "../model/dimensions";

export const option = (name: string): string | null => url().searchParams.get(name);

export const listOption = (name: string): string[] => url().searchParams.getAll(name);

/** Returns the value of an option if it is one of `allowed`. */
export const choiceOption = <Value extends string | number>(name: string, allowed: readonly Value[]): Value | undefined =>
  allowed.find((value) => String(value) === option(name));

export function dimensionOption(fallback: string): string {
  const name = option("by");
  return name && isDimension(name) ? name : fallback;
}

/** Replaces the named options. `null` and the empty string remove an option. */
export function setOptions(changes: Record<string, string | number | string[] | null>): void {
  const query = new URLSearchParams(url().search);
  for (const [name, values] of Object.entries(changes)) {
    query.delete(name);
    for (const value of [values].flat()) if (value !== null && value !== "") query.append(name, String(value));
  }
  navigate(url().pathname + writeQuery(query));
}
