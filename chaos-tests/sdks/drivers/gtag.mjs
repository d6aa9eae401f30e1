// A browser SDK for GA4's `/g/collect`. Google does not publish `gtag.js` as a package.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { runInNewContext } from "node:vm";
import { ORDER } from "../support/scenario.mjs";

const SCRIPT = readFileSync(createRequire(import.meta.url).resolve("@minimal-analytics/ga4"), "utf8");

// The SDK passes parameters on unchanged, so they have the protocol's names.
const PURCHASE = {
  "ep.transaction_id": ORDER.id,
  "epn.value": ORDER.total,
  cu: ORDER.currency,
  ...Object.fromEntries(
    ORDER.items.map((item, index) => [
      `pr${index + 1}`,
      `id${item.id}~nm${item.name}~ca${item.category}~pr${item.price}~qt${item.quantity}`,
    ]),
  ),
};

export async function sendWithGtag({ proxy, source, steps }) {
  const settings = { trackingId: source.public_id, analyticsEndpoint: `${proxy.url.origin}/g/collect`, defineGlobal: true };
  const browsers = new Map();
  for (const { device, action, url, user } of steps) {
    if (!browsers.has(device)) browsers.set(device, new Browser(device.userAgent, settings));
    const browser = browsers.get(device);
    const event = user ? { uid: user } : {};
    if (action === "page") browser.open(url).track({ event });
    if (action === "login") browser.window.track({ type: "login", event });
    if (action === "order") browser.window.track({ type: "purchase", event: { ...event, ...PURCHASE } });
    await Promise.all(browser.beacons);
  }
}

/** The parts of a browser that the SDK uses. Its storage outlives a page. */
class Browser {
  beacons = [];
  #globals;

  constructor(userAgent, settings) {
    this.#globals = {
      minimalAnalytics: settings,
      localStorage: createStorage(),
      sessionStorage: createStorage(),
      screen: { width: 1280, height: 800 },
      navigator: {
        language: "en-GB",
        sendBeacon: (url) => {
          const headers = { "user-agent": userAgent, origin: this.window.document.location.origin };
          this.beacons.push(fetch(url, { method: "POST", headers }));
          return true;
        },
      },
      addEventListener() {},
      URLSearchParams,
    };
  }

  /** Loads a page with the SDK and returns its window. */
  open(url) {
    const referrer = this.window?.document.location.href ?? "";
    const window = { ...this.#globals, document: { location: new URL(url), referrer, title: "Shop", addEventListener() {} } };
    this.window = Object.assign(window, { window, self: window });
    runInNewContext(SCRIPT, window);
    return window;
  }
}

function createStorage() {
  const items = new Map();
  return { getItem: (key) => items.get(key) ?? null, setItem: (key, value) => items.set(key, value) };
}
