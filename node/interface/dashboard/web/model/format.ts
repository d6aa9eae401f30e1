// Formats numbers, times and names in the page's language, using the browser's regional variant if it has one.

import { language, text } from "../text";
import type { Range } from "./dates";
import type { Interval } from "./period";
import { amounts, type Money, type Value } from "./values";

const locales = typeof navigator === "undefined" ? [] : navigator.languages;
export const locale = locales.find((locale) => locale.startsWith(language + "-")) ?? { en: "en-GB", de: "de-DE" }[language];

export type Kind = "count" | "percent" | "rate" | "seconds" | "money" | "milliseconds" | "score";

const compactFrom = 100_000;
const compactAxisFrom = 10_000;
const plain = new Intl.NumberFormat(locale, { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat(locale, { notation: "compact", maximumSignificantDigits: 3 });
const percent = new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 0 });
const finePercent = new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 1 });

const ratePercent = new Intl.NumberFormat(locale, { style: "percent", minimumFractionDigits: 1, maximumFractionDigits: 1 });

const score = new Intl.NumberFormat(locale, { minimumFractionDigits: 2, maximumFractionDigits: 3 });

export const dash = "–";

/** Separates amounts in different currencies. A line may break before the plus sign but not after it. */
const amountSeparator = " +\u00a0";

/** Returns the amounts to display. An amount of zero is shown only if there is no other. */
const shownAmounts = (value: Value): Money[] => amounts(value).filter((amount, at) => at === 0 || amount.value !== 0);

/** Formats a value without abbreviation. */
export function formatValue(value: Value | undefined, kind: Kind = "count"): string {
  if (value == null) return dash;
  if (typeof value !== "number")
    return (
      shownAmounts(value)
        .map((amount) => formatMoney(amount.value, amount.currency))
        .join(amountSeparator) || dash
    );
  if (kind === "percent") return percent.format(value / 100);
  if (kind === "rate") return (value === 0 || value === 100 ? percent : ratePercent).format(value / 100);
  if (kind === "seconds") return formatDuration(value);
  if (kind === "milliseconds") return `${plain.format(value)}\u00a0ms`;
  return (kind === "score" ? score : plain).format(value);
}

/** Formats a forecast value with the precision of a measured one. Amounts of 100 or more have no cents. */
export function formatExpected(value: number, kind: Kind, currency: string | null): string {
  if (kind === "money" && currency) return formatMoney(value, currency, true);
  return formatValue(kind === "rate" ? value : Math.round(value), kind);
}

const wholeMoneyFrom = 100;

/** Formats a value for a narrow space. */
export function formatShort(value: Value | undefined, kind: Kind = "count"): string {
  if (value != null && typeof value !== "number") {
    const all = shownAmounts(value);
    // With several amounts, cents are shown only for amounts below 1.
    return (
      all
        .map((amount) => formatMoney(amount.value, amount.currency, true, all.length > 1 && Math.abs(amount.value) >= 1))
        .join(amountSeparator) || dash
    );
  }
  return kind === "count" && value != null && Math.abs(value) >= compactFrom ? compact.format(value) : formatValue(value, kind);
}

/** Formats an amount of money. The short form omits the cents of large amounts. */
export function formatMoney(value: number, currency: string, isShort = false, isWhole = false): string {
  const size = Math.abs(value);
  const length: Intl.NumberFormatOptions = !isShort
    ? {}
    : size >= compactFrom
      ? { notation: "compact", maximumSignificantDigits: 3 }
      : isWhole || size >= wholeMoneyFrom || size === 0
        ? { maximumFractionDigits: 0 }
        : {};
  try {
    // Unlike narrow symbols, the default symbols distinguish currencies such as US and Canadian dollars.
    return new Intl.NumberFormat(locale, { style: "currency", currency, ...length }).format(value).replace("-", "−");
  } catch {
    // The browser rejects the currency code, so show it unchanged.
    return `${plain.format(value).replace("-", "−")} ${currency}`;
  }
}

/** Formats all labels of an axis in the same style. */
export function formatAxis(values: number[], kind: Kind, currency: string | null = null): string[] {
  if (kind === "money" && currency) {
    const isWhole = values.every(Number.isInteger);
    return values.map((value) => formatMoney(value, currency, true, isWhole));
  }
  const isWide = kind === "count" && values.some((value) => value >= compactAxisFrom);
  return values.map((value) => (isWide ? compact.format(value) : formatValue(value, kind)));
}

/** Formats seconds as "8s", "1m 05s" or "2h 03m". */
export function formatDuration(seconds: number): string {
  const total = Math.max(0, Math.round(seconds));
  const pad = (number: number): string => String(number).padStart(2, "0");
  if (total < 60) return `${total}s`;
  if (total < 3600) return `${Math.floor(total / 60)}m ${pad(total % 60)}s`;
  return `${Math.floor(total / 3600)}h ${pad(Math.floor((total % 3600) / 60))}m`;
}

const byteUnits = [
  ["terabyte", 1e12],
  ["gigabyte", 1e9],
  ["megabyte", 1e6],
] as const;

/** Formats a size, such as "12.5 GB". */
export function formatBytes(count: number): string {
  const [unit, size] = byteUnits.find(([, size]) => count >= size) ?? (["kilobyte", 1e3] as const);
  return new Intl.NumberFormat(locale, { style: "unit", unit, maximumSignificantDigits: 3 }).format(count / size);
}

