// Numbers, times and names for people, in the page's language: by a locale of the reader's if there is one of it.

import { language, text } from "../text";
import type { Range } from "./dates";
import type { Interval } from "./period";
import { amounts, type Value } from "./values";

const locales = typeof navigator === "undefined" ? [] : navigator.languages;
export const locale = locales.find((locale) => locale.startsWith(language + "-")) ?? { en: "en-GB", de: "de-DE" }[language];

export type Kind = "count" | "percent" | "rate" | "seconds" | "money";

const compactFrom = 100_000;
const compactAxisFrom = 10_000;
const plain = new Intl.NumberFormat(locale, { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat(locale, { notation: "compact", maximumSignificantDigits: 3 });
const percent = new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 0 });
const finePercent = new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 1 });

const ratePercent = new Intl.NumberFormat(locale, { style: "percent", minimumFractionDigits: 1, maximumFractionDigits: 1 });

export const dash = "–";

/** Between amounts of several currencies, where a line may break before it. */
const plus = " +\u00a0";

/** A value in full. */
export function full(value: Value | undefined, kind: Kind = "count"): string {
  if (value == null) return dash;
  if (typeof value !== "number")
    return (
      amounts(value)
        .map((amount) => money(amount.value, amount.currency))
        .join(plus) || dash
    );
  if (kind === "percent") return percent.format(value / 100);
  if (kind === "rate") return (value === 0 || value === 100 ? percent : ratePercent).format(value / 100);
  if (kind === "seconds") return duration(value);
  return plain.format(value);
}

/** A number that a model made: no finer than counted ones are, and money from 100 on without its cents. */
export function about(value: number, kind: Kind, currency: string | null): string {
  if (kind === "money" && currency) return money(value, currency, true);
  return full(kind === "rate" ? value : Math.round(value), kind);
}

const wholeMoneyFrom = 100;

/** A value where there is little room. */
export function short(value: Value | undefined, kind: Kind = "count"): string {
  if (value != null && typeof value !== "number") {
    const all = amounts(value);
    // Two amounts have no room for cents, unless there is nothing else.
    return (
      all.map((amount) => money(amount.value, amount.currency, true, all.length > 1 && Math.abs(amount.value) >= 1)).join(plus) || dash
    );
  }
  return kind === "count" && value != null && Math.abs(value) >= compactFrom ? compact.format(value) : full(value, kind);
}

/** An amount; a large one in short without cents. */
export function money(value: number, currency: string, isShort = false, isWhole = false): string {
  const size = Math.abs(value);
  const length: Intl.NumberFormatOptions = !isShort
    ? {}
    : size >= compactFrom
      ? { notation: "compact", maximumSignificantDigits: 3 }
      : isWhole || size >= wholeMoneyFrom || size === 0
        ? { maximumFractionDigits: 0 }
        : {};
  try {
    return new Intl.NumberFormat(locale, { style: "currency", currency, currencyDisplay: "narrowSymbol", ...length }).format(value);
  } catch {
    // No currency that this browser knows: as the node wrote it.
    return `${plain.format(value)} ${currency}`;
  }
}

/** Values along an axis, all written alike. */
export function axis(values: number[], kind: Kind, currency: string | null = null): string[] {
  if (kind === "money" && currency) {
    const isWhole = values.every(Number.isInteger);
    return values.map((value) => money(value, currency, true, isWhole));
  }
  const isWide = kind === "count" && values.some((value) => value >= compactAxisFrom);
  return values.map((value) => (isWide ? compact.format(value) : full(value, kind)));
}

/** Seconds as "8s", "1m 05s", "2h 03m". */
export function duration(seconds: number): string {
  const total = Math.max(0, Math.round(seconds));
  const pad = (number: number): string => String(number).padStart(2, "0");
  if (total < 60) return `${total}s`;
  if (total < 3600) return `${Math.floor(total / 60)}m ${pad(total % 60)}s`;
  return `${Math.floor(total / 3600)}h ${pad(Math.floor((total % 3600) / 60))}m`;
}

const sizes = [
  ["terabyte", 1e12],
  ["gigabyte", 1e9],
  ["megabyte", 1e6],
] as const;

/** Room on a disk, "12.5 GB". */
export function bytes(count: number): string {
  const [unit, size] = sizes.find(([, size]) => count >= size) ?? (["kilobyte", 1e3] as const);
  return new Intl.NumberFormat(locale, { style: "unit", unit, maximumSignificantDigits: 3 }).format(count / size);
}

/** A time of the reader's day, "14:03:22". */
export const clockTime = (at: Date): string => at.toLocaleTimeString(locale);

const ages = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
] as const;
const relative = new Intl.RelativeTimeFormat(locale);

