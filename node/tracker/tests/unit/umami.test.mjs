// Compatibility with Umami's documented script. Clicks need a real page, so the browser tests cover them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "./browser.mjs";

const load = (data = {}, { url = "https://example.com/shop?a=1#top", ...options } = {}) =>
  open(url, { script: "umami.js", data: { websiteId: "site-1", ...data }, ...options });
const urls = (page) => page.bodies("pageview").map((body) => body.u.replace("https://example.com", ""));

test("the first page view goes to the script's folder or to data-host-url", () => {
  const page = load({ tag: "b" }, { referrer: "https://search.example/" });
  page.runAgain();
  assert.deepEqual(
    page.sent.map(({ to }) => to),
    ["https://stats.example.org/js/api/event"],
  );
  const [{ id, ...rest }] = page.bodies();
  assert.deepEqual(rest, {
    n: "pageview",
    u: "https://example.com/shop?a=1",
    d: "umami:site-1",
    r: "https://search.example/",
    w: 1440,
    l: "de-DE",
    p: { tag: "b" },
    title: "Home",
  });
  assert.equal(load({ hostUrl: "https://collect.example/" }).sent[0].to, "https://collect.example/api/event");
});

test("route changes count once their title is set, but anchors do not count", async () => {
  const page = load();
  page.hash("#reviews");
  page.go("/cart");
  page.setTitle("Cart");
  await page.elapse(300);
  assert.equal(page.bodies("pageview")[1].title, "Cart");
  page.window.history.replaceState(null, "", "/cart?step=2");
  page.window.history.replaceState(null, "", "/cart?step=2");
  page.hash("#/pay");
  page.window.umami.track("Pay");
  assert.deepEqual(urls(page), ["/shop?a=1", "/cart", "/cart?step=2", "/cart?step=2#/pay"]);
  assert.deepEqual([page.bodies().at(-1).n, page.bodies().at(-1).h], ["Pay", 1]);
});

test("the query string and the fragment can be excluded", async () => {
  const page = load({ excludeSearch: "true", excludeHash: "true" });
  page.go("/shop?a=2#/route");
  await page.elapse(300);
  assert.deepEqual(urls(page), ["/shop"]);
});

test("attributes and flags turn tracking off", async () => {
  const before = (window) => Object.assign(window.navigator, { doNotTrack: "1" });
  for (const [data, options, count] of [
    [{ domains: "a.example, example.com" }, {}, 2],
    [{ domains: "a.example" }, {}, 0],
    [{ autoTrack: "false" }, {}, 1],
    [{ websiteId: undefined }, {}, 0],
    [{}, { before }, 2],
    [{ doNotTrack: "true" }, { before }, 0],
    [{}, { storage: { "umami.disabled": "1" } }, 0],
    [{}, { storage: null }, 2],
  ]) {
    const page = load(data, options);
    await page.window.umami.track("Click");
    assert.equal(page.sent.length, count, JSON.stringify([data, options]));
  }
});

test("track accepts nothing, a name, a payload or a function", async () => {
  const page = load({ autoTrack: "false" });
  const { track } = page.window.umami;
  await track();
  await track("Signup", { plan: "pro" });
  await track({ website: "site-2", url: "/own", title: "Own", hostname: "www.example.com" });
  await track((payload) => ({ ...payload, name: "Changed", url: "/changed" }));
  assert.deepEqual(
    page
      .bodies()
      .filter((body) => body.n !== "engagement")
      .map((body) => [body.n, body.d, body.u, body.title, body.p]),
    [
      ["pageview", "umami:site-1", "https://example.com/shop?a=1", "Home", {}],
      ["Signup", "umami:site-1", "https://example.com/shop?a=1", undefined, { plan: "pro" }],
      ["pageview", "umami:site-2", "https://www.example.com/own", "Own", {}],
      ["Changed", "umami:site-1", "https://example.com/changed", undefined, {}],
    ],
  );
});

test("revenue needs a currency, and comes with its order and items", async () => {
  const page = load({ autoTrack: "false" });
  const items = [{ id: "MUG", price: 19.9 }];
  await page.window.umami.track("Buy", { revenue: 19.9, currency: "EUR", order_id: 1001, items, coupon: "A" });
  await page.window.umami.track("Quote", { revenue: 5 });
  const [sale, quote] = page.bodies();
  assert.deepEqual([sale.$, sale.order_id, sale.items, sale.p], [{ amount: 19.9, currency: "EUR" }, 1001, items, { coupon: "A" }]);
  assert.deepEqual([quote.$, quote.p], [undefined, { revenue: 5 }]);
});

test("identify sets the user of later events, and session data is not sent", async () => {
  const page = load({ autoTrack: "false" });
  const { identify, track } = page.window.umami;
  await identify("ada", { email: "ada@example.com" });
  await identify({ plan: "pro" });
  await track("A");
  await identify({ id: 7 });
  await identify(null);
  await track("B");
  const sent = page.bodies().map((body) => [body.n, body.user_id, body.p]);
  assert.deepEqual(sent, [
    ["identify", "ada", {}],
    ["A", "ada", {}],
    ["identify", 7, {}],
    ["B", undefined, {}],
  ]);
});

test("data-before-send can change or drop a payload, and its errors do not reach the page", async () => {
  const filter = async (type, payload) => {
    if (payload.name === "Fail") throw new Error("broken");
    return type === "event" && !payload.name && { ...payload, url: "/masked" };
  };
  const page = load({ beforeSend: "filter" }, { before: (window) => Object.assign(window, { filter }) });
  await page.window.umami.track("Drop");
  await page.window.umami.track("Fail");
  await page.window.umami.identify("ada");
  page.wait(2_000);
  page.fire("pagehide");
  assert.deepEqual(
    page.bodies().map((body) => `${body.n} ${body.u}`),
    ["pageview https://example.com/masked", "engagement https://example.com/masked"],
  );
});
