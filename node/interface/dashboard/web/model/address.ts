// The URL holds the entire view, so views can be linked and the back button works.

import type { Secret } from "../api/types";
import { withoutBase } from "./base_path";
import { isDay } from "./dates";
import { type Filter, readFilters, writeFilter } from "./filters";
import { type MetricName, metricNames } from "./metrics";
import { type Comparison, comparisons, type Interval, intervalNames, type Period, periods } from "./period";
import { paths, type ReportPage } from "./routes";

export interface View {
  /** `null` if the URL names no site. */
  domain: string | null;
  /** `null` if the user has not chosen a period. */
  period: Period | null;
  comparison: Comparison;
  /** `null` selects sales for a shop, and visitors otherwise. */
  metric: MetricName | null;
  /** The currency of the sales chart. `null` selects the currency with the most sales. */
  currency: string | null;
  /** `null` selects the default interval for the period. */
  interval: Interval | null;
  /** Filters are combined with AND. */
  filters: Filter[];
  /** The goal used for buyers and conversion rates, or `noGoal`. `null` selects orders, or else all goals with revenue. */
  goal: string | null;
  /** Whether the overview sums the revenue of all events, although the period has orders. */
  showsEventRevenue: boolean;
}

export const noGoal = "-";

export const defaultPeriod: Period = { name: "28d" };

export function readAddress(url: URL): View {
  const parameter = (name: string): string => url.searchParams.get(name) ?? "";
  return {
    domain: readDomain(withoutBase(url.pathname) ?? ""),
    period: readPeriod(parameter("period"), parameter("from"), parameter("to")),
    comparison: oneOf(comparisons, parameter("compare")) ?? "previous_period",
    metric: oneOf(metricNames, parameter("metric")) ?? null,
    currency: /^[A-Z]{3}$/.exec(parameter("currency"))?.[0] ?? null,
    interval: oneOf(intervalNames, parameter("interval")) ?? null,
    filters: readFilters(url.searchParams.getAll("f")),
    goal: parameter("goal") || null,
    showsEventRevenue: parameter("revenue") === "events",
  };
}

const viewParameters = ["period", "from", "to", "compare", "metric", "currency", "interval", "f", "goal", "revenue"];

/** Returns the parameters that belong to one page, such as the steps of a funnel. */
export const readPageOptions = (url: URL): [string, string][] => [...url.searchParams].filter(([name]) => !viewParameters.includes(name));

/** Returns the path and query of a view, omitting default values. */
export function writeAddress(view: View, page: ReportPage = "dashboard", options: [string, string][] = []): string {
  const query = new URLSearchParams();
  const { period } = view;
  if (period?.name === "custom") {
    query.set("from", period.from);
    query.set("to", period.to);
  } else if (period) {
    query.set("period", period.name);
  }
  if (view.comparison !== "previous_period") query.set("compare", view.comparison);
  if (view.metric) query.set("metric", view.metric);
  if (view.currency) query.set("currency", view.currency);
  if (view.interval) query.set("interval", view.interval);
  for (const filter of view.filters) query.append("f", writeFilter(filter));
  if (view.goal) query.set("goal", view.goal);
  if (view.showsEventRevenue) query.set("revenue", "events");
  for (const [name, value] of options) query.append(name, value);
  return paths.report(view.domain ?? "", page) + writeQuery(query);
}

/** Returns the query with its question mark, or the empty string if it has no parameters. */
export function writeQuery(query: URLSearchParams): string {
  // These characters are valid in a query, and the URL is easier to read with them unescaped.
  const text = query.toString().replaceAll("%2C", ",").replaceAll("%3A", ":").replaceAll("%2F", "/");
  return text && "?" + text;
}

function readDomain(path: string): string | null {
  try {
    return decodeURIComponent(path.replace(/^\/+|\/+$/g, "")) || null;
  } catch {
    // The path has an invalid escape sequence.
    return null;
  }
}

function readPeriod(name: string, from: string, to: string): Period | null {
  if (isDay(from) && isDay(to)) return from <= to ? { name: "custom", from, to } : { name: "custom", from: to, to: from };
  const known = oneOf(periods, name);
  return known ? { name: known } : null;
}

function oneOf<Name extends string>(list: readonly Name[], name: string): Name | undefined {
  return list.find((item) => item === name);
}

/** A credential passed in the URL, and the URL with the credential removed. */
export interface UrlCredential {
  secret: Secret;
  rest: string;
}

/** Extracts `#token=…` or `#sign-in=…` from the URL. Returns `null` if it has neither. */
export function takeCredential(url: URL): UrlCredential | null {
  const fragment = new URLSearchParams(url.hash.slice(1));
  const [key, code] = ["token", "sign-in"].map((name) => fragment.get(name)?.trim());
  if (!key && !code) return null;
  fragment.delete("token");
  fragment.delete("sign-in");
  const rest = fragment.toString();
  return { secret: key ? { key } : { code: code! }, rest: url.pathname + url.search + (rest && "#" + rest) };
}
