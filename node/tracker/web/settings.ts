// The tracker's settings, which come from the <script> element or from the npm package's `init`.

import type { Settings } from "./module";
import { isLocal } from "./page";

export let settings: Settings;

export function configure(given: Settings): void {
  settings = given;
}

/** Returns the reason why events from this page are ignored, if there is one. */
export function ignoreReason(): string | undefined {
  if (settings.consent === "false") return "no consent";
  if (isLocal() && settings.local == null) return "local page";
  try {
    // Site owners set this flag to exclude their own visits in one browser.
    if (localStorage.ringtail_ignore) return "ringtail_ignore";
  } catch {
    // Storage is blocked, so the flag cannot be set.
  }
  return undefined;
}
