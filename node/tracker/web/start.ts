// Starts the tracker and defines the global `ringtail` function. The scripts and the npm package share this code.

import type { Deliver } from "./delivery";
import { currentView, watchEngagement } from "./engagement";
import { setUser, track } from "./event";
import { applyConsent, hooks, submit, waitForModules } from "./gate";
import { watchLinks } from "./links";
import type { Api, Beacon, LoadModule, Settings } from "./module";
import { watchRoutes } from "./routes";
import { configure, settings } from "./settings";
import type { EventOptions } from "./types";

/** Does nothing if a tracker is already running on the page. */
export function start(given: Settings, load: LoadModule): void {
  const before: Partial<Api> = window.ringtail || {};
  if (before.loaded) return;
  configure(given);

  // With other arguments, "consent" and "identify" are the names of custom events.
  const api: Api = (name, argument) => {
    if (name === "consent" && argument === !!argument) {
      settings.consent = "" + argument;
      applyConsent();
      if (argument && viewIfMissed) viewIfMissed();
    } else if (name === "identify" && argument !== undefined && argument !== Object(argument)) setUser(argument as string);
    else track(name, argument as EventOptions);
  };
  api.loaded = true;
  window.ringtail = api;

  // Apply queued consent decisions before the first page view.
  for (const [name, argument] of before.q || []) if (name === "consent" && argument === !!argument) settings.consent = "" + argument;
  waitForModules(
    ["cookie", "titles", "search", "404", "vitals", "ecommerce"]
      .filter((name) => settings[name] != null)
      .map((name) =>
        load(name)
          .then((module) => module.default(hooks, settings, api, submit, firstView))
          .catch(console.info),
      ),
  );
  applyConsent();
  watchEngagement(submit as Deliver);
  watchLinks();
  const viewIfMissed = settings.manual == null && watchRoutes(track, settings.hash != null);
  const firstView = currentView as Beacon | undefined;
  for (const [name, argument] of before.q || []) api(name, argument);
}
