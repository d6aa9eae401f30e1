// Compatibility with Matomo's documented JavaScript API. Clicks need a real page, so the browser tests cover them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "./browser.mjs";
import { CookieJar } from "./cookie_jar.mjs";

const snippet = [
  ["setTrackerUrl", "//collect.example.org/matomo.php"],
  ["setSiteId", 7],
];

/** Opens a page whose queue has these commands, followed by the settings as in Matomo's snippet. */
function load(commands, { before, ...options } = {}) {
  const page = open("https://example.com/shop?a=1#top", {
    script: "matomo.js",
    data: {},
    ...options,
    before(window) {
      window._paq = [...commands, ...snippet];
      before?.(window);
    },
  });
  return { ...page, push: (...command) => page.window._paq.push(command), names: () => page.bodies().map((body) => body.n) };
}

const cookieNames = (page) => page.cookies.stored.map(({ name }) => name).sort();

test("queued settings apply before queued events, which go to the tracker URL's host", () => {
  const page = load([["trackPageView"], ["setUserId", 42]], { referrer: "https://search.example/" });
  assert.equal(page.sent[0].to, "https://collect.example.org/api/event");
  const [{ id, visitor, ...rest }] = page.bodies();
  assert.match(visitor, /^[0-9a-f]{16}$/);
  assert.deepEqual(rest, {
    n: "pageview",
    u: "https://example.com/shop?a=1",
    d: "matomo:7",
    r: "https://search.example/",
    w: 1440,
    l: "de-DE",
    p: {},
    user_id: "42",
    title: "Home",
  });
  page.runAgain();
  page.go("/next");
  assert.equal(page.sent.length, 1, "only trackPageView counts a page");
});

test("events that are pushed after the script has loaded wait for the site", () => {
  const page = open("https://example.com/", { script: "matomo.js", data: {} });
  page.window._paq.push(["trackPageView"], ["setSiteId", "3"]);
  assert.equal(page.sent.length, 0);
  page.window._paq.push(["setTrackerUrl", "/stats/piwik.php"]);
  assert.deepEqual([page.sent[0].to, page.sent[0].body.d], ["https://example.com/stats/api/event", "matomo:3"]);
});

test("a single-page app sets the URL, title, referrer, user and dimensions", () => {
  const page = load([["setUserId", "ada"], ["setCustomDimension", 1, "pro"], ["setCustomDimension", 2, "x"], ["trackPageView"]]);
  page.push("setCustomUrl", "/cart");
  page.push("setDocumentTitle", "Cart");
  page.push("setReferrerUrl", "https://example.com/shop");
  page.push("resetUserId");
  page.push("deleteCustomDimension", 2);
  page.wait(5_000);
  page.push("trackPageView", null, { dimension3: "once", other: 1 });
  const { u, title, r, user_id, p } = page.bodies("pageview")[1];
  assert.deepEqual([u, title, r, user_id], ["https://example.com/cart", "Cart", "https://example.com/shop", undefined]);
  assert.deepEqual(p, { dimension1: "pro", dimension3: "once" });
  const [engagement] = page.bodies("engagement");
  assert.deepEqual([engagement.u, engagement.e, engagement.visitor], ["https://example.com/shop?a=1", 5_000, page.bodies()[0].visitor]);
});

test("events, goals, searches and links become Ringtail's events", () => {
  const page = load([
    ["trackEvent", "Video", "Play", "Intro", 0],
    ["trackEvent", "Video", "engagement"],
    ["trackGoal", 2, 9.5],
    ["trackGoal", 3],
    ["trackSiteSearch", "mug", false, 0],
    ["trackLink", "/a.pdf?signature=1", "download"],
    ["trackLink", "https://other.example/", "link"],
  ]);
  assert.deepEqual(
    page.bodies().map((body) => [body.n, body.p, body.$ ?? body.search_term]),
    [
      ["Play", { category: "Video", label: "Intro", value: 0 }, undefined],
      ["Video: engagement", { category: "Video" }, undefined],
      ["Goal 2", {}, { amount: 9.5, currency: "XXX" }],
      ["Goal 3", {}, undefined],
      ["search", { results: 0 }, "mug"],
      ["File Download", { url: "https://example.com/a.pdf" }, undefined],
      ["Outbound Link: Click", { url: "https://other.example/" }, undefined],
    ],
  );
});

