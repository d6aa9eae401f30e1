// Holds events while the visitor's consent is pending or modules are loading.
//
// `settings.consent` is absent if consent is not required, "true" or "false" once decided, and any other value while it is pending.

import { clearQueue, deliver, resume } from "./delivery";
import { startPage } from "./engagement";
import type { Hooks, Send } from "./module";
import { settings } from "./settings";

const heldEventsMax = 20;
const loadingMsMax = 5e3;

let held: (() => void)[] = [];
let isLoading: boolean | undefined;

export const hooks: Hooks = {
  send(event, callback) {
    // A known visitor keeps the ID even if the cookie module has not arrived.
    try {
      if (settings.cookie != null) event = { visitor: /ringtail_id=([\w-]+)/.exec(document.cookie)![1], ...event };
    } catch {
      // The cookie is absent, or cookies are blocked.
    }
    deliver(event, callback);
  },
  reset() {},
};

/** Runs an action now, later, or never if consent is denied. Actions keep their order. */
export function whenAllowed(action: () => void): void {
  if (settings.consent == null || settings.consent === "true") {
    if (isLoading) held = [...held, action];
    else action();
  } else if (settings.consent !== "false") held = [...held, action].slice(-heldEventsMax);
}

export const submit: Send = (event, callback) => {
  // The copy has no undefined fields, and it is not affected if the page empties its cart while the event is held.
  event = JSON.parse(JSON.stringify(event));
  whenAllowed(() => hooks.send(event, callback));
};

/** Applies the current consent to the held events and to the unsent events of an earlier page. */
export function applyConsent(): void {
  if (settings.consent == null || settings.consent === "true") resume(settings.api!);
  else if (settings.consent === "false") {
    clearQueue();
    hooks.reset("consent");
    // The held events include the page view, so a later consent must count the page again.
    if (held[0]) startPage();
  }
  held.splice(0).map(whenAllowed);
}

/** Holds events until all modules have started or failed, the time limit is reached, or the visitor leaves. */
export function waitForModules(modules: Promise<void>[]): void {
  const release = (): void => {
    isLoading = false;
    held.splice(0).map(whenAllowed);
  };
  isLoading = !!modules[0];
  Promise.all(modules).then(release);
  setTimeout(release, loadingMsMax);
  addEventListener("pagehide", release);
  document.addEventListener("visibilitychange", release);
}
