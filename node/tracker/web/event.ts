// Builds events in the format of the node's Plausible-compatible endpoint.

import { consentState, deliverWithConsent } from "./consent";
import type { Outcome } from "./delivery";
import { startPage } from "./engagement";
import { domain, ignoreReason, isHashRouted } from "./settings";

export interface Options {
  props?: Record<string, string | number | boolean>;
  revenue?: { currency: string; amount: number | string };
  /** False if the event must not turn a bounce into a visit. */
  interactive?: boolean;
  /** Overrides the page's URL. */
  url?: string;
  callback?: (result: Outcome & { ignored?: string }) => void;
}

export function track(name: string, given?: Options | null): void {
  const options = given || {};
  const { callback } = options;
  const ignored = consentState === "false" ? "no consent" : ignoreReason();
  // `JSON.stringify` omits undefined fields.
  const event = {
    n: name,
    // The fragment is sent only with hash routing.
    u: options.url || (isHashRouted ? location.href : location.href.split("#")[0]),
    d: domain,
    r: document.referrer || undefined,
    w: screen.width,
    l: navigator.language,
    h: isHashRouted ? 1 : undefined,
    p: options.props,
    $: options.revenue,
    i: options.interactive,
    // A held event is sent only after consent is given.
    consent: consentState == null ? undefined : true,
  };
  if (name === "pageview") startPage(ignored ? undefined : event);
  if (ignored) {
    console.info("Ringtail ignored event:", ignored);
    if (callback) callback({ ignored });
  } else deliverWithConsent(event, callback);
}
