// The tracker and the scripts for other products on realistic pages, in a real browser and against a real node.
import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { node } from "./support/default_node.mjs";
import { noonClock } from "./support/past_events.mjs";
import { startSite } from "./support/site.mjs";
import { openTrackedSite, sentEvent, sentEvents } from "./support/tracked_site.mjs";

describe("the tracker", () => {
  const domain = "site.test";
  const snippet = `window.plausible=window.plausible||function(){(plausible.q=plausible.q||[]).push(arguments)},
plausible.init=plausible.init||function(i){plausible.o=i||{}};`;

  before(async () => {
    await node.post("/api/v1/sites", { domain, timezone: noonClock().timezone });
  });

  /** Opens a page with this HTML. `until(name)` waits until the node accepts an event with that name, and returns the event. */
  async function open(html) {
    const site = await startSite(domain, () => `<!doctype html><link rel="icon" href="data:,">${html}`);
    const context = await chromium.visitor();
    // This flag makes the Plausible script count automated browsers.
    await context.addInitScript(() => {
      window.__plausible = true;
    });
    const page = await context.newPage();
    const events = [];
    const problems = [];
    page.on("request", (request) => events.push(...sentEvents(request)));
    page.on("pageerror", (error) => problems.push(error.message));
    const until = async (name) => {
      const response = await page.waitForResponse((response) => sentEvent(response.request(), name) !== undefined);
      assert.equal(response.status(), 202, await response.text());
      assert.equal(response.headers()["x-plausible-dropped"] ?? "0", "0", `${name} counts`);
      return sentEvent(response.request(), name);
    };
    return {
      page,
      events,
      until,
      load: () => page.goto(site.url + "/"),
      close: async () => {
        await context.close();
        await site.stop();
        assert.deepEqual(problems, []);
      },
    };
  }

  const counted = async (metric) => (await node.query({ site_id: domain, metrics: [metric], date_range: "day" })).results[0].metrics[0];

  for (const [name, line] of [
    ["script.js", (url) => `<script defer data-domain="${domain}" src="${url}/js/script.js"></script>`],
    ["script.compat.js", (url) => `<script id="plausible" async data-domain="${domain}" src="${url}/js/script.compat.js"></script>`],
    ["pa-….js", (url) => `<script async src="${url}/js/pa-0qY3de9XxgJYC_q5t8qII.js"></script><script>${snippet}plausible.init()</script>`],
  ]) {
    test(`a page with Plausible's snippet for ${name} is counted after only its host is changed`, async () => {
      const before = await counted("pageviews");
      const { until, load, close } = await open(line(node.url));
      const view = until("pageview");
      await load();
      assert.equal((await view).d, domain);
      await close();
      assert.equal((await counted("pageviews")) - before, 1);
    });
  }

  test("clicks and forms are counted as Plausible counts them", async () => {
    const stay = `onclick="event.preventDefault()"`;
    const { page, until, load, close } = await open(`
    <script async src="${node.url}/js/pa-1.js"></script><script>${snippet}plausible.init()</script>
    <button id="button" class="big plausible-event-name=Add+to+cart plausible-event-size=XL plausible-revenue-amount=9.50 plausible-revenue-currency=EUR"><b><i>Add</i></b></button>
    <div class="plausible-event-name--Sign+up plausible-event-place--top"><p><a id="link" ${stay} href="https://other.test/in?a=1"><b><i><u>In</u></i></b></a></p></div>
    <a id="outbound" ${stay} href="https://other.test/out?a=1">Out</a>
    <a id="file" ${stay} href="/files/price-list.pdf?secret=1">File</a>
    <a id="inside" ${stay} href="/inside">Inside</a>
    <svg width="20" height="20"><a href="/drawing" ${stay}><circle id="drawing" cx="10" cy="10" r="9"/></a></svg>
    <form id="tagged" class="plausible-event-name=Contact" onsubmit="return false"><input><button class="plausible-event-name=Never">Send</button></form>
    <form id="plain" onsubmit="return false"><button>Send</button></form>
    <form id="wrong" onsubmit="return false" novalidate><input type="email" value="x"><button>Send</button></form>`);
    const view = until("pageview");
    await load();
    await view;
    const check = async (selector, name, expect) => {
      const event = until(name);
      await page.click(selector);
      const { n, p, $ } = await event;
      assert.deepEqual({ n, p, $ }, { n: name, $: undefined, ...expect }, selector);
    };
    await check("#button i", "Add to cart", { p: { size: "XL" }, $: { amount: "9.50", currency: "EUR" } });
    await check("#link u", "Sign up", { p: { place: "top", url: "https://other.test/in?a=1" } });
    await check("#outbound", "Outbound Link: Click", { p: { url: "https://other.test/out?a=1" } });
    await page.click("#inside");
    await page.click("#drawing");
    await page.click("#tagged input");
    await check("#file", "File Download", { p: { url: new URL("/files/price-list.pdf", page.url()).href } });
    await check("#tagged button", "Contact", { p: {} });
    await check("#plain button", "Form: Submission", { p: {} });
    await check("#wrong button", "Form: Submission", { p: {} });
    await close();
  });

  test("download file types can be replaced and extended", async () => {
    for (const [types, expected] of [
      [`file-types="js,py"`, ["/a.js"]],
      [`add-file-types="js"`, ["/a.js", "/a.pdf"]],
      ["", ["/a.pdf"]],
    ]) {
      const { page, events, until, load, close } = await open(`
      <script defer data-domain="${domain}" ${types} src="${node.url}/js/script.file-downloads.js"></script>
      <a onclick="event.preventDefault()" href="/a.js">js</a><a onclick="event.preventDefault()" href="/a.pdf">pdf</a>`);
      const view = until("pageview");
      await load();
      await view;
      const last = until("last");
      for (const link of await page.locator("a").all()) await link.click();
      await page.evaluate(() => window.plausible("last"));
      await last;
      const files = events.filter((event) => event.n === "File Download").map((event) => new URL(event.p.url).pathname);
      assert.deepEqual(files, expected, types);
      await close();
    }
  });

  test("a site that requires consent counts the current page after the visitor consents", async () => {
    await node.cli("site", "set", domain, "--require-consent", "true");
    const before = await counted("pageviews");
    const { page, events, until, load, close } = await open(
      `<script defer data-domain="${domain}" data-consent src="${node.url}/js/ringtail.js"></script>`,
    );
    await load();
    assert.deepEqual(events, []);
    const view = until("pageview");
    await page.evaluate(() => window.ringtail("consent", true));
    assert.equal((await view).consent, true);
    await close();
    assert.equal((await counted("pageviews")) - before, 1);
    await node.cli("site", "set", domain, "--require-consent", "false");
  });

  test("scroll depth resets on a route change, even if the router scrolls up later", async () => {
    for (const script of ["ringtail.js", "script.js"]) {
      const { page, until, load, close } = await open(
        `<script defer data-domain="${domain}" src="${node.url}/js/${script}"></script><div style="height: 8000px"></div>`,
      );
      const view = until("pageview");
      await load();
      await view;
      /** Scrolls and waits for the scroll event, which fires on the next frame. */
      const scroll = (to) =>
        page.evaluate(
          (to) =>
            new Promise((resolve) => {
              addEventListener("scroll", resolve, { once: true });
              scrollTo(0, to);
            }),
          to,
        );
      const go = async (path) => {
        const report = until("engagement");
        await page.evaluate((path) => history.pushState(null, "", path), path);
        return (await report).sd;
      };
      await scroll(8_000);
      assert.equal(await go("/detail"), 100, script);
      await scroll(0);
      assert.ok((await go("/next")) < 20, script);
      await close();
    }
  });
});

