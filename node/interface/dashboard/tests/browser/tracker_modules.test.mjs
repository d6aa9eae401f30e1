// The tracker's modules and its npm package, in a real browser and against a real node.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { cp, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { node } from "./support/default_node.mjs";
import { importEvents } from "./support/past_events.mjs";
import { userAgent } from "./support/staff.mjs";
import { openTrackedSite } from "./support/tracked_site.mjs";
import { eventually } from "./support/wait.mjs";

const head = (domain, attributes, source = `${node.url}/js/ringtail.js`) => `<!doctype html><link rel="icon" href="data:,">
  <script>window.ringtail = window.ringtail || function () { (ringtail.q = ringtail.q || []).push(arguments) }</script>
  <script defer data-domain="${domain}" ${attributes} src="${source}"></script>`;
const call = (page, ...words) => page.evaluate((words) => window.ringtail(...words), words);

describe("the tracker's modules", () => {
  test("a reloaded order counts once, and an order beyond the keepalive limit is delivered", async (t) => {
    const html = `${head("reload.test", "")}<script>ringtail("purchase", { order_id: 1001, revenue: { amount: 24, currency: "USD" } })</script>`;
    const { url, page, context, eventAfter, expectReport } = await openTrackedSite(t, "reload.test", () => html);
    for (let load = 0; load < 3; load++) await eventAfter("purchase", () => page.goto(url));
    await expectReport(["pageviews", "orders", "gross_revenue", "total_revenue"], [], [[3, 1, 24, 24]]);

    await node.api("PATCH", "/api/v1/sites/reload.test", { currency: "USD" });
    const items = Array.from({ length: 200 }, (_, id) => ({ id, name: "鍋".repeat(60), category: "鍋".repeat(60), price: 1 }));
    const order = { order_id: "large", items, revenue: { amount: 200, currency: "EUR", rate: 1.5 } };
    assert.ok(Buffer.byteLength(JSON.stringify(order)) > 65_536);
    await eventAfter("purchase", () => call(page, "purchase", order));
    await expectReport(["orders", "gross_revenue", "item_quantity"], [], [[2, 324, 200]]);
    assert.deepEqual(await context.storageState(), { cookies: [], origins: [] });
  });

  test("the cookie follows consent, recognises a returning visitor and ends with a logout", async (t) => {
    const html = `${head("return.test", "data-cookie data-consent")}<script>ringtail("identify", null)</script>`;
    const { url, page, context, eventAfter, expectReport } = await openTrackedSite(t, "return.test", () => html);
    const consent = () => eventAfter("pageview", () => call(page, "consent", true));
    await page.goto(url);
    await page.waitForFunction(() => window.ringtail.link);
    assert.deepEqual(await context.cookies(), []);
    const { visitor } = await consent();
    await page.reload();
    assert.equal((await consent()).visitor, visitor);

    // A browser cannot set an event's time, so the earlier visit is imported.
    const time = new Date(Date.now() - 86_400_000).toISOString();
    await importEvents(node, "return.test", [{ url, visitor, time, user_agent: userAgent }]);
    await expectReport(
      ["pageviews"],
      ["visit:visitor_type"],
      [
        ["new", 1],
        ["returning", 2],
      ],
    );

    assert.equal((await eventAfter("identify", () => call(page, "identify", "ann"))).visitor, visitor);
    await call(page, "identify", null);
    await eventAfter("pageview", () => call(page, "pageview"));
    await eventAfter("identify", () => call(page, "identify", "ann"));
    await expectReport(["visitors", "users"], [], [[2, 1]]);
    await call(page, "consent", false);
    assert.deepEqual(await context.cookies(), []);
  });

  test("one visit spans subdomains and linked domains, by links and forms", async (t) => {
    const at = (host) => url.replace("linked.test", host) + "/";
    const html = () => `${head("linked.test", 'data-cookie="link.test,get.test,post.test"')}
      <a id="sub" href="${at("shop.linked.test")}">Shop</a> <a id="link" href="${at("link.test")}?a=b%20c#d">Link</a>
      <form action="${at("get.test")}"><button id="get" name="action" value="1">Get</button></form>
      <form action="${at("post.test")}" method="post"><button id="post">Post</button></form>`;
    const { url, page, context, eventAfter, expectReport } = await openTrackedSite(t, "linked.test", html);
    const { visitor } = await eventAfter("pageview", () => page.goto(at("www.linked.test") + "?utm_source=spring"));
    for (const [id, target] of Object.entries({
      sub: at("shop.linked.test"),
      link: at("link.test") + "?a=b%20c#d",
      get: at("get.test") + "?action=1",
      post: at("post.test"),
    })) {
      const view = await eventAfter("pageview", () => page.click("#" + id));
      assert.deepEqual([view.visitor, view.r, view.u, page.url()], [visitor, undefined, target.split("#")[0], target]);
    }
    assert.deepEqual((await context.cookies()).map(({ domain }) => domain).sort(), [
      ".get.test",
      ".link.test",
      ".linked.test",
      ".post.test",
    ]);
    await expectReport(["visitors", "visits", "pageviews"], ["visit:utm_source"], [["spring", 1, 1, 5]]);
  });

  test("titles, search terms and missing pages reach their reports", async (t) => {
    const start = head("details.test", "data-titles data-search data-404");
    const content = (path) => (path === "/gone" ? { status: 404, body: `${start}<title>Gone</title>` } : `${start}<title>Results</title>`);
    const { url, page, eventAfter, expectReport } = await openTrackedSite(t, "details.test", content);
    await eventAfter("404", () => page.goto(url + "/gone"));
    await eventAfter("pageview", () => page.goto(url + "/search?q=red+wok"));
    await page.evaluate(() => {
      history.pushState(null, "", "/wok");
      setTimeout(() => (document.title = "Wok <b>"), 20);
    });
    await expectReport(
      ["events"],
      ["event:page", "event:name", "event:title", "event:search_term"],
      [
        ["/gone", "404", "(none)", "(none)"],
        ["/gone", "pageview", "Gone", "(none)"],
        ["/search", "pageview", "Results", "red wok"],
        ["/wok", "pageview", "Wok <b>", "(none)"],
      ].map((row) => [...row, 1]),
    );
  });

  test("Web Vitals are sent once, for the page that was loaded", async (t) => {
    const html = `${head("vitals.test", "data-vitals data-cookie")}<h1 style="height: 300px">A heading</h1>
      <button onclick="for (const end = performance.now() + 120; performance.now() < end; ); this.append('!')">Slow</button>`;
    const { url, page, eventAfter, report } = await openTrackedSite(t, "vitals.test", (path) => (path === "/away" ? "Away" : html));
    const observed = (type) =>
      page.evaluate((type) => new Promise((resolve) => new PerformanceObserver(() => resolve()).observe({ type, buffered: true })), type);
    await eventAfter("pageview", () => page.goto(url + "/loaded"));
    await observed("largest-contentful-paint");
    await page.evaluate(() => {
      document.body.style.paddingTop = "200px";
      // Playwright does not report the requests of a page that is unloading.
      const { fetch } = window;
      window.fetch = (to, request) => {
        const { id, vitals } = JSON.parse(request.body);
        if (vitals) sessionStorage[id] = JSON.stringify(vitals);
        return fetch(to, request);
      };
    });
    await observed("layout-shift");
    await page.click("button");
    await observed("event");
    await eventAfter("pageview", () => page.evaluate(() => history.pushState(null, "", "/route")));
    await page.goto(url + "/away");
    await page.waitForFunction(() => sessionStorage.length);
    const [{ lcp, inp, cls }, ...others] = await page.evaluate(() => Object.values(sessionStorage).map((text) => JSON.parse(text)));
    assert.ok(lcp > 0 && inp >= 112 && cls > 0, `${lcp} ${inp} ${cls}`);
    assert.deepEqual(others, []);
    const measured = async () => (await report(["lcp_p75", "inp_p75", "cls_p75"], ["event:page"])).filter((row) => row[1] !== null);
    await eventually(measured, [["/loaded", lcp, inp, cls]]);
  });

  test("a shop with GA4 events needs no new code", async (t) => {
    const html = `${head("layer.test", "data-ecommerce")}<script>
      window.dataLayer = window.dataLayer || [];
      function gtag() { dataLayer.push(arguments) }
      const cart = { currency: "USD", value: 24, items: [{ item_id: 5, item_name: "Wok", price: "12.00", quantity: "2" }] };
      gtag("event", "view_item", cart);
      dataLayer.push({ ecommerce: null }, { event: "add_to_cart", ecommerce: cart });
      </script><button onclick="gtag('event', 'purchase', { ...cart, transaction_id: 'T1' })">Buy</button>`;
    const { url, page, eventAfter, expectReport } = await openTrackedSite(t, "layer.test", () => html);
    await eventAfter("add_to_cart", () => page.goto(url));
    await page.click("button");
    await expectReport(["events", "orders", "total_revenue"], [], [[4, 1, 24]]);
    await expectReport(["item_quantity", "item_revenue"], ["item:name"], [["Wok", 2, 24]]);
  });

  test("a site that proxies one file is counted, and the full script has its modules", async (t) => {
    let body;
    const html = head("proxy.test", `data-cookie data-vitals data-api="${node.url}/api/event"`, "/stats.js");
    const content = (path) => ({ "/": html, "/stats.js": { body, type: "text/javascript" } })[path] ?? { status: 404 };
    const { url, page, eventAfter } = await openTrackedSite(t, "proxy.test", content);
    for (const name of ["ringtail.js", "ringtail.full.js"]) {
      body = await (await fetch(`${node.url}/js/${name}`)).text();
      assert.equal("visitor" in (await eventAfter("pageview", () => page.goto(url))), name === "ringtail.full.js");
    }
    for (const name of ["ringtail.unknown.js", "ringtail.js.gz"]) assert.equal((await fetch(`${node.url}/js/${name}`)).status, 404);
  });
});

