// A shop owner's typical questions. Visitors browse and buy on pages with the real tracker, and the dashboard shows the results.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { chooseAction } from "./support/controls.mjs";
import { chromium, node } from "./support/shared.mjs";
import { startShop } from "./support/shop.mjs";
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
    await node.cli("site", "add", shopDomain, "--timezone", "Europe/Berlin");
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
      const response = page.waitForResponse((response) => response.request().postDataJSON()?.n === name);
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
  const clear = () => merchant.page.getByRole("button", { name: "Clear filters" }).click();

  test("a site opens on today on its first day", async () => {
    await waitForText(headline("visitors"), "5");
    assert.equal(await merchant.page.getByTestId("period").inputValue(), "day");
  });

  test("the header and the headline show today's sales", async () => {
    await waitForText(merchant.page.getByTestId("sales-today"), "€120 today");
    await waitForText(headline("sales"), "€120");
  });

  test("one click turns the sale event into a goal", async () => {
    await card("goals").getByRole("button", { name: "Make “Purchase” a goal" }).click();
    await waitForText(headline("buyers"), "2");
    await waitForText(headline("conversion"), "40.0%");
  });

  test("sales, products and goals come before the other figures", async () => {
    const { page } = merchant;
    const tiles = await page.locator(".headline [role=tab]").evaluateAll((tabs) => tabs.map((tab) => tab.dataset.tab));
    assert.deepEqual(tiles.slice(0, 4), ["sales", "buyers", "conversion", "visitors"]);
    assert.equal(await page.getByRole("tab", { name: "Sales" }).getAttribute("aria-selected"), "true");
    await waitForText(cell("products", "Scarf", "orders"), "2");
    await waitForText(cell("products", "Scarf", "sales"), "€120");
    const cards = await page.locator(".panel").evaluateAll((cards) => cards.map((card) => card.dataset.testid));
    assert.deepEqual(cards, ["panel-products", "panel-goals", "panel-sources", "panel-devices", "panel-pages", "panel-places"]);
  });

  test("the map is hidden while no visitor has a known country", async () => {
    await card("places").scrollIntoViewIfNeeded();
    await card("places").getByText("Unknown").waitFor();
    await merchant.idle();
    assert.equal(await card("places").locator(".map").count(), 0);
  });

  test("the count of current visitors opens the live view", async () => {
    await merchant.page.getByTestId("realtime").click();
    const live = merchant.page.getByRole("dialog", { name: "Last 30 minutes" });
    await live.getByRole("row", { name: "/mittens 2" }).waitFor();
    await live.getByRole("row", { name: "Google 2" }).waitFor();
    await checkView(merchant.page, "live");
    await merchant.page.keyboard.press("Escape");
  });

  test("the sources list shows buyers", async () => {
    await tab("sources", "Source");
    await waitForText(cell("sources", "newsletter", "buyers"), "1");
    await waitForText(cell("sources", "newsletter", "conversion"), "50.0%");
    await waitForText(cell("sources", "Google", "buyers"), "1");
    await waitForText(cell("sources", "Direct / None", "buyers"), "0");
  });

  test("campaigns can be sorted by sales", async () => {
    await tab("sources", "Campaign");
    await card("sources").getByRole("button", { name: "Sales" }).click();
    await card("sources").locator("th[aria-sort=descending]", { hasText: "Sales" }).waitFor();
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
    await tab("sources", "Source");
    await row("sources", "newsletter").locator(".value").press("Enter");
    await waitForText(headline("visitors"), "2");
    await waitForText(cell("pages", "/scarf", "visitors"), "2");
    await row("pages", "/mittens").waitFor({ state: "detached" });
    await clear();
  });

  test("a goal filter shows the pages that buyers viewed", async () => {
    await row("goals", "Purchase").locator(".value").click();
    await merchant.page.getByTestId("filter").filter({ hasText: "Visits with goal Purchase" }).waitFor();
    await waitForText(headline("visitors"), "2");
    await row("pages", "/mittens").waitFor();
    await row("pages", "/sizes").waitFor({ state: "detached" });
    await clear();
  });

  test("the entry pages list shows buyers", async () => {
    await tab("pages", "Entry");
    await waitForText(cell("pages", "/", "buyers"), "2");
    await waitForText(cell("pages", "/scarf", "buyers"), "0");
  });

  test("a property list shows sales by product", async () => {
    await card("goals").getByLabel("Properties").selectOption({ label: "product" });
    await waitForText(cell("goals", "Scarf", "sales"), "€120");
    assert.equal(await card("goals").locator("tbody tr").count(), 1, "events without a product are not listed");
  });

  test("a property without events can be entered by name", async () => {
    await card("goals").getByLabel("Properties").selectOption({ label: "Another property…" });
    await merchant.page.getByRole("dialog").getByRole("textbox").fill("colour");
    await merchant.page.keyboard.press("Enter");
    await card("goals").getByText("No data in this period.").waitFor();
  });

  test("a page view can be a goal", async () => {
    await chooseAction(merchant.page, "New goal");
    const form = merchant.page.getByRole("dialog");
    await form.getByLabel("Goal type").selectOption("Page view");
    await form.getByLabel("Page", { exact: true }).fill("/siz*");
    await form.getByLabel("Name").fill("Sizes");
    await merchant.page.keyboard.press("Enter");
    await tab("goals", "Goals");
    await waitForText(cell("goals", "Sizes", "visitors"), "1");
    await waitForText(cell("goals", "Purchase", "visitors"), "2");
  });

  test("the CSV of sources includes buyers", async () => {
    await tab("sources", "Source");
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
    await merchant.page.getByRole("tab", { name: "Sales" }).click();
    const table = merchant.page.locator("table", { has: merchant.page.getByText("Sales over time") });
    await table.locator("td", { hasText: "€119.80" }).waitFor({ state: "attached" });
  });

  test("a filter can be added, edited and removed, and is kept in the URL", async () => {
    const { page } = merchant;
    await page.getByTestId("add-filter").click();
    const form = page.getByTestId("filter-form");
    await form.getByLabel("Filter by").selectOption("event:page");
    await form.getByLabel("Condition").selectOption("contains");
    await form.getByLabel("Text").fill("SCAR");
    await page.keyboard.press("Enter");
    await waitForText(headline("visitors"), "2");
    await page.reload();
    await waitForText(headline("visitors"), "2");

    await page.getByRole("button", { name: "Edit the filter" }).click();
    await form.getByLabel("Condition").selectOption("is");
    await form.getByPlaceholder("Search values").fill("SIZ");
    await form.getByRole("checkbox", { name: "/sizes" }).check();
    await form.getByRole("button", { name: "Apply" }).click();
    await waitForText(headline("visitors"), "1");
    await page.getByRole("button", { name: "Remove the filter" }).click();
    await waitForText(headline("visitors"), "5");
    await page.goBack();
    await waitForText(headline("visitors"), "1");
    await page.goForward();
    assert.deepEqual(merchant.problems, []);
  });
});
