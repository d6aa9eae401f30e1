// Visitors browse a site that embeds the real tracker, and the dashboard shows their visits live.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { chromium, node } from "./support/shared.mjs";
import { startShop } from "./support/shop.mjs";

describe("live visits", () => {
  const shopDomain = "visits.test";

  let shop;

  before(async () => {
    await node.cli("site", "add", shopDomain, "--timezone", "Europe/Berlin");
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
    const beacon = shopPage.waitForRequest((request) => request.postDataJSON()?.u?.endsWith("/basket"));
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
    await sources.getByLabel("More").selectOption("visit:referrer");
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