const tracker = fileURLToPath(new URL("../../../../tracker", import.meta.url));
const tool = (name) => fileURLToPath(new URL(`../../node_modules/.bin/${name}`, import.meta.url));
const run = (cwd, program, ...words) =>
  promisify(execFile)(program, words, { cwd, env: { ...process.env, VITE_API: `${node.url}/api/event` } });

describe("the tracker's npm package", () => {
  let app;
  before(async () => {
    app = await mkdtemp(join(tmpdir(), "ringtail-package-"));
    await run(tracker, "npm", "pack", "--offline", "--pack-destination", app);
    const [tarball] = await readdir(app);
    await cp(join(tracker, "tests/app"), app, { recursive: true });
    await run(app, "npm", "install", "--offline", "--no-audit", `./${tarball}`);
  });
  after(() => rm(app, { recursive: true, force: true }));

  test("its types accept the app and reject its marked mistakes", async () => {
    for (const module of ["preserve", "nodenext"]) assert.equal((await run(app, tool("tsc"), "--module", module)).stdout, "");
  });

  test("it does nothing during server rendering", async () => {
    assert.equal((await run(app, process.execPath, "server.mjs")).stdout, "https://pay.test/ undefined\n");
  });

  test("the built app counts a user and an order", async (t) => {
    await run(app, tool("vite"), "build");
    const { url, page, context, eventAfter, expectReport } = await openTrackedSite(t, "package.test", (path) => {
      const file = join(app, "dist", path === "/" ? "index.html" : path);
      return existsSync(file) ? { body: readFileSync(file), type: path === "/" ? "text/html" : "text/javascript" } : { status: 404 };
    });
    const requested = [];
    page.on("request", (request) => requested.push(request.url()));
    await page.goto(url);
    assert.match(await page.textContent("output"), /needs the setting `api`/);
    assert.deepEqual(await context.cookies(), []);
    const order = await eventAfter("purchase", () => page.click("button"));
    assert.equal(order.user_id, "ann");
    assert.equal(order.visitor, (await context.cookies()).find(({ name }) => name === "ringtail_id").value);
    await expectReport(["pageviews", "users", "orders", "gross_revenue"], [], [[1, 1, 1, 24]]);
    assert.deepEqual(requested.flatMap((each) => /cookie|vitals|ecommerce/.exec(each) ?? []).sort(), ["cookie", "vitals"]);
  });
});
