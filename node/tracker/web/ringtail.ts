// The tracker. It sends page views and the events that the page passes to `ringtail(name, options)`. It uses no cookies or visitor
// identifiers. tests/unit/budget.test.mjs limits its size.

import { applyInitialConsent, deliverWithConsent, setConsent } from "./consent";
import { watchEngagement } from "./engagement";
import { type Options, track } from "./event";
import { watchLinks } from "./links";
import { watchRoutes } from "./routes";
import { dataset, isHashRouted } from "./settings";

type Api = ((name: string, options?: Options | boolean | null) => void) & { q?: Call[]; loaded?: boolean };
type Call = Parameters<Api>;

declare global {
  interface Window {
    ringtail?: Api;
  }
}

/** A call without a boolean argument is a custom event named "consent". */
const isConsentCall = (call: Call): call is ["consent", boolean] => call[0] === "consent" && typeof call[1] === "boolean";

const before = window.ringtail;
// If the page includes the script twice, only the first copy runs.
if (!before || !before.loaded) {
  let viewIfMissed: (() => void) | undefined;
  const api: Api = (...call) => {
    if (isConsentCall(call)) {
      setConsent(call[1]);
      if (call[1] && viewIfMissed) viewIfMissed();
    } else track(...(call as [string, (Options | null)?]));
  };
  api.loaded = true;
  window.ringtail = api;

  const calls = (before && before.q) || [];
  // Apply queued consent decisions before the first page view.
  for (const call of calls) if (isConsentCall(call)) setConsent(call[1]);
  applyInitialConsent();
  watchEngagement(deliverWithConsent);
  watchLinks();
  if (dataset.manual == null) viewIfMissed = watchRoutes(track, isHashRouted);
  for (const call of calls) api(...call);
}
