// Builds events as Plausible's script does.

import { type Callback, deliver } from "../delivery";
import { startPage } from "../engagement";
import { attributeProperties, type EventOptions, ignoreReason, options } from "./options";

/** Builds the event and applies the page's hooks. Returns `null` if a hook drops the event. */
function compose(name: string, eventOptions: EventOptions): object | null {
  const { customProperties: custom, hashBasedRouting, transformRequest } = options;
  const event = {
    n: name,
    u: eventOptions.u || eventOptions.url || location.href,
    d: options.domain,
    r: document.referrer || null,
    w: screen.width,
    l: navigator.language,
    h: hashBasedRouting ? 1 : undefined,
    p: Object.assign(attributeProperties(), eventOptions.meta, typeof custom === "function" ? custom(name) : custom, eventOptions.props),
    $: eventOptions.revenue,
    i: eventOptions.interactive,
  };
  return transformRequest ? transformRequest(event) : event;
}

export function track(name: string, given?: EventOptions | null): void {
  const eventOptions = given || {};
  let ignored = ignoreReason(name);
  const event = ignored ? null : compose(name, eventOptions);
  if (!event) ignored = ignored || "transformRequest";
  // Engagement events repeat the fields of the page view, except its revenue, which must count only once.
  if (name === "pageview") startPage(event ? { ...event, $: undefined } : undefined);
  if (event) deliver(event, eventOptions.callback as Callback);
  else {
    if (options.logging !== false) console.warn("Ignoring Event: " + ignored);
    if (eventOptions.callback) (eventOptions.callback as () => void)();
  }
}
