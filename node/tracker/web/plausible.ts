// A drop-in replacement for Plausible's script. It has the same attributes, options and global, and uses Ringtail's delivery.

import { deliver, resume } from "./delivery";
import { watchEngagement } from "./engagement";
import { watchActions } from "./plausible/clicks";
import { track } from "./plausible/event";
import { configure, type EventOptions, isComplete, type Options, options } from "./plausible/options";
import { watchRoutes } from "./routes";

type Api = ((name: string, eventOptions?: EventOptions | null) => void) & {
  /** `q` holds the calls made before the script loaded, and `o` holds the options of an early `init` call. */
  q?: Parameters<Api>[];
  o?: Partial<Options>;
  init?: (overrides?: Partial<Options>) => void;
  /** Plausible's flag for "loaded", which installation checkers look for. */
  l?: boolean;
};

declare global {
  interface Window {
    plausible?: Api;
  }
}

function init(overrides: Partial<Options> = {}): void {
  const before = window.plausible!;
  if (before.l) {
    console.warn("Plausible is already initialized");
    return;
  }
  configure(overrides);
  resume(options.endpoint);
  watchEngagement(deliver);
  watchActions();
  if (options.autoCapturePageviews !== false) watchRoutes(track, !!options.hashBasedRouting);

  const api: Api = (name, eventOptions) => track(name, eventOptions);
  api.init = init;
  api.l = true;
  window.plausible = api;
  for (const call of before.q || []) api(...call);
}

// If the page includes the script twice, only the first copy runs.
if (!(window.plausible && window.plausible.l)) {
  // Calls made before `init` are queued, like those made before the script loaded.
  const calls: Parameters<Api>[] = [];
  const waiting: Api = window.plausible || Object.assign((...call: Parameters<Api>) => void calls.push(call), { q: calls });
  waiting.init = init;
  window.plausible = waiting;
  if (waiting.o || isComplete) init(waiting.o);
}
