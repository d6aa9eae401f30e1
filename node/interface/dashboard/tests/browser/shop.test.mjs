// Visitors browse and buy on pages with the real tracker, and the dashboard shows the results live.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { chooseAction } from "./support/controls.mjs";
import { node } from "./support/default_node.mjs";
import { noonClock } from "./support/past_events.mjs";
import { startShop } from "./support/shop.mjs";
import { any, en, pattern } from "./support/text.mjs";
import { sentEvent } from "./support/tracked_site.mjs";
import { checkView } from "./support/views.mjs";

describe("a shop", () => {
  const shopDomain = "shop.test";

  let shop, merchant;

  /** Today's visits: the landing URL, the browser, the pages viewed, and whether the visitor bought. */
  const visits = [
    { version: 131, from: "/?utm_source=newsletter&utm_medium=email&utm_campaign=december", pages: ["/scarf"], buys: true },
    { version: 130, from: "/scarf?utm_source=newsletter&utm_medium=email&utm_campaign=december", pages: [], buys: false },
    { version: 129, from: "/", referer: "https://www.google.com/", pages: ["/mittens"], buys: true },
    { version: 128, isPhone: true, from: "/mittens", referer: "https://www.google.com/", pages: [], buys: false },
    { version: 127, isPhone: true, from: "/sizes", pages: [], buys: false },
  ];

  before(async () => {
    await node.post("/api/v1/sites", { domain: shopDomain, timezone: noonClock().timezone });
    shop = await startShop(shopDomain, node.url);
    for (const visit of visits) await simulateVisit(visit);
    merchant = await chromium.merchant();
    await merchant.page.goto(`${node.url}/${shopDomain}#token=${node.token}`);
  });

  after(async () => {
    await merchant?.close();
    await shop?.stop();
  });

  async function simulateVisit({ version, isPhone, from, referer, pages, buys }) {
    const context = await chromium.visitor(version, { isPhone });
    const page = await context.newPage();
    const counted = async (name, act) => {
      const response = page.waitForResponse((response) => sentEvent(response.request(), name) !== undefined);
      await act();
      assert.equal((await response).headers()["x-plausible-dropped"] ?? "0", "0", `${name} counts`);
    };
    await counted("pageview", () => page.goto(shop.url + from, referer ? { referer } : {}));
    for (const path of pages) await counted("pageview", () => page.goto(shop.url + path));
    if (buys) await counted("Purchase", () => page.getByRole("button", { name: "Buy" }).click());
    await context.close();
  }

  const card = (name) => merchant.page.getByTestId("panel-" + name);
  const row = (panel, value) => card(panel).locator(`tr[data-value="${value}"]`);
  const cell = (panel, value, column) => row(panel, value).locator(`[data-column=${column}]`);
  const headline = (metric) => merchant.page.getByTestId("headline-" + metric);
  const waitForText = (locator, text) => locator.filter({ hasText: new RegExp(`^${text}$`) }).waitFor();
  const tab = (panel, name) => card(panel).getByRole("tab", { name }).click();
  const clear = () => merchant.page.getByRole("button", { name: en.common.view.clear }).click();

  test("a site opens on today on its first day", async () => {
    await waitForText(headline("visitors"), "5");
    assert.equal(await merchant.page.getByTestId("period").inputValue(), "day");
  });

  test("the header and the headline show today's sales", async () => {
    await waitForText(merchant.page.getByTestId("sales-today"), `€120 ${en.common.realtime.salesToday}`);
    await waitForText(headline("sales"), "€120");
  });

  test("one click turns the sale event into a goal", async () => {
    await card("goals")
      .getByRole("button", { name: en.common.panels.makeGoal("Purchase") })
      .click();
    await waitForText(headline("buyers"), "2");
    await waitForText(headline("conversion"), "40.0%");
  });

  test("sales, products and goals come before the other figures", async () => {
    const { page } = merchant;
    const tiles = await page.locator(".headline [role=tab]").evaluateAll((tabs) => tabs.map((tab) => tab.dataset.tab));
    assert.deepEqual(tiles.slice(0, 4), ["sales", "buyers", "conversion", "visitors"]);
    assert.equal(await page.getByRole("tab", { name: en.common.metrics.sales }).getAttribute("aria-selected"), "true");
    await waitForText(cell("products", "Scarf", "orders"), "2");
    await waitForText(cell("products", "Scarf", "sales"), "€120");
    const cards = await page.locator(".panel").evaluateAll((cards) => cards.map((card) => card.dataset.testid));
    assert.deepEqual(cards, ["panel-products", "panel-goals", "panel-sources", "panel-devices", "panel-pages", "panel-places"]);
  });

  test("the map is hidden while no visitor has a known country", async () => {
    await card("places").scrollIntoViewIfNeeded();
    await card("places").getByText(en.common.unknown.other).waitFor();
    await merchant.idle();
    assert.equal(await card("places").locator(".map").count(), 0);
  });

  test("the count of current visitors opens the live view", async () => {
    await merchant.page.getByTestId("realtime").click();
    const live = merchant.page.getByRole("dialog", { name: en.common.realtime.live });
    await live.getByRole("row", { name: "/mittens 2" }).waitFor();
    await live.getByRole("row", { name: "Google 2" }).waitFor();
    await checkView(merchant.page, "live");
    await merchant.page.keyboard.press("Escape");
  });

  test("the sources list shows buyers", async () => {
    await tab("sources", en.common.dimensions["visit:source"]);
    await waitForText(cell("sources", "newsletter", "buyers"), "1");
    await waitForText(cell("sources", "newsletter", "conversion"), "50.0%");
    await waitForText(cell("sources", "Google", "buyers"), "1");
    await waitForText(cell("sources", "Direct / None", "buyers"), "0");
  });

  test("campaigns can be sorted by sales", async () => {
    await tab("sources", en.common.dimensions["visit:utm_campaign"]);
    await card("sources").getByRole("button", { name: en.common.panels.columns.sales }).click();
    await card("sources").locator("th[aria-sort=descending]", { hasText: en.common.panels.columns.sales }).waitFor();
    await waitForText(cell("sources", "december", "sales"), "€59.90");
  });

  test("clicking a device toggles its filter", async () => {
    await row("devices", "Mobile").locator(".value").click();
    await merchant.page.waitForURL(/f=is,visit:device,Mobile/);
    await waitForText(headline("visitors"), "2");
    await waitForText(headline("buyers"), "0");
    await row("pages", "/sizes").waitFor();
    await row("pages", "/scarf").waitFor({ state: "detached" });
    await row("devices", "Mobile").locator(".value").click();
    await waitForText(headline("visitors"), "5");
  });

  test("a source filter applies to the pages list", async () => {
    await tab("sources", en.common.dimensions["visit:source"]);
    await row("sources", "newsletter").locator(".value").press("Enter");
    await waitForText(headline("visitors"), "2");
    await waitForText(cell("pages", "/scarf", "visitors"), "2");
    await row("pages", "/mittens").waitFor({ state: "detached" });
    await clear();
  });

  test("a goal filter shows the pages that buyers viewed", async () => {
    await row("goals", "Purchase").locator(".value").click();
    await merchant.page
      .getByTestId("filter")
      .filter({ hasText: en.common.filter.sentence("has_done", en.common.dimensions["event:goal"], "Purchase") })
      .waitFor();
    await waitForText(headline("visitors"), "2");
    await row("pages", "/mittens").waitFor();
    await row("pages", "/sizes").waitFor({ state: "detached" });
    await clear();
  });

  test("the entry pages list shows buyers", async () => {
    await tab("pages", en.common.panels.tabs["visit:entry_page"]);
    await waitForText(cell("pages", "/", "buyers"), "2");
    await waitForText(cell("pages", "/scarf", "buyers"), "0");
  });

  test("a property list shows sales by product", async () => {
    await card("goals").getByLabel(en.common.panels.properties).selectOption({ label: "product" });
    await waitForText(cell("goals", "Scarf", "sales"), "€120");
    assert.equal(await card("goals").locator("tbody tr").count(), 1, "events without a product are not listed");
  });

  test("a property without events can be entered by name", async () => {
    await card("goals").getByLabel(en.common.panels.properties).selectOption({ label: en.common.filter.otherProperty });
    await merchant.page.getByRole("dialog").getByRole("textbox").fill("colour");
    await merchant.page.keyboard.press("Enter");
    await card("goals").getByText(en.common.panels.nothing).waitFor();
  });

  test("a page view can be a goal", async () => {
    await chooseAction(merchant.page, en.common.actions.goal);
    const form = merchant.page.getByRole("dialog");
    await form.getByLabel(en.records.goals.kind).selectOption(en.records.goals.kinds.page);
    await form.getByLabel(en.records.goals.targets.page, { exact: true }).fill("/siz*");
    await form.getByLabel(en.records.optionalName).fill("Sizes");
    await merchant.page.keyboard.press("Enter");
    await tab("goals", en.common.panels.tabs["event:goal"]);
    await waitForText(cell("goals", "Sizes", "visitors"), "1");
    await waitForText(cell("goals", "Purchase", "visitors"), "2");
  });

  test("the CSV of sources includes buyers", async () => {
    await tab("sources", en.common.dimensions["visit:source"]);
    await row("sources", "newsletter").waitFor();
    const saved = merchant.page.waitForEvent("download");
    await card("sources").getByRole("button", { name: "CSV" }).click();
    const table = await readFile(await (await saved).path(), "utf8");
    const [head, ...lines] = table.trimEnd().split("\r\n");
    assert.match(head, /^\ufeffvisit:source,visitors,total_revenue_eur.*,goal_visitors,goal_group_conversion_rate$/);
    assert.match(lines.find((line) => line.startsWith("newsletter,")) ?? table, /^newsletter,2,59\.9,.*,1,50\.0$/);
    assert.match(lines.find((line) => line.startsWith("Direct")) ?? table, /,0,0$/);
  });

  test("the chart shows sales by hour", async () => {
    await merchant.page.getByRole("tab", { name: en.common.metrics.sales }).click();
    const table = merchant.page.locator("table", { has: merchant.page.getByText(en.common.metrics.overTime(en.common.metrics.sales)) });
    await table.locator("td", { hasText: "€119.80" }).waitFor({ state: "attached" });
  });

  test("a filter can be added, edited and removed, and is kept in the URL", async () => {
    const { page } = merchant;
    await page.getByTestId("add-filter").click();
    const form = page.getByTestId("filter-form");
    await form.getByLabel(en.common.filter.by).selectOption("event:page");
    await form.getByLabel(en.common.filter.condition).selectOption("contains");
    await form.getByLabel(en.common.filter.text).fill("SCAR");
    await page.keyboard.press("Enter");
    await waitForText(headline("visitors"), "2");
    await page.reload();
    await waitForText(headline("visitors"), "2");

    await page.getByRole("button", { name: pattern(en.common.view.editFilter(any)) }).click();
    await form.getByLabel(en.common.filter.condition).selectOption("is");
    await form.getByPlaceholder(en.common.filter.find).fill("SIZ");
    await form.getByRole("checkbox", { name: "/sizes" }).check();
    await form.getByRole("button", { name: en.common.filter.apply }).click();
    await waitForText(headline("visitors"), "1");
    await page.getByRole("button", { name: pattern(en.common.view.removeFilter(any)) }).click();
    await waitForText(headline("visitors"), "5");
    await page.goBack();
    await waitForText(headline("visitors"), "1");
    await page.goForward();
    assert.deepEqual(merchant.problems, []);
  });
});

