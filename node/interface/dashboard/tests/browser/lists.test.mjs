// The lists of the dashboard: search, scrolling, icons, and the columns on a phone.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { before, describe, test } from "node:test";
import { node, openAsAdmin } from "./support/default_node.mjs";
import { noonClock } from "./support/past_events.mjs";
import { listed } from "./support/reports.mjs";
import { domain, from, importSample, to, topValues } from "./support/sample.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, en, pattern, startsWith } from "./support/text.mjs";
import { checkView } from "./support/views.mjs";

describe("the lists of the dashboard", () => {
  before(() => importSample(node));

  async function open(path = `/${domain}?from=${from}&to=${to}`, options = undefined) {
    const merchant = await openAsAdmin(path, options);
    await rows(merchant.page, "pages").first().waitFor();
    return merchant;
  }

  const panel = (page, name) => page.getByTestId("panel-" + name);
  const rows = (page, name) => panel(page, name).locator("tbody tr");
  const row = (page, name, value) => panel(page, name).locator(`tr[data-value="${value}"]`);

  test("a search finds pages that are not loaded, and countries by their names", async () => {
    const { page, idle, problems } = await open();
    const query = { site_id: domain, metrics: ["visitors"], dimensions: ["event:page"], date_range: [from, to] };
    const [rare] = (await node.query({ ...query, pagination: { limit: 1, offset: 150 } })).results[0].dimensions;
    await panel(page, "pages")
      .getByRole("button", { name: en.common.panels.search(en.common.panels.pages) })
      .click();
    await page.keyboard.type(rare.toUpperCase());
    await row(page, "pages", rare).waitFor();
    await panel(page, "pages").getByRole("searchbox").fill("no such page");
    await panel(page, "pages").getByText(en.common.filter.noValue).waitFor();
    await page.keyboard.press("Escape");
    await rows(page, "pages").nth(8).waitFor();

    await panel(page, "places")
      .getByRole("button", { name: en.common.panels.search(en.common.panels.places) })
      .click();
    const [code] = (await node.query({ ...query, dimensions: ["visit:country"], pagination: { limit: 1, offset: 20 } })).results[0]
      .dimensions;
    await page.keyboard.type(new Intl.DisplayNames("en-GB", { type: "region" }).of(code).toLowerCase());
    await row(page, "places", "US").waitFor({ state: "detached" });
    await idle();
    assert.deepEqual(await rows(page, "places").evaluateAll((rows) => rows.map((row) => row.dataset.value)), [code]);
    assert.deepEqual(problems, []);
  });

  test("an expanded list shows that it scrolls until its end is reached", async () => {
    const { page } = await open();
    await panel(page, "pages")
      .getByRole("button", { name: pattern(en.common.panels.more(any)) })
      .click();
    await panel(page, "pages")
      .getByText(startsWith(en.common.panels.shown(50, any)))
      .waitFor();
    await page.locator(".has-more-below").waitFor();
    await checkView(page, "expanded-list");
    await panel(page, "pages")
      .getByRole("tabpanel")
      .evaluate((body) => body.scrollTo(0, body.scrollHeight));
    await page.locator(".has-more-below").waitFor({ state: "detached" });
  });

  test("icons and flags come from the node, and only when they are needed", async () => {
    const { page, idle, requested, problems, close } = await open(undefined, { viewport: { width: 1280, height: 600 } });
    const downloads = () => ["brands", "flags"].filter((name) => requested.some((url) => url.includes(name)));
    await idle();
    assert.deepEqual(downloads(), []);
    await panel(page, "sources").getByRole("tab", { name: en.common.dimensions["visit:source"] }).click();
    await row(page, "sources", "Google").locator(".is-brand").waitFor();
    await panel(page, "devices").getByRole("tab", { name: en.common.dimensions["visit:browser"] }).click();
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
    const { page } = await open(`/${domain}?from=2015-05-19&to=2015-05-20&f=is,visit:country,SE`);
    await page
      .locator(".tile-change", { hasText: /[+−]\d/ })
      .first()
      .waitFor();
    await page.locator("td.is-change", { hasText: "%" }).first().waitFor();
    assert.equal(await page.locator(".headline, .panels").locator(".is-good, .is-bad").count(), 0);
  });

  test("a phone shows the change, the rate, the time on page and the scroll depth", async () => {
    const site = "phone.test";
    await node.post("/api/v1/sites", { domain: site, timezone: noonClock().timezone });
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

  test("a long list expands and collapses", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    await rows(page, "pages").nth(8).waitFor();
    assert.equal(await rows(page, "pages").count(), 9);
    const pages = page.getByTestId("panel-pages");
    await pages.getByRole("button", { name: pattern(en.common.panels.more(any)) }).click();
    await rows(page, "pages").nth(49).waitFor({ state: "attached" });
    assert.deepEqual(await listed(page, "pages"), await topValues(node, "event:page", 50));
    await pages.getByRole("button", { name: en.common.panels.fewer }).click();
    await rows(page, "pages").nth(9).waitFor({ state: "detached" });
  });

  test("a click on the map filters by the country", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    await rows(page, "pages").first().waitFor();
    await page.getByTestId("panel-places").scrollIntoViewIfNeeded();
    await page.locator("path.has-visitors[data-code=US]").click();
    await page.waitForURL(/f=is,visit:country,US/);
    await page
      .getByTestId("filter")
      .filter({ hasText: en.common.filter.sentence("is", en.common.dimensions["visit:country"], "United States") })
      .waitFor();
    const us = await node.query({
      site_id: domain,
      metrics: ["visitors"],
      date_range: [from, to],
      filters: [["is", "visit:country", ["US"]]],
    });
    await page
      .getByTestId("headline-visitors")
      .and(page.locator(`[data-value="${us.results[0].metrics[0]}"]`))
      .waitFor();
  });

  test("a CSV download has all rows for the current period and filters", async () => {
    const { page, problems } = await openAsAdmin(`/${domain}?from=${from}&to=${to}&f=is,visit:country,US`);
    await rows(page, "pages").first().waitFor();
    const saved = page.waitForEvent("download");
    await page.getByTestId("panel-pages").getByRole("button", { name: "CSV" }).click();
    const file = await saved;
    assert.equal(file.suggestedFilename(), `${domain} page ${from} ${to}.csv`);
    const [head, ...lines] = (await readFile(await file.path(), "utf8")).trimEnd().split("\r\n");
    assert.match(head, /^\ufeffevent:page,visitors,pageviews/);
    const { results } = await node.query({
      site_id: domain,
      metrics: ["visitors"],
      dimensions: ["event:page"],
      date_range: [from, to],
      filters: [["is", "visit:country", ["US"]]],
    });
    assert.ok(results.length > 9);
    assert.deepEqual(
      lines.map((line) => Number(line.split(",").at(1))),
      results.map((row) => row.metrics[0]),
    );
    assert.deepEqual(problems, []);
  });
});