/** Formats a time of day in the browser's time zone, such as "14:03:22". */
export const clockTime = (parseLabel: Date): string => parseLabel.toLocaleTimeString(locale);

const ageUnits = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
] as const;
const relative = new Intl.RelativeTimeFormat(locale);

/** Formats an age, such as "3 minutes ago". */
export function formatAge(milliseconds: number): string {
  const seconds = Math.max(0, Math.round(milliseconds / 1_000));
  const [unit, size] = ageUnits.find(([, size]) => seconds >= size) ?? (["second", 1] as const);
  return relative.format(-Math.floor(seconds / size), unit);
}

/** Formats a ratio, such as "12%". Below 1% it has one decimal, so that a row with visitors never shows 0%. */
export function formatShare(part: number, whole: number): string {
  if (whole <= 0) return dash;
  const ratio = Math.min(1, part / whole);
  return ratio > 0 && ratio < 0.01 ? finePercent.format(Math.max(ratio, 0.001)) : percent.format(ratio);
}

/** Formats the 95% margin of error (two standard errors), such as "±3.3%". */
export function formatMargin(relativeStandardError: number): string {
  return "±" + finePercent.format(2 * relativeStandardError);
}

const changeLimit = 999;

/** Formats a change as a percentage ("+12%"), or as percentage points for a rate ("−4 pts"). Large changes are capped (">999%"). */
export function formatChange(value: number, kind: Kind = "count"): string {
  const size = Math.abs(roundedChange(value, kind));
  const capped = Math.min(changeLimit, size);
  const isUp = value > 0;
  const sign = size > changeLimit ? (isUp ? ">" : "<−") : size === 0 ? "" : isUp ? "+" : "−";
  const isInPoints = kind === "percent" || kind === "rate";
  return sign + (isInPoints ? `${plain.format(capped)} ${text.metrics.points(capped)}` : percent.format(capped / 100));
}

/** Rounds a change as it is displayed, so that a change shown as zero has no direction. Conversion rates keep one decimal. */
export const roundedChange = (value: number, kind: Kind): number => (kind === "rate" ? Math.round(value * 10) / 10 : Math.round(value));

const parseLabel = (label: string): Date => new Date(label.slice(0, 10) + "T" + (label.slice(11) || "00:00:00") + "Z");
const date = (options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat => new Intl.DateTimeFormat(locale, { timeZone: "UTC", ...options });

const dayMonth = date({ day: "numeric", month: "short" });
const dayMonthYear = date({ day: "numeric", month: "short", year: "numeric" });
const weekday = date({ weekday: "short", day: "numeric", month: "short", year: "numeric" });
const weekdayShort = date({ weekday: "short", day: "numeric", month: "short" });
const monthYear = date({ month: "long", year: "numeric" });
const monthShort = date({ month: "short" });
const monthShortYear = date({ month: "short", year: "2-digit" });

/** Formats the full label of a time bucket. */
export function bucket(label: string, interval: Interval): string {
  if (interval === "hour") return `${weekday.format(parseLabel(label))}, ${label.slice(11, 16)}`;
  if (interval === "day") return weekday.format(parseLabel(label));
  if (interval === "week") return text.period.weekOf(dayMonthYear.format(parseLabel(label)));
  return monthYear.format(parseLabel(label));
}

/** Formats the short label of a day or hour. */
export const formatShortBucket = (label: string, interval: "hour" | "day"): string =>
  interval === "hour" ? `${dayMonth.format(parseLabel(label))}, ${label.slice(11, 16)}` : weekdayShort.format(parseLabel(label));

/** Formats an axis label. A month includes the year in January or if `withYear` is set. */
export function formatTick(label: string, interval: Interval, isOneDay: boolean, withYear: boolean): string {
  if (interval === "hour") return isOneDay || !label.endsWith("00:00:00") ? label.slice(11, 16) : dayMonth.format(parseLabel(label));
  if (interval === "month") return (withYear || label.slice(5, 7) === "01" ? monthShortYear : monthShort).format(parseLabel(label));
  return dayMonth.format(parseLabel(label));
}

/** Formats a range as "21 Nov 2026" or "1 – 20 Nov 2026". Omits the year if it is the year of `today`. */
export function days(range: Range, today = ""): string {
  const isThisYear = [range.from, range.to].every((day) => day.slice(0, 4) === today.slice(0, 4));
  const format = isThisYear ? dayMonth : dayMonthYear;
  return range.from === range.to ? format.format(parseLabel(range.from)) : format.formatRange(parseLabel(range.from), parseLabel(range.to));
}

/** Marks an estimate, as in "≈1,234". */
export const markEstimate = (value: string, isEstimate: boolean): string => (isEstimate ? "≈" + value : value);

const languageNames = new Intl.DisplayNames([locale], { type: "language", fallback: "code" });

/** Returns the name of a language tag such as "de" or "de-AT". */
export function languageName(tag: string): string {
  try {
    return languageNames.of(tag) ?? tag;
  } catch {
    // The tag is invalid, so show it unchanged.
    return tag;
  }
}

const regions = new Intl.DisplayNames([locale], { type: "region", fallback: "code" });

/** Returns the name for a two-letter country code. */
export function countryName(code: string): string {
  try {
    return /^[A-Z]{2}$/.test(code) ? (regions.of(code) ?? code) : code;
  } catch {
    // The code is invalid, so show it unchanged.
    return code;
  }
}
