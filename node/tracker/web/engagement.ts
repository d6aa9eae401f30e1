// Measures time on page and scroll depth. Time counts only while the page is visible and focused.

import type { Deliver } from "./delivery";

const engagedMsMin = 1e3;
/** A longer interval without a focus change probably means that the computer was asleep. */
const stretchMsMax = 18e5;
/** Routers change the URL first and scroll to the top of the new page shortly afterwards. */
const settlingMsMax = 2e3;

/** The page view being measured, or `undefined` if the page is not tracked. */
export let currentView: object | undefined;
let deliver: Deliver;
let engagedMs = 0;
/** The time at which the timer was last started, or 0 while it is stopped. */
let since = 0;
let routeChangedAt = 0;
let deepestPx = 0;
let sentPercent = 0;

function recordScroll(): void {
  deepestPx = Math.max(Date.now() - routeChangedAt < settlingMsMax ? 0 : deepestPx, scrollY + innerHeight);
}

function scrollPercent(): number {
  // The height is read at report time, because images and lists can make the page grow.
  const heightPx = Math.max(document.documentElement.scrollHeight, document.body ? document.body.scrollHeight : 0, 1);
  return Math.min(100, Math.round((deepestPx * 100) / heightPx));
}

function tick(): void {
  if (since) engagedMs += Math.min(stretchMsMax, Math.max(0, Date.now() - since));
  since = document.hidden || !document.hasFocus() ? 0 : Date.now();
}

/** Sends the engagement since the last report, unless it is negligible. */
function report(): void {
  tick();
  const percent = scrollPercent();
  if (!currentView || (engagedMs < engagedMsMin && percent <= sentPercent)) return;
  deliver({ ...currentView, n: "engagement", sd: percent, e: engagedMs });
  engagedMs = 0;
  sentPercent = percent;
}

/** Reports the engagement of the previous page and starts measuring the next one. */
export function startPage(view?: object): void {
  report();
  // Only a route change inherits the scroll position of a previous page.
  routeChangedAt = currentView ? Date.now() : 0;
  currentView = view;
  engagedMs = deepestPx = sentPercent = 0;
  recordScroll();
}

export function watchEngagement(send: Deliver): void {
  deliver = send;
  addEventListener("scroll", recordScroll);
  addEventListener("focus", tick);
  addEventListener("blur", tick);
  addEventListener("pagehide", () => {
    report();
    // Stop the timer, because the page may be restored from the back-forward cache much later.
    since = 0;
  });
  document.addEventListener("visibilitychange", () => (document.hidden ? report() : tick()));
}
