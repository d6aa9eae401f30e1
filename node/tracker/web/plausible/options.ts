// Reads the Plausible options from the script's attributes, its file name, and `plausible.init(options)`.

import type { Callback } from "../delivery";
import { isLocal } from "../page";

type Properties = Record<string, string | number | boolean>;

export interface Options {
  domain: string;
  endpoint: string;
  autoCapturePageviews?: boolean;
  captureOnLocalhost?: boolean;
  customProperties?: Properties | ((event: string) => Properties);
  fileDownloads?: boolean | { fileExtensions?: string[] };
  formSubmissions?: boolean;
  hashBasedRouting?: boolean;
  logging?: boolean;
  outboundLinks?: boolean;
  /** Changes an event before it is sent. Returning `null` drops the event. */
  transformRequest?: (event: object) => object | null;
}

export interface EventOptions {
  props?: Properties;
  revenue?: object;
  interactive?: boolean;
  u?: string;
  url?: string;
  meta?: object;
  callback?: Callback | ((outcome?: undefined) => void);
}

/** The node replaces this with the options in the file name, such as `{"outboundLinks":true}` for `script.outbound-links.js`. */
const served: Partial<Options> & { awaitsInit?: boolean } = JSON.parse("{}");

/** The script element. It is found by ID if `currentScript` is unavailable. */
const script = (document.currentScript || document.getElementById("plausible")) as HTMLScriptElement;
const { dataset } = script;

export let options: Options;

/** Whether the attributes hold the full configuration. Otherwise the script waits for `plausible.init()`. */
export const isComplete = dataset.domain && !served.awaitsInit;

export function configure(overrides: Partial<Options>): void {
  options = Object.assign(
    { domain: dataset.domain || location.hostname, endpoint: dataset.api || new URL(script.src).origin + "/api/event" },
    served,
    overrides,
  );
}

/** Returns the properties that the `event-…` attributes add to every event. */
export function attributeProperties(): Properties {
  const found: Properties = {};
  for (const { name, value } of Array.from(script.attributes)) if (/^event-/.test(name)) found[name.slice(6)] = value;
  return found;
}

/** Returns the download file types from the options or the `file-types` and `add-file-types` attributes. */
export function fileTypes(defaultTypes: string): string {
  const { fileDownloads } = options;
  const added = script.getAttribute("add-file-types");
  return (
    ((fileDownloads as { fileExtensions?: string[] }).fileExtensions || "") + "" ||
    (added ? added + "," + defaultTypes : script.getAttribute("file-types") || defaultTypes)
  );
}

/** Returns whether the page matches any comma-separated rule. `*` matches within a path segment, and `**` across segments. */
function matchesPage(rules: string): boolean {
  const path = location.pathname + (options.hashBasedRouting ? location.hash : "");
  return rules.split(",").some((rule) => {
    const pattern = rule
      .trim()
      .replace(/[^\w*]/g, "\\$&")
      .replace(/\*\*?/g, (stars) => (stars[1] ? ".*" : "[^/]*"));
    // Skip empty rules.
    return pattern && new RegExp("^" + pattern + "/?$").test(path);
  });
}

/** Returns the reason why the event is ignored, or an empty string. */
export function ignoreReason(event: string): string {
  const page = window as unknown as Record<string, unknown>;
  if (!options.captureOnLocalhost) {
    if (isLocal()) return "localhost";
    // Automated browsers are ignored, unless the test sets `__plausible`.
    if ((navigator.webdriver || page._phantom || page.__nightmare || page.Cypress) && !page.__plausible) return "automation";
  }
  try {
    if (localStorage.plausible_ignore === "true") return "localStorage flag";
  } catch {
    // Storage is blocked, so the flag cannot be set.
  }
  const { include, exclude } = dataset;
  return event === "pageview" && ((include && !matchesPage(include)) || (exclude && matchesPage(exclude))) ? "exclusion rule" : "";
}
