// Helpers that several modules share.

import type { Beacon, ModuleContext } from "../../module";

/** Splits the value of an attribute at commas and spaces. */
export const splitList = (list = ""): string[] => list.split(/[,\s]+/).filter(Boolean);

/** Resolves a URL against the page. Returns `undefined` if it is invalid. */
export function parseUrl(url: string): URL | undefined {
  try {
    return new URL(url, document.baseURI);
  } catch {
    return undefined;
  }
}

/** Calls the listener when the page is hidden or unloaded, which may be the last chance to send an event. */
export function onLeave(listener: () => void): void {
  addEventListener("pagehide", listener);
  document.addEventListener("visibilitychange", () => document.hidden && listener());
}

/** Calls the listener once with the view of the page that the browser loaded, as opposed to a later route. */
export function onLoadedView([hooks, settings, , , firstView]: ModuleContext, listener: (view: Beacon) => void): void {
  if (firstView) {
    listener(firstView);
    return;
  }
  // The page is in a background tab, has no consent, or sends its own page views.
  const { send } = hooks;
  const path = location.pathname;
  let isWaiting = true;
  hooks.send = (event, callback) => {
    send(event, callback);
    if (!isWaiting || event.n !== "pageview") return;
    isWaiting = false;
    if (settings.manual != null || parseUrl(event.u)?.pathname === path) listener(event);
  };
}

/** Returns a new event for the page of a view. It has none of the fields that must count once, such as the ID and revenue. */
export function eventOnPage(view: Beacon, name: string): Beacon {
  const fields = Object.entries(view).filter(([key]) => /^([udrwlhp]|consent|user_id)$/.test(key));
  return { ...Object.fromEntries(fields), n: name } as Beacon;
}
