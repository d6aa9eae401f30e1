// `data-vitals`: sends the Core Web Vitals of the loaded page when the visitor leaves or hides it.

import { type Metric, onCLS, onINP, onLCP } from "web-vitals";
import type { Beacon, ModuleContext } from "../module";
import { eventOnPage, onLoadedView } from "./support/page";

export default function watchVitals(...context: ModuleContext): void {
  const [, , , submit] = context;
  const recorded = new Set<string>();
  let unsent: Beacon["vitals"];

  const record = ({ name, value, navigationType }: Metric): void => {
    // CLS and INP are reported again if they grow after the visitor returns to the tab, but a sample cannot be replaced.
    if (recorded.has(name) || navigationType === "back-forward-cache") return;
    recorded.add(name);
    unsent = { ...unsent, [name.toLowerCase()]: Number(value.toFixed(name === "CLS" ? 3 : 0)) };
  };
  onLCP(record);
  onINP(record);
  onCLS(record);

  onLoadedView(context, (view) => {
    // The library reports in the capture phase of this event, so its values are complete here.
    document.addEventListener("visibilitychange", () => {
      if (!document.hidden || !unsent) return;
      submit({ ...eventOnPage(view, "engagement"), e: 0, vitals: unsent });
      unsent = undefined;
    });
  });
}
