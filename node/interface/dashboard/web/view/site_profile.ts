// Detects a site's sales, goals and properties, which determine the metrics that the dashboard shows.

import { type Accessor, createMemo } from "solid-js";
import type { Goal, Query } from "../api/types";
import { noGoal } from "../model/address";
import { noProperty, remainder } from "../model/dimensions";
import { shows } from "../model/guest_scope";
import type { SiteFeatures } from "../model/metrics";
import { amounts } from "../model/values";
import { createReport, hasFinished } from "./report";
import { useClient } from "./session";

/** The maximum number of event names or property keys to fetch. */
const namesMax = 200;

/** Events that are never offered as goals. */
const automaticEvents = ["pageview", "engagement", "repeated_order", "cancelled_order", "unconfirmed_order", "404"];

export interface SiteProfile {
  /** False until the site's events are known or their request has failed. */
  isSettled: boolean;
  /** Whether the site is known to have neither events nor imported totals. */
  isEmpty: boolean;
  /** The day of the site's first event. */
  firstDay: string | null;
  goals: { name: string; hasRevenue: boolean }[];
  /** The names of events with revenue. */
  sales: string[];
  /** The names of custom events, most frequent first. */
  events: string[];
  /** The currency with the most sales. */
  currency: string | null;
  /** The property keys in the range, most frequent first. */
  propertyKeys: string[];
}

/** `range` returns `null` while the property keys are not needed. */
export function createSiteProfile(
  domain: Accessor<string>,
  goals: Accessor<Goal[]>,
  liveTick: Accessor<number>,
  range: Accessor<Query["date_range"] | null>,
  refreshTick: Accessor<number>,
): Accessor<SiteProfile> {
  const { guestScope } = useClient();
  const breakdownQuery = (dimension: string, date_range: Query["date_range"], metrics: string[]): Query => ({
    site_id: domain(),
    date_range,
    dimensions: [dimension],
    metrics,
    pagination: { limit: namesMax },
  });
  const metrics = guestScope?.hide_sales ? ["events"] : ["events", "total_revenue"];
  const hasNames = shows(guestScope, "goals");
  const names = createReport(() => (hasNames ? breakdownQuery("event:name", "all", metrics) : null), liveTick);
  // A guest's list of events lacks the rare ones, so only the totals show whether the site has events and sales.
  const totals = guestScope ? createReport(() => ({ site_id: domain(), date_range: "all", metrics }), liveTick) : names;
  const properties = createReport(() => {
    const dates = range();
    return dates && shows(guestScope, "properties") ? breakdownQuery("event:props", dates, ["events"]) : null;
  }, refreshTick);

  // Once it is true, it stays true while the next request loads.
  const isSettled = createMemo((was) => was === true || (hasFinished(totals) && (!hasNames || hasFinished(names))));

  const profile = (): SiteProfile => {
    const events = (names.response()?.results ?? []).map((row) => ({ name: row.dimensions[0] ?? "", revenue: amounts(row.metrics[1]) }));
    const sales = events.filter(({ revenue }) => revenue.length > 0);
    const rows = totals.response()?.results ?? [];
    const hasEvents = guestScope ? !!rows[0]?.metrics[0] : rows.length > 0;
    const most = rows.flatMap((row) => amounts(row.metrics[1])).toSorted((a, b) => b.value - a.value)[0];
    const meta = totals.response()?.meta;
    const withRevenue = goals().filter(({ event }) => sales.some((sale) => sale.name === event));
    // A guest's filter has one value, so it cannot combine several goals.
    const salesGoals = guestScope && withRevenue.length > 1 ? [] : withRevenue;
    return {
      isSettled: isSettled(),
      isEmpty: !!meta && !hasEvents && !meta.imports_included && !meta.imports_warning,
      firstDay: hasEvents ? (meta?.date_range?.[0].slice(0, 10) ?? null) : null,
      goals: goals().map((goal) => ({ name: goal.name, hasRevenue: salesGoals.includes(goal) })),
      sales: sales.map(({ name }) => name),
      events: events.map(({ name }) => name).filter((name) => !automaticEvents.includes(name) && !name.startsWith("(")),
      currency: most?.currency ?? null,
      propertyKeys: (properties.response()?.results ?? [])
        .map((row) => row.dimensions[0] ?? "")
        .filter((key) => key !== remainder && key !== noProperty),
    };
  };
  // The queries refresh often but rarely change, so compare by content to avoid rebuilding the dependent views.
  return createMemo(profile, undefined, { equals: (a, b) => JSON.stringify(a) === JSON.stringify(b) });
}

export interface GoalSelection {
  goals: string[];
  hasRevenue: boolean;
  hasOrderGoal: boolean;
}

/** Returns the goals used for buyers and conversion rates: the selected goal, or else orders, or else all goals with revenue. */
export function selectGoals(profile: SiteProfile, chosen: string | null, hasOrders: boolean): GoalSelection {
  const named = profile.goals.filter((goal) => goal.name === chosen);
  if (hasOrders && named.length === 0 && chosen !== noGoal) return { goals: [], hasRevenue: true, hasOrderGoal: true };
  const goals = named.length > 0 ? named : chosen === noGoal ? [] : profile.goals.filter((goal) => goal.hasRevenue);
  // In a shop with orders, only the people with an order are called buyers.
  const hasRevenue = !hasOrders && goals.length > 0 && goals.every((goal) => goal.hasRevenue);
  return { goals: goals.map((goal) => goal.name), hasRevenue, hasOrderGoal: false };
}

export const featuresOf = (profile: SiteProfile, selection: GoalSelection): SiteFeatures => ({
  hasSales: profile.currency !== null,
  hasGoal: selection.hasOrderGoal || selection.goals.length > 0,
  hasOrderGoal: selection.hasOrderGoal,
});
