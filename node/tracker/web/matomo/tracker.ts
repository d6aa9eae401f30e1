// One Matomo tracker: its settings, and the conversion of its calls to beacons.

import { browserFields, engagementFields, isPresent, optional, type SourceBeacon } from "../adapter";
import { startPage } from "../engagement";
import { applyConsent, submit } from "../gate";
import { parseUrl } from "../modules/support/page";
import { settings } from "../settings";
import { createLinkMethods, linkEvent } from "./links";
import { isIgnored, privacyMethods, visitorId } from "./privacy";
import { createShop, revenueOf } from "./shop";

export type Methods = Record<string, ((...values: unknown[]) => unknown) | undefined>;

/** The number of events that wait for `setTrackerUrl` and `setSiteId`. */
const waitingEventsMax = 20;
/** These names have a fixed meaning in Ringtail. */
const reservedName = /^(pageview|engagement|identify|refund)$/;

/** The site whose page views are measured. Engagement is measured once for the page. */
let measuredSite: string | undefined;

/** Returns an object on which every unknown method does nothing. `then` is absent, so that it is not taken for a promise. */
export const tolerant = (methods: object): Methods =>
  new Proxy(methods as Methods, {
    get: (target, name) => (name in target || typeof name !== "string" || name === "then" ? target[name as string] : () => {}),
  });

function dispatch(trackerUrl: string, beacon: SourceBeacon, callback: () => void): void {
  const endpoint = parseUrl(trackerUrl.replace(/[^/]*\.php(\?.*)?$/, "").replace(/\/?$/, "/api/event"))?.href;
  if (!settings.api && endpoint) {
    settings.api = endpoint;
    applyConsent();
  }
  if (!endpoint || endpoint !== settings.api) {
    console.warn("Ringtail sends only to the first tracker URL of a page, and ignores", trackerUrl);
    callback();
    return;
  }
  if (beacon.n === "pageview") {
    measuredSite ??= beacon.d;
    if (beacon.d === measuredSite) startPage(engagementFields(beacon));
  }
  submit(beacon, callback);
}

export function createTracker(givenUrl: unknown, givenSiteId: unknown, addTracker: unknown): Methods {
  const given: Partial<Record<"trackerUrl" | "siteId" | "url" | "title" | "referrer" | "user" | "visitor", string>> = {};
  const dimensions: Record<string, unknown> = {};
  const waiting: (() => void)[] = [];

  const flush = (): void => {
    if (given.trackerUrl && given.siteId) for (const action of waiting.splice(0)) action();
  };
  const setter = (name: keyof typeof given) => (value?: unknown) => {
    given[name] = value == null || value === false ? undefined : String(value);
    flush();
  };
  const currentUrl = (): string => (given.url && parseUrl(given.url)?.href) || location.href;

  /** `data` may hold dimensions for this event. Pages often navigate in `callback`, so it also runs for an ignored event. */
  const send = (name: string, fields: Partial<SourceBeacon>, data?: unknown, callback?: unknown): void => {
    const done = (): void => void (typeof callback === "function" && callback());
    if (isIgnored()) {
      done();
      return;
    }
    const ownDimensions = Object.entries(data || {}).filter(([key]) => /^dimension\d+$/.test(key));
    const beacon = {
      n: name,
      u: currentUrl().split("#")[0]!,
      r: (given.referrer ?? document.referrer) || undefined,
      ...browserFields(),
      user_id: given.user || undefined,
      visitor: given.visitor || undefined,
      ...fields,
      p: { ...fields.p, ...dimensions, ...Object.fromEntries(ownDimensions) },
    };
    if (waiting.length < waitingEventsMax)
      waiting.push(() => dispatch(given.trackerUrl!, { ...beacon, d: `matomo:${given.siteId}` }, done));
    flush();
  };
  const trackLink = (url: unknown, type: unknown, data?: unknown, callback?: unknown): void => {
    const [name, p] = linkEvent(String(url), type);
    send(name, { p }, data, callback);
  };
  const [shopMethods, sendViewedItem] = createShop(send);

  setter("trackerUrl")(givenUrl);
  setter("siteId")(givenSiteId);
  return tolerant({
    ...privacyMethods,
    ...shopMethods,
    ...createLinkMethods(trackLink),
    addTracker,
    setTrackerUrl: setter("trackerUrl"),
    setSiteId: setter("siteId"),
    setCustomUrl: setter("url"),
    setDocumentTitle: setter("title"),
    setReferrerUrl: setter("referrer"),
    setUserId: setter("user"),
    resetUserId: () => setter("user")(),
    setVisitorId: setter("visitor"),
    getTrackerUrl: () => given.trackerUrl,
    getSiteId: () => given.siteId,
    getCurrentUrl: currentUrl,
    getUserId: () => given.user || "",
    getVisitorId: () => given.visitor || visitorId(),
    setCustomDimension(id: unknown, value: unknown): void {
      dimensions[`dimension${id}`] = optional(value);
    },
    getCustomDimension: (id: unknown) => dimensions[`dimension${id}`],
    deleteCustomDimension: (id: unknown) => void delete dimensions[`dimension${id}`],
    trackPageView(title: unknown, data: unknown, callback: unknown): void {
      send("pageview", { title: String(title || given.title || document.title) || undefined }, data, callback);
      sendViewedItem();
    },
    trackEvent(category: unknown, action: unknown, label: unknown, value: unknown, data: unknown, callback: unknown): void {
      if (!isPresent(action)) throw new Error("trackEvent requires an action");
      const name = reservedName.test(String(action)) ? `${category}: ${action}` : String(action);
      send(name, { p: { category, label: optional(label), value: optional(value) } }, data, callback);
    },
    trackGoal: (id: unknown, revenue: unknown, data: unknown, callback: unknown) =>
      send(`Goal ${id}`, { $: revenueOf(Number(revenue) === 0 ? undefined : revenue) }, data, callback),
    trackSiteSearch: (term: unknown, category: unknown, results: unknown, data: unknown) =>
      send("search", { search_term: String(term ?? ""), p: { category: optional(category), results: optional(results) } }, data),
    trackLink,
  });
}