/** Opens a site that has one source and the default settings. Links on its pages do not navigate. */
async function openWithSource(context, vendor, id, html) {
  const domain = `${vendor}.test`;
  const stay = `<script>addEventListener("click", (event) => event.preventDefault())</script>`;
  const site = await openTrackedSite(
    context,
    domain,
    () => `<!doctype html><link rel="icon" href="data:,"><title>Shop</title>${stay}${html}`,
  );
  await node.api("PATCH", `/api/v1/sites/${domain}`, { client_ids: false, currency: "EUR" });
  await node.post(`/api/v1/sites/${domain}/sources`, { vendor, public_id: id });
  return site;
}

describe("the scripts for other products", () => {
  test("a page with Matomo's snippet is counted after only its host is changed", async (context) => {
    const html = `<script>
      var _paq = (window._paq = window._paq || []);
      _paq.push(["trackPageView"], ["enableLinkTracking"], ["setDomains", ["*.partner.test"]]);
      _paq.push(["setTrackerUrl", "${node.url}/matomo.php"], ["setSiteId", "7"]);
      </script><script async src="${node.url}/matomo.js"></script>
      <a href="https://www.partner.test/">Own</a> <a class="matomo_ignore" href="https://ignored.test/">Ignored</a>
      <a href="https://other.test/page?secret=1">Other</a> <a href="/list.pdf">File</a>`;
    const { url, page, eventAfter, expectReport } = await openWithSource(context, "matomo", "7", html);
    const view = await eventAfter("pageview", () => page.goto(url + "/"));
    for (const name of ["Own", "Ignored"]) await page.getByText(name).click();
    const link = await eventAfter("Outbound Link: Click", () => page.getByText("Other").click());
    assert.deepEqual(link.p, { url: "https://other.test/page" });
    await eventAfter("File Download", () => page.getByText("File").click());
    const next = await eventAfter("pageview", () => page.goto(url + "/thanks"));
    assert.match(view.visitor, /^[0-9a-f]{16}$/);
    assert.equal(next.visitor, view.visitor);
    const order = () => window._paq.push(["addEcommerceItem", "MUG", "Mug", "", 19.9, 2], ["trackEcommerceOrder", "order-1", 39.8]);
    await eventAfter("purchase", () => page.evaluate(order));

    await expectReport(["visitors", "pageviews"], [], [[1, 2]]);
    await expectReport(["total_revenue"], [], [[39.8]]);
    const events = [
      ["File Download", 1],
      ["Outbound Link: Click", 1],
      ["pageview", 2],
      ["purchase", 1],
    ];
    await expectReport(["events"], ["event:name"], events);
  });

  test("a page with Umami's snippet is counted after only its host is changed", async (context) => {
    const id = "94db1cb1-74f4-4a40-ad6c-962362670409";
    const html = `<script defer src="${node.url}/script.js" data-website-id="${id}"></script>
      <button id="umami" data-umami-event="Signup" data-umami-event-plan="pro" onclick="event.stopPropagation()"><b>Join</b></button>`;
    const { url, page, eventAfter, expectReport } = await openWithSource(context, "umami", id, html);
    await eventAfter("pageview", () => page.goto(url + "/"));
    assert.deepEqual((await eventAfter("Signup", () => page.getByText("Join").click())).p, { plan: "pro" });
    await eventAfter("pageview", () => page.evaluate(() => history.pushState(null, "", "/cart")));
    await eventAfter("identify", () => page.evaluate(() => window.umami.identify("user-42")));
    await eventAfter("Buy", () => page.evaluate(() => window.umami.track("Buy", { revenue: 19.9, currency: "EUR", order_id: "order-1" })));

    await expectReport(
      ["visitors", "pageviews"],
      ["event:page"],
      [
        ["/", 1, 1],
        ["/cart", 1, 1],
      ],
    );
    await expectReport(["total_revenue"], [], [[19.9]]);
  });
});
