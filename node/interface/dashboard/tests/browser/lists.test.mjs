// The lists of the dashboard: search, scrolling, icons, and the columns on a phone.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { domain, from, to } from "./support/sample.mjs";
import { chromium, node } from "./support/shared.mjs";
import { userAgent } from "./support/staff.mjs";
import { checkView } from "./support/views.mjs";

describe("the lists of the dashboard", () => {
  async function open(path = `/${domain}?from=${from}&to=${to}`, options = {}) {
    const merchant = await chromium.merchant(options);
    await merchant.page.goto(`${node.url}${path}#token=${node.token}`);
    await rows(merchant.page, "pages").first().waitFor();
    return merchant;
  }

  const panel = (page, name) => page.getByTestId("panel-" + name);
  const rows = (page, name) => panel(page, name).locator("tbody tr");
  const row = (page, name, value) => panel(page, name).locator(`tr[data-value="${value}"]`);

  test("a search finds pages that are not loaded, and countries by their names", async () => {
    const { page, idle, problems, close } = await open();
    const query = { site_id: domain, metrics: ["visitors"], dimensions: ["event:page"], date_range: [from, to] };
    const [rare] = (await node.query({ ...query, pagination: { limit: 1, offset: 150 } })).results[0].dimensions;
    await panel(page, "pages").getByRole("button", { name: "Search in Pages" }).click();
    await page.keyboard.type(rare.toUpperCase());
    await row(page, "pages", rare).waitFor();
    await panel(page, "pages").getByRole("searchbox").fill("no such page");
    await panel(page, "pages").getByText("No matching values").waitFor();
    await page.keyboard.press("Escape");
    await rows(page, "pages").nth(8).waitFor();

    await panel(page, "places").getByRole("button", { name: "Search in Countries" }).click();
    const [code] = (await node.query({ ...query, dimensions: ["visit:country"], pagination: { limit: 1, offset: 20 } })).results[0]
      .dimensions;
    await page.keyboard.type(new Intl.DisplayNames("en-GB", { type: "region" }).of(code).toLowerCase());
    await row(page, "places", "US").waitFor({ state: "detached" });
    await idle();
    assert.deepEqual(await rows(page, "places").evaluateAll((rows) => rows.map((row) => row.dataset.value)), [code]);
    assert.deepEqual(problems, []);
    await close();
  });

  test("an expanded list shows that it scrolls until its end is reached", async () => {
    const { page, close } = await open();
    await panel(page, "pages").getByRole("button", { name: /more$/ }).click();
    await panel(page, "pages")
      .getByText(/^50 of \d+$/)
      .waitFor();
    await page.locator(".has-more-below").waitFor();
    await checkView(page, "expanded-list");
    await panel(page, "pages")
      .getByRole("tabpanel")
      .evaluate((body) => body.scrollTo(0, body.scrollHeight));
    await page.locator(".has-more-below").waitFor({ state: "detached" });
    await close();
  });

  test("icons and flags come from the node, and only when they are needed", async () => {
    const { page, idle, requested, problems, close } = await open(undefined, { viewport: { width: 1280, height: 600 } });
    const downloads = () => ["brands", "flags"].filter((name) => requested.some((url) => url.includes(name)));
    await idle();
    assert.deepEqual(downloads(), []);
    await panel(page, "sources").getByRole("tab", { name: "Source" }).click();
    await row(page, "sources", "Google").locator(".is-brand").waitFor();
    await panel(page, "devices").getByRole("tab", { name: "Browser" }).click();
    await row(page, "devices", "Firefox").locator(".is-brand").waitFor();
    await panel(page, "places").scrollIntoViewIfNeeded();
    await row(page, "places", "US")
      .locator("img")
      .evaluate((flag) => flag.decode());
    assert.deepEqual(downloads(), ["brands", "flags"]);
    assert.deepEqual([...problems, ...requested.filter((url) => !url.startsWith(node.url) && !url.startsWith("data:"))], []);
    await close();
  });

  test("a small change is neither green nor red", async () => {
    const { page, close } = await open(`/${domain}?from=2015-05-19&to=2015-05-20&f=is,visit:country,SE`);
    await page
      .locator(".tile-change", { hasText: /[+−]\d/ })
      .first()
      .waitFor();
    await page.locator("td.is-change", { hasText: "%" }).first().waitFor();
    assert.equal(await page.locator(".headline, .panels").locator(".is-good, .is-bad").count(), 0);
    await close();
  });

  test("a phone shows the change, the rate, the time on page and the scroll depth", async () => {
    const site = "phone.test";
    await node.cli("site", "add", site, "--timezone", "UTC");
    await node.post(`/api/v1/sites/${site}/goals`, { name: "Purchase", event: "Purchase" });
    const event = (name, more) => ({ name, url: `https://${site}/products/chef-knife`, visitor: "a", user_agent: userAgent, ...more });
    const events = [
      event("pageview"),
      event("engagement", { engaged_ms: 65_000, scroll_depth: 80 }),
      event("Purchase", { revenue: { amount: 9, currency: "EUR" } }),
    ];
    await node.post("/api/v1/events", { site, events });
    const { page, close } = await open(`/${site}`, { viewport: { width: 390, height: 844 } });
    const cell = (name, column, text) => panel(page, name).locator(`[data-column=${column}]`, { hasText: text }).waitFor();
    await cell("sources", "conversion", "100%");
    await cell("pages", "time_on_page", "1m 05s");
    await cell("pages", "scroll_depth", "80%");
    assert.ok(
      await panel(page, "pages")
        .locator("bdi")
        .evaluate((name) => name.scrollWidth <= name.clientWidth),
      "the path is not cut",
    );
    const { y } = await page.getByTestId("headline-sales").boundingBox();
    // The explanation of the change is content, so its height does not count against the controls.
    const [changes, overview] = await Promise.all([".changes", ".overview"].map((card) => page.locator(card).boundingBox()));
    assert.ok(y - (overview.y - changes.y) < 240, `the first number is ${y} pixels from the top`);

    await page.goto(`${node.url}/${domain}?from=2015-05-19&to=2015-05-20`);
    await panel(page, "sources").locator("td.is-change", { hasText: "%" }).first().waitFor();
    await close();
  });
});