describe("live visits", () => {
  const shopDomain = "visits.test";

  let shop;

  before(async () => {
    await node.post("/api/v1/sites", { domain: shopDomain, timezone: noonClock().timezone });
    shop = await startShop(shopDomain, node.url);
  });

  after(async () => {
    await shop?.stop();
  });

  /** Opens a page and waits until the node has accepted its page view. */
  async function visit(context, path, referer) {
    const page = await context.newPage();
    const beacon = page.waitForResponse((response) => response.url() === node.url + "/api/event");
    await page.goto(shop.url + path, referer ? { referer } : {});
    const response = await beacon;
    assert.equal(response.status(), 202, await response.text());
    assert.equal(response.headers()["x-plausible-dropped"] ?? "0", "0", "the beacon counts");
    return page;
  }

  const count = (page) => page.getByTestId("realtime-count");
  const headline = (page, metric) => page.getByTestId("headline-" + metric);

  async function waitForText(locator, text) {
    await locator.filter({ hasText: new RegExp(`^${text}$`) }).waitFor();
  }

  test("a new site shows setup instructions until its first visit arrives", async () => {
    const { page, problems, close } = await chromium.merchant();
    await node.post(`/api/v1/sites/${shopDomain}/goals`, { name: "Basket", page: "/basket" });
    await page.goto(`${node.url}/${shopDomain}?period=day&goal=Basket#token=${node.token}`);
    await page.getByTestId("setup").waitFor();
    assert.match(await page.getByTestId("setup").innerText(), /data-domain="visits\.test"/);

    const visitor = await chromium.visitor(131);
    const shopPage = await visit(visitor, "/", "https://news.ycombinator.com/item?id=1");
    await waitForText(count(page), "1");
    await waitForText(headline(page, "visitors"), "1");
    await waitForText(headline(page, "pageviews"), "1");

    // Navigate without a page load, as single-page applications do.
    const beacon = shopPage.waitForRequest((request) => sentEvent(request, "pageview")?.u.endsWith("/basket"));
    await shopPage.getByText("Basket").click();
    await (await beacon).response();
    await visitor.close();

    await page.reload();
    await waitForText(headline(page, "pageviews"), "2");
    await waitForText(headline(page, "visits"), "1");
    await waitForText(headline(page, "buyers"), "1");
    const pages = page.getByTestId("panel-pages");
    await pages.locator('tr[data-value="/"]').waitFor();
    await pages.locator('tr[data-value="/basket"]').waitFor();
    const sources = page.getByTestId("panel-sources");
    await sources.getByLabel(en.common.panels.moreSources).selectOption("visit:referrer");
    await sources.locator("tr[data-value*='news.ycombinator.com']").waitFor();
    assert.deepEqual(problems, []);
    await close();
  });

  test("the realtime count updates without a reload", async () => {
    const { page, problems, requested, close } = await chromium.merchant();
    await page.goto(`${node.url}/${shopDomain}?period=day#token=${node.token}`);
    await waitForText(count(page), "1");
    const loads = requested.filter((url) => url === `${node.url}/${shopDomain}?period=day`).length;

    const second = await chromium.visitor(130);
    await visit(second, "/about");
    await waitForText(count(page), "2");
    const third = await chromium.visitor(129);
    await visit(third, "/");
    await waitForText(count(page), "3");
    await waitForText(headline(page, "visitors"), "3");

    assert.equal(requested.filter((url) => url === `${node.url}/${shopDomain}?period=day`).length, loads);
    assert.deepEqual(problems, []);
    await Promise.all([second.close(), third.close(), close()]);
  });

  test("an event that is sent twice counts once", async () => {
    const events = async () => (await node.query({ site_id: shopDomain, metrics: ["events"], date_range: "day" })).results[0].metrics[0];
    const visitor = await chromium.visitor(131);
    const before = await events();
    const page = await visitor.newPage();
    // The response to the first custom event is lost, so the tracker retries with the same ID.
    const ids = [];
    await page.route("**/api/event", async (route) => {
      const body = route.request().postDataJSON();
      if (body.n !== "signup") return route.continue();
      ids.push(body.id);
      if (ids.length > 1) return route.continue();
      await route.fetch();
      await route.abort("connectionreset");
    });
    await page.goto(shop.url + "/");
    const repeated = page.waitForResponse(
      (response) => response.url().endsWith("/api/event") && response.request().postDataJSON()?.n === "signup",
    );
    await page.evaluate(() => window.ringtail("signup", { props: { plan: "large" } }));
    assert.equal((await repeated).status(), 202);
    assert.equal(ids.length, 2);
    assert.equal(ids[0], ids[1]);
    await visitor.close();
    assert.equal((await events()) - before, 2, "one page view and one signup");
  });

  test("a browser with ringtail_ignore set sends nothing", async () => {
    const visitor = await chromium.visitor(128);
    await visitor.addInitScript(() => localStorage.setItem("ringtail_ignore", "true"));
    const page = await visitor.newPage();
    const beacons = [];
    page.on("request", (request) => request.url().endsWith("/api/event") && beacons.push(request.url()));
    const ignored = page.waitForEvent("console", (message) => message.text().includes("ringtail_ignore"));
    await page.goto(shop.url + "/");
    await ignored;
    assert.deepEqual(beacons, []);
    await visitor.close();
  });
});