test("only an order has revenue, and it empties the cart", () => {
  const page = load([
    ["setEcommerceView", "MUG", "Mug", ["Kitchen", "Gifts"], 19.9],
    ["trackPageView"],
    ["addEcommerceItem", "OLD"],
    ["clearEcommerceCart"],
    ["addEcommerceItem", "MUG", "Mug", false, 19.9, 1],
    ["addEcommerceItem", "MUG", "Mug", false, 19.9, "2"],
    ["addEcommerceItem", 5, "Pot"],
    ["removeEcommerceItem", "5"],
    ["trackEcommerceCartUpdate", 39.8],
    ["trackEcommerceOrder", 1001, 39.8, 30],
    ["trackEcommerceCartUpdate", 0],
    ["trackPageView"],
  ]);
  assert.deepEqual(page.names(), ["pageview", "view_item", "add_to_cart", "purchase", "engagement", "pageview"]);
  const [, view, cart, order] = page.bodies();
  const items = [{ id: "MUG", name: "Mug", price: "19.9", quantity: 2 }];
  assert.deepEqual([view.items, view.i], [[{ id: "MUG", name: "Mug", category: "Kitchen", price: "19.9" }], false]);
  assert.deepEqual([cart.items, cart.$], [items, undefined]);
  assert.deepEqual([order.items, order.$, order.order_id], [items, { amount: 39.8, currency: "XXX" }, "1001"]);
});

test("required consent holds events and cookies, and can be remembered and withdrawn", () => {
  const cookies = new CookieJar();
  const visit = () => load([["trackPageView"], ["requireConsent"]], { cookies });
  const first = visit();
  assert.deepEqual([first.names(), cookieNames(first)], [[], []]);
  first.push("rememberConsentGiven", 2);
  assert.deepEqual([first.names(), first.bodies()[0].consent], [["pageview"], true]);
  assert.match(cookies.stored.find(({ name }) => name === "mtm_consent").line, /Max-Age=7200;/);
  const second = visit();
  assert.equal(second.bodies()[0].visitor, first.bodies()[0].visitor);
  second.push("forgetConsentGiven");
  second.push("trackGoal", 1);
  assert.deepEqual([second.names(), cookieNames(second), visit().names()], [["pageview"], ["mtm_consent_removed"], []]);
});

test("an opt-out lasts until it is forgotten, which is not consent", () => {
  const cookies = new CookieJar();
  load([["optUserOut"]], { cookies });
  const page = load([["trackPageView"]], { cookies });
  assert.deepEqual([page.names(), page.window.Matomo.getAsyncTracker().isUserOptedOut()], [[], true]);
  page.push("forgetUserOptOut");
  assert.equal(page.bodies()[0].consent, undefined);
  assert.deepEqual(load([["trackPageView"]], { cookies }).names(), ["pageview"]);
});

test("Do Not Track counts only if the page asks for it, and callbacks still run", () => {
  const before = (window) => Object.assign(window.navigator, { doNotTrack: "1" });
  assert.equal(load([["trackPageView"]], { before }).sent.length, 1);
  let calls = 0;
  const page = load(
    [
      ["trackGoal", 1, 0, {}, () => calls++],
      ["setDoNotTrack", true],
    ],
    { before },
  );
  assert.deepEqual([page.names(), cookieNames(page), calls], [[], [], 1]);
});

test("without cookies or cookie consent, events have no visitor", () => {
  for (const command of ["disableCookies", "requireCookieConsent"]) {
    const page = load([["trackPageView"], [command]]);
    assert.deepEqual([page.bodies()[0].visitor, cookieNames(page)], [undefined, []]);
    page.push("rememberCookieConsentGiven");
    const next = load([["requireCookieConsent"], ["trackPageView"]], { cookies: page.cookies });
    assert.ok(next.bodies()[0].visitor);
    next.push("forgetCookieConsentGiven");
    assert.deepEqual(cookieNames(next), []);
  }
});

test("a returning visitor keeps the ID in Matomo's cookie", () => {
  const cookies = new CookieJar();
  cookies.write("example.com", "_pk_id.7.1fff=0123456789abcdef.1700000000.");
  assert.equal(load([["trackPageView"]], { cookies }).bodies()[0].visitor, "0123456789abcdef");
});

test("functions get the tracker, and nothing that a page pushes throws", () => {
  let visitor;
  const page = load([
    null,
    [],
    ["HeatmapSessionRecording::disable"],
    ["trackEvent", "Category"],
    [() => assert.fail("the page's error")],
    [
      function () {
        visitor = this.getVisitorId();
        this.enableHeartBeatTimer(5);
        this.trackPageView("Own title");
      },
    ],
  ]);
  page.window._paq.push(undefined, 5, ["setDomains"], ["__proto__"]);
  page.window.Matomo.addPlugin("a", {});
  assert.deepEqual(
    page.bodies().map((body) => [body.title, body.visitor]),
    [["Own title", visitor]],
  );
});

test("further trackers have their own site, but must use the same server", () => {
  const matomoAsyncInit = (window) => () => window.Matomo.getTracker("https://collect.example.org/matomo.php", 9).trackGoal(1);
  const page = load([["trackPageView"], ["addTracker", snippet[0][1], 8], ["addTracker", "https://other.example/matomo.php", 1]], {
    before: (window) => Object.assign(window, { matomoAsyncInit: matomoAsyncInit(window) }),
  });
  page.push("trackGoal", 2);
  const sent = page.bodies().map((body) => `${body.d.slice(7)} ${body.n}`);
  assert.deepEqual(sent, ["7 pageview", "8 pageview", "9 Goal 1", "7 Goal 2", "8 Goal 2"]);
  assert.match(page.logged[0], /other\.example/);
});
