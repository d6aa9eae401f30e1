// The rates, axes and formats that the analysis pages share.

import { formatValue, locale } from "../model/format";

/** Returns a percentage, or `null` if there is no denominator. */
export const rate = (part: number | undefined, whole: number | undefined): number | null => (whole ? (100 * (part ?? 0)) / whole : null);

export const formatRate = (part: number | undefined, whole: number | undefined): string => formatValue(rate(part, whole), "rate");

const spanUnits = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
] as const;

/** Formats seconds in the largest unit that divides them, such as "7 days". */
export function formatSpan(seconds: number): string {
  const [unit, size] = spanUnits.find(([, size]) => seconds % size === 0) ?? (["second", 1] as const);
  return new Intl.NumberFormat(locale, { style: "unit", unit, unitDisplay: "long" }).format(seconds / size);
}

/** Returns three to five round axis values that include zero and span all values. */
export function axisTicks(values: number[], steps: number[]): number[] {
  const [lowest, highest] = [Math.min(0, ...values), Math.max(0, ...values)];
  const step = steps.find((step) => Math.ceil(highest / step) - Math.floor(lowest / step) <= 4) ?? highest - lowest;
  const first = Math.floor(lowest / step);
  return Array.from({ length: Math.max(3, Math.ceil(highest / step) - first + 1) }, (_, at) => (first + at) * step);
}

const nameCharactersMax = 60;

/** Prepares a visitor's text for use in a sentence: shortens it, and keeps its writing direction from affecting other words. */
export function inSentence(name: string): string {
  const characters = [...name.replace(/[\u202a-\u202e\u2066-\u2069]/g, "")];
  return `\u2068${characters.slice(0, nameCharactersMax).join("")}${characters.length > nameCharactersMax ? "…" : ""}\u2069`;
}

const sampleMin = 10;

/** Returns whether two rates, each a part and a whole, differ by more than two standard errors in samples that are not tiny. */
export function ratesDiffer([part, whole]: [number, number], [otherPart, otherWhole]: [number, number]): boolean {
  const pooled = (part + otherPart) / (whole + otherWhole);
  const error = Math.sqrt(pooled * (1 - pooled) * (1 / whole + 1 / otherWhole));
  return Math.min(whole, otherWhole) >= sampleMin && Math.abs(part / whole - otherPart / otherWhole) > 2 * error;
}
