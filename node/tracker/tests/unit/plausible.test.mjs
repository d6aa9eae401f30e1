// Compatibility with Plausible's documented behaviour. Clicks and forms need a real page, so the browser tests cover them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "./browser.mjs";

const load = (url, options = {}) => open(url, { script: "plausible.js", ...options });
/** Injects options into the script, as the node does based on the script's file name. */
const served = (options) => (source) => source.replace('JSON.parse("{}")', JSON.stringify(options));
const sentEvents = (page) => page.bodies().map((body) => [body.n, body.u]);
/** Simulates Plausible's inline snippet. */
const snippet = (options) => (window) => {
  const calls = [];
  window.plausible = Object.assign((...call) => calls.push(call), { q: calls, o: options });
};

test("the snippet with data-domain sends events to the script's host", () => {
  const page = load("https://example.com/shop?utm_source=news", { referrer: "https://search.example/" });
  const { to, request, body } = page.sent[0];
  assert.equal(to, "https://stats.example.org/api/event");
  assert.equal(typeof request.body, "string", "is sent as text/plain");
  const { id, ...rest } = body;
  assert.match(id, /^[0-9a-f]{8}-/);
  assert.deepEqual(rest, {
    n: "pageview",
    u: "https://example.com/shop?utm_source=news",
    d: "example.com",
    r: "https://search.example/",
    w: 1440,
    l: "de-DE",
    p: {},
  });
  page.go("/a");
  assert.equal(page.bodies("pageview").length, 2);
});

test("without data-domain, tracking starts at plausible.init, called before or after the script loads", () => {
  const late = load("https://example.com/", { data: {} });
  late.window.plausible("early");
  assert.equal(late.sent.length, 0);
  late.window.plausible.init({ customProperties: { author: "Jane" } });
  assert.deepEqual(
    late.bodies().map((body) => [body.n, body.d, body.p]),
    [
      ["pageview", "example.com", { author: "Jane" }],
      ["early", "example.com", { author: "Jane" }],
    ],
  );
  const early = load("https://example.com/", { data: {}, before: snippet({ endpoint: "/stats/event" }) });
  assert.equal(early.sent[0].to, "/stats/event");
  assert.equal(early.window.plausible.l, true);
});

test("a site-specific script waits for plausible.init even with data-domain", () => {
  const page = load("https://blog.example.com/", { serve: served({ awaitsInit: true }) });
  assert.equal(page.sent.length, 0);
  page.window.plausible.init();
  assert.equal(page.sent[0].body.d, "example.com");
});

test("two scripts or two calls of init count once", () => {
  const page = load("https://example.com/");
  page.runAgain();
  assert.deepEqual(page.logged, []);
  page.window.plausible.init({ customProperties: { second: "1" } });
  assert.match(page.logged[0], /already initialized/);
  page.window.plausible("x");
  assert.deepEqual(
    page.bodies().map((body) => [body.n, body.p]),
    [
      ["pageview", {}],
      ["x", {}],
    ],
  );
});

test("properties are merged from attributes, options and the event, in rising priority", () => {
  const page = load("https://example.com/", {
    attributes: { "event-author": "Jane", "event-plan": "free" },
    before: snippet({ customProperties: (name) => ({ plan: "pro", event: name }) }),
  });
  page.window.plausible("Signup", { props: { plan: "team" }, meta: { old: "way" } });
  assert.deepEqual(
    page.bodies().map((body) => body.p),
    [
      { author: "Jane", plan: "pro", event: "pageview" },
      { author: "Jane", plan: "team", event: "Signup", old: "way" },
    ],
  );
});

test("an event carries its revenue, URL and interactive flag", () => {
  const page = load("https://example.com/");
  const revenue = { currency: "USD", amount: 10.29 };
  page.window.plausible("Purchase", { revenue, interactive: false, url: "https://example.com/thanks" });
  page.window.plausible("Old", { u: "https://example.com/old" });
  const [, purchase, old] = page.bodies();
  assert.deepEqual([purchase.$, purchase.i, purchase.u], [revenue, false, "https://example.com/thanks"]);
  assert.equal(old.u, "https://example.com/old");
});

test("transformRequest changes or drops events, and engagement uses the changed URL", () => {
  const transformRequest = (event) => (event.n === "secret" ? null : { ...event, u: event.u.replace(/\d+/, "ID") });
  const page = load("https://example.com/orders/17", { before: snippet({ transformRequest }) });
  const results = [];
  page.window.plausible("secret", { callback: (result) => results.push(result) });
  page.wait(4_000);
  page.fire("pagehide");
  assert.deepEqual(sentEvents(page), [
    ["pageview", "https://example.com/orders/ID"],
    ["engagement", "https://example.com/orders/ID"],
  ]);
  assert.deepEqual(results, [undefined]);
  assert.match(page.logged[0], /transformRequest/);
});

