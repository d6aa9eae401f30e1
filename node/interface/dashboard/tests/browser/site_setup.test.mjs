// The setup page and the sources of a site. The code that the page shows runs in a visitor's browser.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { confirm, copyable, flip } from "./support/controls.mjs";
import { startSite } from "./support/site.mjs";
import { startStaff, userAgent } from "./support/staff.mjs";
import { any, en, pattern } from "./support/text.mjs";
import { alert, checkView, heading, hostileName, hostileText, press, confirm as submit } from "./support/views.mjs";

const staff = await startStaff({ roles: ["editor", "viewer"] });
after(staff.stop);
const page = staff.owner.page;

describe("the setup of a site", () => {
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

  const works = () => page.getByTestId("check").getByText(en.setup.check.works).waitFor();

  test("the plain snippet is counted, and the check leads to the dashboard", async () => {
    await openSetup("plain.test", "HTML");
    await page.getByText(en.home.tracking.waiting).waitFor();
    await page.getByText(pattern(en.setup.loopback(any))).waitFor();
    await page.getByText(en.setup.check.nothingArrives).click();
    await page.getByText("data-local").waitFor();
    await checkView(page, "setup");

    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await page.getByRole("group", { name: en.setup.install.snippet }).getByRole("button", { name: en.app.copy }).click();
    await page.getByRole("button", { name: en.app.copied }).waitFor();
    const snippet = await page.evaluate(() => navigator.clipboard.readText());
    await visit("plain.test", snippet + (await copyable(page, en.setup.sale.code)), "purchase");
    await works();
    await page.getByRole("link", { name: en.setup.check.openDashboard }).click();
    await page.getByTestId("headline-net_revenue").filter({ hasText: "€59.90" }).waitFor();
  });

  test("options extend the snippet, and cookie mode gives visitors a lasting id", async () => {
    await openSetup("cookie.test", "HTML");
    await page.getByText(en.setup.options.title).click();
    for (const name of [en.setup.options.titles.label, en.setup.options.cookie.label]) await flip(page, name);
    await page.reload();
    const snippet = await copyable(page, en.setup.install.snippet);
    assert.match(snippet, / data-cookie data-titles /);
    await checkView(page, "setup-options");
    await visit("cookie.test", "<title>Pans</title>" + snippet);
    const query = { site_id: "cookie.test", date_range: "all", metrics: ["pageviews"], dimensions: ["visit:visitor_type", "event:title"] };
    assert.deepEqual((await staff.node.query(query)).results[0].dimensions, ["new", "Pans"]);
  });

  test("the code for Tag Manager is counted when it is injected after the page has loaded", async () => {
    await openSetup("tags.test", "Google Tag Manager");
    const tag = JSON.stringify(await copyable(page, en.setup.install.snippet)).replaceAll("<", "\\u003c");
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
      context: { document: { location: { origin: "https://store.test", pathname: "/products/pan", search: "" } } },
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
      const analytics = { subscribe: (_, run) => run(${JSON.stringify(event)}) }; ${await copyable(page, en.setup.sale.code)}`;
    const frame = `<iframe sandbox="allow-scripts" srcdoc="<script>${script.replaceAll("&", "&amp;").replaceAll('"', "&quot;")}</script>"></iframe>`;
    await visit("store.test", frame, "purchase");
    await visit("store.test", frame, "purchase");
    await works();
    const { value, currency } = await staff.total("store.test", "net_revenue");
    assert.deepEqual([value, currency], [24.5, "USD"]);
    assert.equal(await staff.total("store.test", "item_quantity"), 2);
    await checkView(page, "setup-shopify");
  });

  test("the check warns of an ID that many devices share", async () => {
    await page.route("**/sites/shared.test/check", (route) => route.fulfill({ json: { counted: 1, ignored: [], shared_id: hostileName } }));
    await openSetup("shared.test", "HTML");
    await page.getByText(en.setup.check.sharedId).getByText(hostileText).waitFor();
    await checkView(page, "setup-shared-id");
    await page.unroute("**/sites/shared.test/check");
  });

  test("the guides name the site, and ask for consent if the site requires it", async () => {
    await staff.addSite("consent.test");
    await staff.owner.api("PATCH", "/api/v1/sites/consent.test", { require_consent: true });
    await staff.owner.open("/consent.test/-/setup");
    for (const platform of ["WordPress", "Next.js", "Google Tag Manager", "HTML"]) {
      await page.getByRole("tab", { name: platform, exact: true }).click();
      const code = await copyable(page, en.setup.install.snippet);
      for (const part of ['"consent.test"', "data-consent", `${staff.node.url}/js/ringtail.js`]) assert.ok(code.includes(part), code);
    }
    await visit(
      "consent.test",
      `${await copyable(page, en.setup.install.snippet)}<script>${await copyable(page, en.setup.install.consent)}</script>`,
    );
    await works();

    await page.getByText(en.setup.sale.server).click();
    const body = /-d '(.*)'$/s.exec(await copyable(page, en.setup.sale.request))[1];
    assert.equal((await staff.node.post("/api/v1/events", JSON.parse(body))).accepted, 1);
  });

  test("the check explains ignored events and links to the setting", async () => {
    const domain = "ignored.test";
    await openSetup(domain, "HTML");
    const change = (settings) => staff.owner.api("PATCH", `/api/v1/sites/${domain}`, settings);
    const send = async (code, event, headers) => {
      const body = JSON.stringify({ d: domain, n: "pageview", u: `https://${domain}/`, ...event });
      const response = await fetch(staff.node.url + "/api/event", {
        method: "POST",
        body,
        headers: { "User-Agent": userAgent, ...headers },
      });
      assert.equal(response.headers.get("x-ringtail-dropped"), code);
    };
    await send("unknown_site", { d: "ignroed.test" });
    await send("bot", {}, { "User-Agent": "HeadlessChrome/131.0.0.0" });
    await change({ excluded_hosts: ["staging." + domain], excluded_paths: ["/admin/**"], check_origin: true });
    await send("excluded_host", { u: `https://staging.${domain}/` });
    await send("excluded_path", { u: `https://${domain}/admin/orders` });
    await send("origin", { u: "https://copycat.test/" });
    await change({ excluded_addresses: ["127.0.0.1"] });
    await send("excluded_address", {});

    const reason = (code) => en.dropReason(code).title;
    const item = (text) => page.getByTestId("ignored").getByRole("listitem").filter({ hasText: text });
    await item(reason("excluded_address")).waitFor();
    await item(`${en.setup.check.usedName} ignroed.test${en.setup.check.insteadOf(domain)}`).waitFor();
    await item(`${en.setup.check.usedHost} copycat.test`).waitFor();
    for (const text of [reason("bot"), reason("excluded_host"), reason("excluded_path")]) await item(text).waitFor();
    await page.getByText(en.home.tracking.waiting).waitFor();
    await page.getByTestId("ignored").scrollIntoViewIfNeeded();
    await checkView(page, "setup-ignored");

    await send("unknown_site", { d: hostileText });
    await item(reason("unknown_site"))
      .filter({ hasText: en.setup.check.events(2, 2) })
      .waitFor();
    assert.equal(await page.locator('img[src="x"]').count(), 0);
    await item(reason("excluded_address")).getByRole("link", { name: en.setup.check.openSettings }).click();
    await page.getByLabel(en.exclusions.addresses.label).waitFor();
    await staff.owner.idle();
    assert.equal(await page.getByLabel(en.exclusions.addresses.label).inputValue(), "127.0.0.1");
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

describe("the sources of a site", () => {
  const domain = "sources.test";
  const secret = "0123456789abcdef0123456789abcdef";

  before(async () => {
    await staff.addSite(domain);
    await staff.addSite("first.test");
    await staff.node.api("POST", "/api/v1/sites/first.test/sources", { vendor: "matomo", public_id: hostileName });
  });

  const stored = async () => {
    const { sources } = await staff.node.api("GET", `/api/v1/sites/${domain}/sources`);
    return sources.map((source) => [source.vendor, source.public_id, source.has_secret]);
  };

  test("an owner adds sources, copies their instructions, changes a secret and removes a source", async () => {
    const { page, open } = staff.owner;
    await open(`/${domain}/-/setup`);
    await page.getByRole("link", { name: en.setup.sources.open }).click();
    await page.getByText(en.sources.none).waitFor();

    await press(page, en.sources.new);
    await page.getByLabel(en.vendors.ga4.id).fill("UA-1");
    await page.getByLabel(en.sources.optionalSecret).fill(secret);
    await press(page, en.sources.add);
    await alert(page, en.vendors.ga4.id);
    await checkView(page, "sources-dialog");
    await page.getByLabel(en.vendors.ga4.id).fill("G-ABC123DEF4");
    await submit(page, en.sources.add);
    assert.equal(await copyable(page, "gtag.js"), `gtag('config', 'G-ABC123DEF4', { server_container_url: '${staff.node.url}' });`);

    await press(page, en.sources.new);
    await page.getByLabel(en.sources.vendor).selectOption("Matomo");
    await page.getByLabel(en.vendors.matomo.id).fill(hostileName);
    await submit(page, en.sources.add);
    await page.getByText(en.sources.noCurrency).waitFor();
    await page.getByText(en.sources.shared).waitFor();
    await checkView(page, "sources");
    assert.deepEqual(await stored(), [
      ["ga4", "G-ABC123DEF4", true],
      ["matomo", hostileName, false],
    ]);

    await page.getByRole("button", { name: pattern(en.sources.secretOf(`Matomo${any}`)) }).click();
    await page.getByLabel(en.sources.newSecret).fill(secret);
    await submit(page, en.app.save);
    await press(page, en.sources.secretOf("Google Analytics 4 G-ABC123DEF4"));
    await page.getByRole("switch", { name: en.sources.removeSecret }).click();
    await checkView(page, "sources-secret");
    await submit(page, en.app.save);
    assert.deepEqual(await stored(), [
      ["ga4", "G-ABC123DEF4", false],
      ["matomo", hostileName, true],
    ]);

    await confirm(page, pattern(en.records.actOn(en.records.remove, `Matomo${any}`)), en.records.remove);
    await page.getByText(en.sources.noCurrency).waitFor({ state: "detached" });
    assert.deepEqual(await stored(), [["ga4", "G-ABC123DEF4", false]]);
  });

  test("an editor cannot open them", async () => {
    await staff.editor.open(`/${domain}/-/settings/sources`);
    await heading(staff.editor.page, en.sections.unavailable);
  });
});
