// The setup page. The code that it shows runs in a visitor's browser, and the live check reports the result.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { copyable, flip } from "./support/controls.mjs";
import { startSite } from "./support/site.mjs";
import { startStaff, userAgent } from "./support/staff.mjs";
import { checkView, hostileText } from "./support/views.mjs";

describe("the setup of a site", () => {
  let staff, page;

  before(async () => {
    staff = await startStaff({ roles: ["viewer"] });
    page = staff.owner.page;
  });

  after(() => staff?.stop());

  async function openSetup(domain, platform) {
    await staff.addSite(domain);
    await staff.owner.open(`/${domain}/-/setup`);
    await page.getByRole("tab", { name: platform, exact: true }).click();
  }

  /** Loads a page with this HTML as a visitor, and waits until the node has responded to an event with this name. */
  async function visit(domain, html, name = "pageview") {
    const site = await startSite(domain, () => `<!doctype html><link rel="icon" href="data:,">${html}`);
    const context = await chromium.visitor();
    const visitor = await context.newPage();
    const sent = visitor.waitForResponse((response) => response.request().postData()?.includes(`"${name}"`));
    await visitor.goto(site.url + "/");
    assert.equal((await sent).status(), 202);
    await context.close();
    await site.stop();
  }

  const works = () => page.getByTestId("check").getByText("Tracking works.").waitFor();

  test("the plain snippet is counted, and the check leads to the dashboard", async () => {
    await openSetup("plain.test", "HTML");
    await page.getByText("Waiting for the first visit").waitFor();
    await page.getByText("which only this computer can reach").waitFor();
    await page.getByText("No visits yet?").click();
    await page.getByText("data-local").waitFor();
    await checkView(page, "setup");

    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.getByRole("group", { name: "Snippet" }).getByRole("button", { name: "Copy" }).click();
    await page.getByRole("button", { name: "Copied" }).waitFor();
    const snippet = await page.evaluate(() => navigator.clipboard.readText());
    await visit("plain.test", snippet + (await copyable(page, "Code for a sale")), "purchase");
    await works();
    await page.getByRole("link", { name: "Open the dashboard" }).click();
    await page.getByTestId("headline-net_revenue").filter({ hasText: "€59.90" }).waitFor();
  });

  test("options extend the snippet, and cookie mode gives visitors a lasting id", async () => {
    await openSetup("cookie.test", "HTML");
    await page.getByText("Options: returning visitors").click();
    for (const name of ["Page titles", "Cookie mode"]) await flip(page, name);
    await page.reload();
    const snippet = await copyable(page, "Snippet");
    assert.match(snippet, / data-cookie data-titles /);
    await checkView(page, "setup-options");
    await visit("cookie.test", "<title>Pans</title>" + snippet);
    const query = { site_id: "cookie.test", date_range: "all", metrics: ["pageviews"], dimensions: ["visit:visitor_type", "event:title"] };
    assert.deepEqual((await staff.node.query(query)).results[0].dimensions, ["new", "Pans"]);
  });

  test("the code for Tag Manager is counted when it is injected after the page has loaded", async () => {
    await openSetup("tags.test", "Google Tag Manager");
    const tag = JSON.stringify(await copyable(page, "Snippet")).replaceAll("<", "\\u003c");
    // The page is on another host, so the event counts only if the injected script knows its site.
    await visit(
      "elsewhere.test",
      `<script>onload = () => document.body.append(document.createRange().createContextualFragment(${tag}))</script>`,
    );
    await works();
    assert.equal(await staff.total("tags.test", "pageviews"), 1);
  });

  test("the pixel for Shopify sends an order from a sandboxed frame, and a repeated order counts once", async () => {
    await openSetup("store.test", "Shopify");
    const variant = { price: { amount: 10 }, product: { id: "7", title: "Pan", type: "Iron" } };
    const event = {
      id: "event-1",
      context: { document: { location: { origin: "https://store.test", pathname: "/products/pan" } } },
      data: {
        productVariant: variant,
        cartLine: { merchandise: variant, quantity: 2 },
        checkout: {
          lineItems: [{ variant, quantity: 2 }, { variant: null }],
          order: { id: "1001" },
          totalPrice: { amount: 24.5, currencyCode: "USD" },
        },
      },
    };
    const script = `const browser = { cookie: { get: async () => "" } };
      const analytics = { subscribe: (_, run) => run(${JSON.stringify(event)}) }; ${await copyable(page, "Code for a sale")}`;
    const frame = `<iframe sandbox="allow-scripts" srcdoc="<script>${script.replaceAll("&", "&amp;").replaceAll('"', "&quot;")}</script>"></iframe>`;
    await visit("store.test", frame, "purchase");
    await visit("store.test", frame, "purchase");
    await works();
    const { value, currency } = await staff.total("store.test", "net_revenue");
    assert.deepEqual([value, currency], [24.5, "USD"]);
    assert.equal(await staff.total("store.test", "item_quantity"), 2);
    await checkView(page, "setup-shopify");
  });

  test("the guides name the site, and ask for consent if the site requires it", async () => {
    await staff.addSite("consent.test");
    await staff.owner.api("PATCH", "/api/v1/sites/consent.test", { require_consent: true });
    await staff.owner.open("/consent.test/-/setup");
    for (const platform of ["WordPress", "Next.js", "Google Tag Manager", "HTML"]) {
      await page.getByRole("tab", { name: platform, exact: true }).click();
      const code = await copyable(page, "Snippet");
      for (const part of ['"consent.test"', "data-consent", `${staff.node.url}/js/ringtail.js`]) assert.ok(code.includes(part), code);
    }
    await visit("consent.test", `${await copyable(page, "Snippet")}<script>${await copyable(page, "Consent")}</script>`);
    await works();

    await page.getByText("Send orders and refunds from your server").click();
    const body = /-d '(.*)'$/s.exec(await copyable(page, "Request"))[1];
    assert.equal((await staff.node.post("/api/v1/events", JSON.parse(body))).accepted, 1);
  });

  test("the check explains ignored events and links to the setting", async () => {
    const domain = "ignored.test";
    await openSetup(domain, "HTML");
    const change = (settings) => staff.owner.api("PATCH", `/api/v1/sites/${domain}`, settings);
    const send = async (reason, event, headers) => {
      const body = JSON.stringify({ d: domain, n: "pageview", u: `https://${domain}/`, ...event });
      const response = await fetch(staff.node.url + "/api/event", {
        method: "POST",
        body,
        headers: { "User-Agent": userAgent, ...headers },
      });
      assert.equal(response.headers.get("x-ringtail-dropped"), reason);
    };
    await send("unknown_site", { d: "ignroed.test" });
    await send("bot", {}, { "User-Agent": "HeadlessChrome/131.0.0.0" });
    await change({ excluded_hosts: ["staging." + domain], excluded_paths: ["/admin/**"], check_origin: true });
    await send("excluded_host", { u: `https://staging.${domain}/` });
    await send("excluded_path", { u: `https://${domain}/admin/orders` });
    await send("origin", { u: "https://copycat.test/" });
    await change({ excluded_addresses: ["127.0.0.1"] });
    await send("excluded_address", {});

    const item = (text) => page.getByTestId("ignored").getByRole("listitem").filter({ hasText: text });
    await item("IP address is excluded").waitFor();
    await item("The page sent ignroed.test instead of ignored.test.").waitFor();
    await item("Host: copycat.test").waitFor();
    for (const text of ["looks like a bot", "host is excluded", "The page is excluded"]) await item(text).waitFor();
    await page.getByText("Waiting for the first visit").waitFor();
    await page.getByTestId("ignored").scrollIntoViewIfNeeded();
    await checkView(page, "setup-ignored");

    await send("unknown_site", { d: hostileText });
    await item("a site or source that does not exist").filter({ hasText: "2 events" }).waitFor();
    assert.equal(await page.locator('img[src="x"]').count(), 0);
    await item("IP address is excluded").getByRole("link", { name: "Open settings" }).click();
    await page.getByLabel("Excluded addresses").waitFor();
    await staff.owner.idle();
    assert.equal(await page.getByLabel("Excluded addresses").inputValue(), "127.0.0.1");
  });

  test("a site without events shows the setup to its owner, and an empty dashboard to a viewer", async () => {
    await staff.addSite("waiting.test");
    await staff.owner.open("/waiting.test");
    await page.getByTestId("setup").waitFor();
    await staff.viewer.open("/waiting.test");
    await staff.viewer.page.getByTestId("empty").waitFor();
    assert.equal(await staff.viewer.page.getByTestId("setup").count(), 0);
  });
});
