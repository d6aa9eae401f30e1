// Tracks page views as Umami does: a changed query string and `replaceState` also count.

import { onLeave } from "../modules/support/page";
import { watchRoutes } from "../routes";
import { track } from "./event";
import { normalize } from "./payload";

/** Most routers change the URL before the title. */
const titleDelayMs = 300;

let lastUrl = "";
/** The URL of the page view that waits for its title. */
let waitingUrl = "";
let timer: number | undefined;

/** Sends the page view that waits for its title, if there is one. */
export function flushView(): void {
  clearTimeout(timer);
  const url = waitingUrl;
  waitingUrl = "";
  if (url) track({ url });
}

function viewIfNew(): void {
  const url = normalize(location.href);
  if (url === lastUrl) return;
  flushView();
  waitingUrl = url;
  if (lastUrl) timer = setTimeout(flushView, titleDelayMs);
  else flushView();
  lastUrl = url;
}

export function watchPages(): void {
  watchRoutes(viewIfNew, true);
  const replace = history.replaceState;
  history.replaceState = function (...state) {
    replace.apply(this, state);
    // A page without a first view is still hidden.
    if (lastUrl) viewIfNew();
  };
  onLeave(flushView);
}
