// Builds events in the format of the node's Plausible-compatible endpoint.

import { startPage } from "./engagement";
import { hooks, submit, whenAllowed } from "./gate";
import type { Beacon } from "./module";
import { ignoreReason, settings } from "./settings";
import type { EventOptions } from "./types";

let userId: EventOptions["user_id"];

export function track(name: string, options?: EventOptions | null): void {
  options = options || {};
  const ignored = ignoreReason();
  // The engagement events of a page view repeat these fields.
  const event = {
    n: name,
    // The fragment is sent only with hash routing.
    u: options.url || (settings.hash != null ? location.href : location.href.split("#")[0]!),
    d: settings.domain || location.hostname,
    r: document.referrer || undefined,
    w: screen.width,
    l: navigator.language,
    h: settings.hash != null ? 1 : undefined,
    // A held event is sent only after consent is given.
    consent: settings.consent != null || undefined,
    p: options.props,
    i: options.interactive,
    user_id: options.user_id || userId,
  };
  if (name === "pageview") startPage(ignored ? undefined : event);
  if (ignored) {
    console.info("Ringtail ignored event:", ignored);
    if (options.callback) options.callback({ ignored });
  } else {
    submit(
      {
        ...event,
        $: options.revenue,
        id: options.id || undefined,
        order_id: options.order_id,
        order: options.order,
        presence: options.presence,
        items: options.items,
        title: options.title,
        search_term: options.search_term,
      } as Beacon,
      options.callback,
    );
  }
}

/** Sets the user of later events. An empty ID is a logout, and so is 0, which WordPress and Drupal use for anonymous visitors. */
export function setUser(id?: string | number | null): void {
  userId = id || undefined;
  if (id) track("identify");
  else whenAllowed(() => hooks.reset());
}
