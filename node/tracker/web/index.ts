// The npm package. Importing it has no side effects, and its functions do nothing during server rendering.

import { loadBundledModule } from "./bundled_modules";
import type { Api, Call, Settings } from "./module";
import { start } from "./start";
// The declarations need the extension in projects that use Node's module resolution.
import type { Config, EventOptions } from "./types.js";

export type { Config, EventOptions, EventResult, Item, Order, Presence, Revenue } from "./types.js";

const queuedCallsMax = 1_000;

const isBrowser = (): boolean => typeof document !== "undefined";

/**
 * Starts the tracker and runs the calls that were made earlier. Only the first call has an effect.
 *
 * @throws TypeError if `config.api` is missing.
 */
export function init(config: Config): void {
  if (!isBrowser()) return;
  if (!config?.api) throw new TypeError('Ringtail needs the setting `api`, such as "https://stats.example.org/api/event"');
  const settings: Settings = {};
  for (const [name, value] of Object.entries(config)) {
    if (value) settings[name === "requireConsent" ? "consent" : name] = value === true ? "" : String(value);
  }
  start(settings, loadBundledModule);
}

/** Sends an event. The name `pageview` counts a page view. */
export function track(name: string, options?: EventOptions): void {
  run(name, options || {});
}

/** Links the visitor to a user. `null` logs out the identified user, if there is one. */
export function identify(userId: string | number | null): void {
  run("identify", userId ?? null);
}

/** Applies the visitor's decision. A denial stops tracking and deletes the cookies. */
export function consent(isGiven: boolean): void {
  run("consent", !!isGiven);
}

/** Adds the visitor's ID to a URL on a linked domain, for navigation by script. Other URLs are returned unchanged. */
export function link(url: string): string {
  return (isBrowser() && window.ringtail?.link?.(url)) || url;
}

function run(...call: Call): void {
  if (!isBrowser()) return;
  window.ringtail ||= createQueue();
  window.ringtail(...call);
}

function createQueue(): Api {
  const calls: Call[] = [];
  const enqueue: Api = (...call) => {
    if (calls.length < queuedCallsMax || call[0] === "consent") calls.push(call);
    else console.warn("Ringtail ignored a call, because `init` has not been called");
  };
  enqueue.q = calls;
  return enqueue;
}
