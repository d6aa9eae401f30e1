// A drop-in replacement for Umami's script. It has the same attributes and global, and uses Ringtail's delivery.

import { deliver } from "./delivery";
import { watchEngagement } from "./engagement";
import { dataset } from "./script_element";
import { configure } from "./settings";
import { identify, track } from "./umami/event";
import { flushView, watchPages } from "./umami/pages";

declare global {
  interface Window {
    umami?: { track: typeof track; identify: typeof identify };
  }
}

const eventAttribute = "data-umami-event";

/** A page view that waits for its title is sent first, so that events keep their order. */
const api: NonNullable<Window["umami"]> = {
  track(...call) {
    flushView();
    return track(...call);
  },
  identify(...call) {
    flushView();
    return identify(...call);
  },
};

function trackClick({ target }: Event): void {
  const element = target instanceof Element && target.closest(`[${eventAttribute}]`);
  const name = element && element.getAttribute(eventAttribute);
  if (!name) return;
  const data: Record<string, string> = {};
  for (const attribute of Array.from(element.attributes)) {
    if (attribute.name.startsWith(eventAttribute + "-")) data[attribute.name.slice(eventAttribute.length + 1)] = attribute.value;
  }
  api.track(name, data);
}

// If the page includes the script twice, only the first copy runs. An element with the ID `umami` is also a global.
if (!window.umami?.track) {
  window.umami = api;
  // Umami also counts on localhost.
  configure({ local: "" });
  watchEngagement(deliver);
  if (dataset.autoTrack !== "false") {
    watchPages();
    // Listen in the capture phase, because the page's own code may stop propagation.
    document.addEventListener("click", trackClick, true);
  }
}
