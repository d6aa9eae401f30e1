// The interface between the tracker and its optional modules. Browsers cache these files separately, and sites may host a copy of
// one, so the interface must stay compatible between releases.

import type { Callback } from "./delivery";
import type { EventOptions } from "./types";

/** The values of the `data-…` attributes. */
export type Settings = Record<string, string | undefined>;

/** The fields of a request body that modules use. */
export interface Beacon extends Pick<EventOptions, "user_id" | "title" | "search_term"> {
  /** The event's name. */
  n: string;
  /** The page's URL. */
  u: string;
  /** The referrer. */
  r?: string;
  /** The engaged time in milliseconds. */
  e?: number;
  visitor?: string;
  vitals?: Record<string, number>;
}

export type Send = (event: Beacon, callback?: Callback) => void;

/** The steps that a module can wrap. Modules start in any order. */
export interface Hooks {
  /** Sends an event that consent allows. */
  send: Send;
  /** Ends the visitor's identity. `command` is "consent" for a denial, and absent for a logout. */
  reset: (command?: "consent") => void;
}

export type Call = [name: string, argument?: EventOptions | boolean | string | number | null];

/** The global `ringtail` function. */
export interface Api {
  (...call: Call): void;
  /** The calls that were made before the tracker started. */
  q?: Call[];
  loaded?: boolean;
  /** Adds the visitor's ID to a URL on a linked domain. The cookie module defines it. */
  link?: (url: string) => string;
}

declare global {
  interface Window {
    ringtail?: Api;
  }
}

/** This is a tuple because field names would count towards the size of the default script. */
export type ModuleContext = [
  hooks: Hooks,
  /** `settings.consent` follows the visitor's decisions. */
  settings: Settings,
  api: Api,
  /** Sends a complete event through the consent check and the hooks. */
  submit: Send,
  /** The page view that was counted when the tracker started, if any. */
  firstView: Beacon | undefined,
];

export type LoadModule = (name: string) => Promise<{ default: (...context: ModuleContext) => void }>;
