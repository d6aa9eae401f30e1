// A drop-in replacement for Matomo's script. It processes `_paq`, defines `Matomo`, and uses Ringtail's delivery.

import type { Deliver } from "./delivery";
import { watchEngagement } from "./engagement";
import { submit } from "./gate";
import { startPrivacy } from "./matomo/privacy";
import { createTracker, type Methods, tolerant } from "./matomo/tracker";
import { configure } from "./settings";

/** A method's name or a function, followed by its arguments. */
type Command = [method: unknown, ...values: unknown[]];

declare global {
  interface Window {
    _paq?: Command[];
    Matomo?: Methods;
    Piwik?: Methods;
    matomoAsyncInit?: () => void;
    piwikAsyncInit?: () => void;
  }
}

/** The queued commands that run before all others, in this order. Matomo's snippet pushes them after `trackPageView`. */
const earlyCommands = [
  "addTracker",
  "setDoNotTrack",
  "forgetCookieConsentGiven",
  "requireCookieConsent",
  "disableCookies",
  "setTrackerUrl",
  "setDomains",
  "setUserId",
  "setVisitorId",
  "setSiteId",
  "setCookieConsentGiven",
  "requireConsent",
  "setConsentGiven",
];

/** The trackers that receive the commands of `_paq`. */
const trackers: Methods[] = [];

function addTracker(url?: unknown, siteId?: unknown): Methods {
  const tracker = createTracker(url, siteId, addTracker);
  trackers.push(tracker);
  return tracker;
}

/** An exception would interrupt the page's own code and lose the commands that follow. */
function runSafely(action: () => void): void {
  try {
    action();
  } catch (error) {
    console.warn("Ringtail could not run a Matomo command:", error);
  }
}

function run(command: Command): void {
  runSafely(() => {
    const [method, ...values] = Array.from(command);
    // A tracker from `addTracker` keeps its own URL and site.
    const targets = /^(addTracker|setTrackerUrl|setSiteId)$/.test(String(method)) ? trackers.slice(0, 1) : [...trackers];
    for (const tracker of targets) (typeof method === "function" ? method : tracker[String(method)]!).apply(tracker, values);
  });
}

function start(): void {
  // Matomo also counts on localhost.
  configure({ local: "" });
  startPrivacy();
  watchEngagement(submit as Deliver);
  const first = addTracker();
  window.Matomo = window.Piwik = tolerant({
    initialized: true,
    addTracker,
    getTracker: (url: unknown, siteId: unknown) => createTracker(url, siteId, addTracker),
    getAsyncTracker: (_url: unknown, siteId: unknown) => trackers.find((it) => siteId && it.getSiteId!() === String(siteId)) || first,
    getAsyncTrackers: () => trackers,
  });

  window._paq ||= [];
  const queue = window._paq;
  const commands = Array.from(queue).filter(Boolean);
  queue.length = 0;
  queue.push = (...pushed) => {
    pushed.forEach(run);
    return 0;
  };
  for (const name of earlyCommands) commands.filter((command) => command[0] === name).forEach(run);
  commands.filter((command) => !earlyCommands.includes(command[0] as string)).forEach(run);
  runSafely(() => (window.matomoAsyncInit || window.piwikAsyncInit)?.());
}

// If the page includes the script twice, only the first copy runs.
if (!window.Matomo?.getTracker) start();
