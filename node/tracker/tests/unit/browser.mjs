// A minimal fake browser for the built tracker. Tests control its clock, network and storage.

import { webcrypto } from "node:crypto";
import { readFileSync } from "node:fs";
import vm from "node:vm";
import { transformSync } from "esbuild";
import { CookieJar } from "./cookie_jar.mjs";

export const scriptUrl = (name) => new URL(`../../dist/${name}`, import.meta.url);
/** `vm` supports `import()` only with an experimental flag, so the fake window provides `importModule`. */
const sourceOf = (name) => readFileSync(scriptUrl(name), "utf8").replace("import(", "importModule(");

class Target {
  #listeners = new Map();
  addEventListener = (type, listener) => {
    this.#listeners.set(type, [...(this.#listeners.get(type) ?? []), listener]);
  };
  fire(type, event = {}) {
    for (const listener of this.#listeners.get(type) ?? []) listener({ type, ...event });
  }
}

/** Creates the script element. `data` holds its `data-…` attributes. */
function scriptElement(data, attributes) {
  const own = Object.entries(data).map(([name, value]) => [`data-${name}`, value]);
  const all = new Map([...own, ...Object.entries(attributes)]);
  return {
    src: "https://stats.example.org/js/script.js",
    dataset: data,
    attributes: [...all].map(([name, value]) => ({ name, value })),
    getAttribute: (name) => all.get(name) ?? null,
  };
}

/**
 * Opens a page and runs a tracker script in it.
 *
 * - `data` and `attributes` are the attributes of the script element.
 * - `serve(source)` transforms the script as the node would.
 * - `respond(body, n)` returns the status of the nth request, or an Error.
 * - `storage` is an object that can be shared between pages, or `null` if storage is blocked.
 * - `cookies` is a `CookieJar` that can be shared between pages.
 * - `download(url)` returns a promise that delays a module or makes it fail.
 * - `before(window)` runs before the script.
 */
export function open(
  url,
  {
    script = "ringtail.js",
    data = { domain: "example.com" },
    attributes = {},
    serve = (source) => source,
    respond = () => 202,
    storage = {},
    visible = true,
    referrer = "",
    cookies = new CookieJar(),
    download = () => {},
    before,
  } = {},
) {
  const events = new Target();
  const documentEvents = new Target();
  const sent = [];
  const timers = new Map();
  const logged = [];
  const imported = [];
  const observers = [];
  let now = 1_700_000_000_000;
  let timerId = 0;
  let focused = true;

  const location = new URL(url);
  class Element {
    constructor(href) {
      this.link = new URL(href, location);
    }
    closest() {
      return this.link;
    }
  }
  const document = {
    currentScript: scriptElement(data, attributes),
    hidden: !visible,
    hasFocus: () => focused,
    referrer,
    title: "Home",
    baseURI: url,
    get cookie() {
      return cookies.read(location.hostname);
    },
    set cookie(line) {
      cookies.write(location.hostname, line);
    },
    documentElement: { scrollHeight: 4000 },
    body: { scrollHeight: 1000 },
    addEventListener: documentEvents.addEventListener,
  };
  const window = {
    document,
    location,
    Element,
    URL,
    URLSearchParams,
    Blob,
    // This sends each event at once and alone. Tests of lists install the real function.
    queueMicrotask: (run) => run(),
    performance: { getEntriesByType: () => [] },
    MutationObserver: class {
      constructor(listener) {
        this.observe = () => observers.push(listener);
      }
    },
    importModule: async (from) => {
      imported.push(from);
      await download(from);
      const { code } = transformSync(sourceOf(from.split("/").pop()), { format: "iife", globalName: "exported" });
      return vm.runInContext(code + "exported", context);
    },
    Date: { now: () => now },
    crypto: webcrypto,
    screen: { width: 1440 },
    navigator: { language: "de-DE" },
    innerHeight: 1000,
    scrollY: 0,
    console: { info: (...words) => logged.push(words.join(" ")), warn: (...words) => logged.push(words.join(" ")) },
    history: {
      pushState: (_state, _title, to) => {
        location.href = new URL(to, location).href;
      },
    },
    addEventListener: events.addEventListener,
    setTimeout: (run, ms) => {
      timers.set(++timerId, { run, at: now + ms });
      return timerId;
    },
    clearTimeout: (id) => timers.delete(id),
    fetch: (to, request) => {
      const body = JSON.parse(request.body);
      sent.push({ to, request, body });
      const outcome = respond(body, sent.length);
      return outcome instanceof Error ? Promise.reject(outcome) : Promise.resolve({ status: outcome });
    },
    get localStorage() {
      if (storage === null) throw new Error("SecurityError");
      return storage;
    },
  };
  window.history.replaceState = window.history.pushState;
  window.window = window;
  before?.(window);
  const context = vm.createContext(window);
  const run = () => vm.runInContext(serve(sourceOf(script)), context);
  run();

  const settle = () => new Promise((resolve) => setImmediate(resolve));
  return {
    window,
    sent,
    logged,
    imported,
    cookies,
    setTitle: (title) => {
      document.title = title;
      for (const listener of observers) listener();
    },
    storage,
    settle,
    runAgain: run,
    bodies: (name) => sent.map((request) => request.body).filter((body) => !name || body.n === name),
    go: (to) => window.history.pushState(null, "", to),
    back: (to) => {
      location.href = new URL(to, location).href;
      events.fire("popstate");
    },
    hash: (to) => {
      location.hash = to;
      events.fire("hashchange");
    },
    fire: (type, event) => events.fire(type, event),
    click: (href, event = {}) => documentEvents.fire("click", { target: new Element(href), button: 0, ...event }),
    wait: (ms) => {
      now += ms;
    },
    scroll: (to) => {
      window.scrollY = to;
      events.fire("scroll");
    },
    focus: (has) => {
      focused = has;
      events.fire(has ? "focus" : "blur");
    },
    show: (isVisible) => {
      document.hidden = !isVisible;
      documentEvents.fire("visibilitychange");
    },
    /** Runs the timers that are due within `ms` in order, and lets responses arrive between them. */
    async elapse(ms) {
      const end = now + ms;
      for (;;) {
        await settle();
        const due = [...timers].filter(([, timer]) => timer.at <= end).sort((a, b) => a[1].at - b[1].at)[0];
        if (!due) break;
        timers.delete(due[0]);
        now = Math.max(now, due[1].at);
        due[1].run();
      }
      now = end;
    },
    waitingTimers: () => timers.size,
  };
}

/** Opens a page with these `data-…` attributes, and waits for the modules that are not delayed. */
export async function load(data, { url = "https://example.com/", ...options } = {}) {
  const page = open(url, { data: { domain: "example.com", ...data }, ...options });
  await page.settle();
  return page;
}
