// `data-404`: sends a `404` event if the loaded page is missing.

import type { ModuleContext } from "../module";
import { onLoadedView } from "./support/page";

export default function watchMissingPage(...context: ModuleContext): void {
  const [, settings, api] = context;
  const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  // Some browsers do not expose the status, so an error template can also state that the page is missing.
  if (settings[404] !== "true" && navigation?.responseStatus !== 404) return;
  onLoadedView(context, (view) => api("404", { url: view.u, interactive: false }));
}
