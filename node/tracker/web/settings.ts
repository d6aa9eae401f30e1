// The attributes of the <script> element. They are read once, because `currentScript` is only set during the first run.

import { isLocal } from "./page";

export const { dataset, src } = document.currentScript as HTMLScriptElement;

export const domain = dataset.domain || location.hostname;
export const endpoint = dataset.api || new URL(src).origin + "/api/event";
/** Whether the URL fragment also identifies a page. */
export const isHashRouted = dataset.hash != null;

/** Returns the reason why events from this page are ignored, or an empty string. */
export function ignoreReason(): string {
  if (isLocal && dataset.local == null) return "local page";
  try {
    // Site owners set this flag to exclude their own visits in one browser.
    if (localStorage.ringtail_ignore) return "ringtail_ignore";
  } catch {
    // Storage is blocked, so the flag cannot be set.
  }
  return "";
}