test("without autoCapturePageviews, the page sends its own page views", () => {
  const page = load("https://example.com/", { serve: served({ autoCapturePageviews: false }) });
  page.go("/a");
  assert.equal(page.sent.length, 0);
  page.window.plausible("pageview", { u: "https://example.com/custom" });
  assert.deepEqual(sentEvents(page), [["pageview", "https://example.com/custom"]]);
});

test("hash routing counts fragment changes", () => {
  const page = load("https://example.com/#/one", { serve: served({ hashBasedRouting: true }) });
  page.hash("#/two");
  assert.deepEqual(
    page.bodies("pageview").map((body) => [body.u, body.h]),
    [
      ["https://example.com/#/one", 1],
      ["https://example.com/#/two", 1],
    ],
  );
});

test("data-exclude and data-include filter page views but not other events", () => {
  const check = (path, data, expect) => {
    const page = load("https://example.com" + path, { data: { domain: "example.com", ...data } });
    assert.equal(page.sent.length, expect ? 1 : 0, `${path} ${JSON.stringify(data)}`);
    page.window.plausible("Signup");
    assert.equal(page.bodies("Signup").length, 1);
  };
  const rules = "/blog4, /rule/*, /how-to-*, /*/admin, /*/priv/*, /wp/**, /a.b";
  for (const path of ["/blog4", "/blog4/", "/rule/1", "/how-to-play", "/sites/admin", "/admin/priv/sites", "/wp/a/b.png", "/a.b"]) {
    check(path, { exclude: rules }, false);
    check(path, { include: rules }, true);
  }
  for (const path of ["/blog45", "/blog4/new", "/rule/4/details", "/rules", "/sites/2/admin", "/admin", "/page/wp", "/axb"]) {
    check(path, { exclude: rules }, true);
    check(path, { include: rules }, false);
  }
  check("/", { exclude: "/private, " }, true);
  check("/en/user/7/settings", { include: "/en**", exclude: "/en/user/*/settings" }, false);
  const routed = load("https://example.com/private", { data: { domain: "example.com", exclude: "/private" } });
  routed.wait(9_000);
  routed.go("/public");
  assert.deepEqual(sentEvents(routed), [["pageview", "https://example.com/public"]], "an excluded page reports no engagement");
});

test("opted-out browsers, automation and local pages are ignored, and the callback is called", () => {
  const check = (url, options, reason) => {
    const page = load(url, options);
    let calls = 0;
    page.window.plausible("Signup", { callback: (result) => (calls += result === undefined ? 1 : 100) });
    assert.deepEqual([page.sent.length, calls], [0, 1], reason);
    assert.match(page.logged[0], new RegExp(reason));
  };
  const automated = (window) => {
    window.navigator.webdriver = true;
  };
  check("https://example.com/", { storage: { plausible_ignore: "true" } }, "localStorage flag");
  check("http://localhost:3000/", {}, "localhost");
  check("file:///tmp/page.html", {}, "localhost");
  check("https://example.com/", { before: automated }, "automation");
  const tested = (window) => {
    automated(window);
    window.__plausible = true;
  };
  assert.equal(load("https://example.com/", { before: tested }).sent.length, 1);
  const local = { serve: served({ captureOnLocalhost: true }), before: automated };
  assert.equal(load("http://localhost:3000/", local).sent.length, 1);
  const quiet = load("http://localhost:3000/", { before: snippet({ logging: false }) });
  assert.deepEqual(quiet.logged, []);
});

test("the callback receives the status or the error", async () => {
  const outcomes = [202, 400, new Error("offline")];
  const page = load("https://example.com/", { respond: (_body, n) => outcomes[n - 2] ?? 202 });
  const results = [];
  for (const name of ["a", "b", "c"]) page.window.plausible(name, { callback: (result) => results.push(result) });
  await page.settle();
  assert.deepEqual(
    results.map((result) => result.status),
    [202, 400, undefined],
  );
  assert.match(String(results[2].error), /offline/);
});

test("null options are accepted, also in the queue", () => {
  const before = (window) => {
    snippet()(window);
    window.plausible("Queued", null);
    window.plausible("Next");
  };
  const page = load("https://example.com/", { before });
  page.window.plausible("Direct", null);
  assert.deepEqual(
    page.bodies().map((body) => body.n),
    ["pageview", "Queued", "Next", "Direct"],
  );
});