/** "3 minutes ago" */
export function ago(milliseconds: number): string {
  const seconds = Math.max(0, Math.round(milliseconds / 1_000));
  const [unit, size] = ages.find(([, size]) => seconds >= size) ?? (["second", 1] as const);
  return relative.format(-Math.floor(seconds / size), unit);
}

/** A part of a whole, "12%"; "0.4%" below one, so that a row with visitors never reads 0 %. */
export function share(part: number, whole: number): string {
  if (whole <= 0) return dash;
  const ratio = Math.min(1, part / whole);
  return ratio > 0 && ratio < 0.01 ? finePercent.format(Math.max(ratio, 0.001)) : percent.format(ratio);
}

/** How far off an estimate may be, in 19 of 20 cases: two standard errors, "±3.3%". */
export function margin(relativeStandardError: number): string {
  return "±" + finePercent.format(2 * relativeStandardError);
}

const changeLimit = 999;

/**
 * A change as the API tells it: percent of what was before ("+12%"), of a rate the difference in points
 * ("−4 pts"). Of larger changes it says no more than that (">999%").
 */
export function changeText(value: number, kind: Kind = "count"): string {
  const size = Math.abs(roundedChange(value, kind));
  const capped = Math.min(changeLimit, size);
  const isUp = value > 0;
  const sign = size > changeLimit ? (isUp ? ">" : "<−") : size === 0 ? "" : isUp ? "+" : "−";
  const isOfPoints = kind === "percent" || kind === "rate";
  return sign + (isOfPoints ? `${plain.format(capped)} ${text.metrics.points(capped)}` : percent.format(capped / 100));
}

/** What is shown as no change has no direction either. A rate of few percent moves by parts of a point. */
export const roundedChange = (value: number, kind: Kind): number => (kind === "rate" ? Math.round(value * 10) / 10 : Math.round(value));

const at = (label: string): Date => new Date(label.slice(0, 10) + "T" + (label.slice(11) || "00:00:00") + "Z");
const date = (options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat => new Intl.DateTimeFormat(locale, { timeZone: "UTC", ...options });

const dayMonth = date({ day: "numeric", month: "short" });
const dayMonthYear = date({ day: "numeric", month: "short", year: "numeric" });
const weekday = date({ weekday: "short", day: "numeric", month: "short", year: "numeric" });
const weekdayShort = date({ weekday: "short", day: "numeric", month: "short" });
const monthYear = date({ month: "long", year: "numeric" });
const monthShort = date({ month: "short" });
const monthShortYear = date({ month: "short", year: "2-digit" });

/** A bucket's name in a sentence. */
export function bucket(label: string, interval: Interval): string {
  if (interval === "hour") return `${weekday.format(at(label))}, ${label.slice(11, 16)}`;
  if (interval === "day") return weekday.format(at(label));
  if (interval === "week") return text.period.weekOf(dayMonthYear.format(at(label)));
  return monthYear.format(at(label));
}

/** A day or a time of it where there is little room. */
export const shortBucket = (label: string, interval: "hour" | "day"): string =>
  interval === "hour" ? `${dayMonth.format(at(label))}, ${label.slice(11, 16)}` : weekdayShort.format(at(label));

/** A bucket's name under the axis. A month's carries the year in January, or `withYear`. */
export function tick(label: string, interval: Interval, isOneDay: boolean, withYear: boolean): string {
  if (interval === "hour") return isOneDay || !label.endsWith("00:00:00") ? label.slice(11, 16) : dayMonth.format(at(label));
  if (interval === "month") return (withYear || label.slice(5, 7) === "01" ? monthShortYear : monthShort).format(at(label));
  return dayMonth.format(at(label));
}

/** "21 Nov 2026", "1 – 20 Nov 2026"; without the year if it is the one of `today`. */
export function days(range: Range, today = ""): string {
  const isThisYear = [range.from, range.to].every((day) => day.slice(0, 4) === today.slice(0, 4));
  const format = isThisYear ? dayMonth : dayMonthYear;
  return range.from === range.to ? format.format(at(range.from)) : format.formatRange(at(range.from), at(range.to));
}

/** "≈1,234" for an estimate. */
export const estimated = (value: string, isEstimate: boolean): string => (isEstimate ? "≈" + value : value);

const languageNames = new Intl.DisplayNames([locale], { type: "language", fallback: "code" });

/** A language's name by its tag, "de" or "de-AT". */
export function languageName(tag: string): string {
  try {
    return languageNames.of(tag) ?? tag;
  } catch {
    // No tag of a language: shown as it came.
    return tag;
  }
}

const regions = new Intl.DisplayNames([locale], { type: "region", fallback: "code" });

/** A country's name by its two-letter code. */
export function country(code: string): string {
  try {
    return /^[A-Z]{2}$/.test(code) ? (regions.of(code) ?? code) : code;
  } catch {
    // Not a region code at all: shown as it came.
    return code;
  }
}
