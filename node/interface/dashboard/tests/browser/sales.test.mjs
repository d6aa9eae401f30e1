// A shop that sells in two currencies: filtered sales figures, narrow layouts, and segments.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { before, describe, test } from "node:test";
import { node, openAsAdmin } from "./support/default_node.mjs";
import { importEvents } from "./support/past_events.mjs";
import { daysAgo } from "./support/reports.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, de, en, pattern } from "./support/text.mjs";
import { allAppearances, checkView, scrollsSideways } from "./support/views.mjs";
import { eventually } from "./support/wait.mjs";

describe("sales", () => {
  const domain = "sales.test";
  const minuteMs = 60_000;

  /** The pages viewed and products bought in each visit. Events are one minute apart. */
  const visits = [
    { pages: ["/shoes", "/checkout"], buys: [["Shoes", 102, "EUR"]] },
    { pages: ["/shoes", "/scarf", "/checkout"], buys: [["Shoes", 19.79, "USD"], ["Scarf", 30, "EUR"]] }, // biome-ignore format: one line per visit
    { pages: ["/shoes"], buys: [] },
    { pages: ["/scarf", "/checkout"], buys: [["Scarf", 30, "EUR"]] },
  ];

  before(async () => {
    await node.cli("site", "add", domain, "--timezone", "UTC");
    const start = Date.now() - 10 * minuteMs;
    const events = visits.flatMap(({ pages, buys }, visitor) => {
      const event = (at, path, more) => ({
        url: `https://${domain}${path}`,
        time: new Date(start + at * minuteMs).toISOString(),
        visitor: `visitor ${visitor}`,
        user_agent: userAgent,
        ...more,
      });
      return [
        ...pages.map((path, at) => event(at, path, { name: "pageview" })),
        ...buys.map(([product, amount, currency], at) =>
          event(pages.length + at, "/thanks", { name: "Purchase", props: { product }, revenue: { amount, currency } }),
        ),
      ];
    });
    const { accepted } = await node.post("/api/v1/events", { site: domain, events });
    assert.equal(accepted, events.length);
    await node.post(`/api/v1/sites/${domain}/goals`, { name: "Purchase", event: "Purchase" });
  });

  const open = (query = "?period=all", options = undefined) => openAsAdmin(`/${domain}${query}`, options);

  const headline = (page, metric) => page.getByTestId("headline-" + metric);
  const row = (page, panel, value) => page.getByTestId("panel-" + panel).locator(`tr[data-value="${value}"]`);
  const cell = (page, panel, value, column) => row(page, panel, value).locator(`[data-column=${column}]`);
  /** Waits for an exact text. Spaces also match the non-breaking spaces in amounts. */
  const waitForText = (locator, text) =>
    locator.filter({ hasText: new RegExp(`^${text.replace(/[$+.]/g, "\\$&").replaceAll(" ", "\\s")}$`) }).waitFor();

  test("filtering by a page keeps the buyers of its row and their sales", async () => {
    const { page, problems } = await open();
    await waitForText(cell(page, "pages", "/shoes", "buyers"), "2");
    await row(page, "pages", "/shoes").locator(".value").click();
    await waitForText(headline(page, "visitors"), "3");
    await waitForText(headline(page, "pageviews"), "3");
    await waitForText(headline(page, "buyers"), "2");
    await waitForText(headline(page, "conversion"), "66.7%");
    await waitForText(headline(page, "sales"), "€132");
    await waitForText(page.getByTestId("other-sales"), "+ US$19.79");
    await waitForText(cell(page, "devices", "Desktop", "buyers"), "2");
    await waitForText(cell(page, "devices", "Desktop", "sales"), "€132 + US$19.79");
    await waitForText(cell(page, "goals", "Purchase", "visitors"), "2");

    await page.getByTestId("panel-goals").getByLabel(en.common.panels.properties).selectOption({ label: "product" });
    await waitForText(cell(page, "goals", "Scarf", "sales"), "€30");
    await row(page, "goals", "Scarf").locator(".value").click();
    await page
      .getByTestId("filter")
      .filter({ hasText: en.common.filter.sentence("has_done", `${en.common.filter.property} product`, "Scarf") })
      .waitFor();
    await waitForText(headline(page, "visitors"), "1");
    assert.deepEqual(problems, []);
  });

  test("filtering by a product shows only its own sales", async () => {
    const { page } = await open();
    await page.getByTestId("panel-goals").getByLabel(en.common.panels.properties).selectOption({ label: "product" });
    await waitForText(cell(page, "goals", "Scarf", "sales"), "€60");
    await row(page, "goals", "Scarf").locator(".value").click();
    await waitForText(headline(page, "buyers"), "2");
    await waitForText(headline(page, "sales"), "€60.00");
  });

  test("the chart, the headline and the lists follow the selected currency", async () => {
    const { page } = await open("?period=all&metric=sales");
    const currency = page.getByTestId("currency");
    /** Waits for the sum of all buckets, because the events may span two hours. */
    const drawn = (symbol, cents) =>
      page.waitForFunction(
        ([symbol, cents]) => {
          const amounts = [...document.querySelectorAll(".chart td")].map(({ textContent }) => textContent.split(symbol)[1] ?? 0);
          return Math.round(amounts.reduce((sum, amount) => sum + Number(amount), 0) * 100) === cents;
        },
        [symbol, cents],
      );
    await drawn("€", 16_200);
    assert.equal(await currency.inputValue(), "EUR");
    await currency.selectOption("USD");
    await drawn("US$", 1_979);
    await page.waitForURL(/currency=USD/);
    await waitForText(headline(page, "sales"), "US$19.79");
    await waitForText(cell(page, "devices", "Desktop", "sales"), "US$19.79 + €162");
  });

  test("amounts in two currencies fit their card at every width", async () => {
    const { page } = await open("?period=all&metric=sales");
    for (const width of [390, 768, 1280]) {
      await page.setViewportSize({ width, height: 900 });
      await waitForText(cell(page, "devices", "Desktop", "sales"), "€162 + US$19.79");
      await waitForText(headline(page, "sales"), "€162");
      assert.ok(!(await scrollsSideways(page)), `${width} pixels`);
      const overflowing = await page
        .locator("[data-column=sales], [data-tab=sales]")
        .evaluateAll((elements) =>
          elements.filter((element) => element.scrollWidth > element.clientWidth).map((element) => element.textContent),
        );
      assert.deepEqual(overflowing, [], `${width} pixels`);
    }
  });

  test("sales, filters and the segment dialog are accessible", async () => {
    const { page, idle } = await open("?period=all&f=is,event:page,/shoes&f=is,visit:device,Desktop");
    await waitForText(cell(page, "devices", "Desktop", "sales"), "€132 + US$19.79");
    await idle();
    await checkView(page, "sales-filtered", { appearances: allAppearances });
    await page.getByTestId("save-segment").click();
    await page.getByLabel(en.common.segment.label).waitFor();
    await checkView(page, "segment-dialog", { appearances: allAppearances });
  });

  test("events can be downloaded as CSV, with a progress bar for a slow download", async () => {
    const { page, problems } = await open();
    await page.route(/\/events\?/, async (route) => {
      await page.locator(".download").getByRole("progressbar").waitFor();
      await route.continue();
    });
    const saved = page.waitForEvent("download");
    await page.getByRole("button", { name: en.common.report.events }).click();
    const file = await saved;
    assert.equal(file.suggestedFilename(), `${domain} events all.csv`);
    const [head, ...lines] = (await readFile(await file.path(), "utf8")).trimEnd().split("\r\n");
    assert.match(head, /^\ufefftime,name,page,/);
    assert.equal(lines.length, visits.flatMap(({ pages, buys }) => [...pages, ...buys]).length);
    assert.deepEqual(problems, []);
  });

  test("a footnote counts the events that a filter excludes", async () => {
    const site = "robot.test";
    await node.cli("site", "add", site, "--timezone", "UTC");
    // All events are within one minute, so that they fall into the same hour.
    const start = (Math.floor(Date.now() / minuteMs) - 1) * minuteMs;
    for (const [afterMs, count] of [1_000, 3].entries()) {
      const view = { name: "pageview", url: `https://${site}/a`, time: start + afterMs, visitor: "robot", user_agent: userAgent };
      await node.post("/api/v1/events", { site, events: Array(count).fill(view) });
    }
    const { page } = await openAsAdmin(`/${site}?period=all&f=is,event:page,/a`);
    await page.getByTestId("unlisted").getByText(en.common.report.unlisted(3)).waitFor();
  });

  test("a footnote calls the numbers approximate if expired visits could have changed them", async () => {
    const site = "expired.test";
    await node.cli("site", "add", site, "--timezone", "UTC");
    const view = (age) => ({ time: daysAgo(age) + "T12:00:00Z", visitor: "kim", user_agent: userAgent });
    await importEvents(node, site, [view(90), view(2)]);
    await node.cli("site", "set", site, "--archive-days", "40");
    const query = { site_id: site, date_range: "7d", metrics: ["visits"], dimensions: ["visit:visitor_type"] };
    await eventually(async () => (await node.post("/api/v2/query", query)).meta.is_exact, false);
    const { page } = await openAsAdmin(`/${site}?period=7d&f=is,visit:visitor_type,returning`);
    await page.getByTestId("approximate").getByText(en.common.report.approximate).waitFor();
  });

  test("sales have a change in their main currency, and rates are rounded once", async () => {
    const site = "refunds.test";
    await node.post("/api/v1/sites", { domain: site, timezone: "UTC" });
    await node.post(`/api/v1/sites/${site}/goals`, { name: "Purchase", event: "Purchase" });
    const [day, dayBefore] = [daysAgo(1), daysAgo(2)];
    const view = (visitor, date) => ({ time: date + "T12:00:00Z", visitor: `visitor ${visitor}`, user_agent: userAgent });
    const sale = (amount, currency, date) => ({ ...view(0, date), name: "Purchase", revenue: { amount, currency } });
    const views = Array.from({ length: 26 }, (_, visitor) => view(visitor, day));
    await importEvents(node, site, [sale(80, "USD", dayBefore), ...views, sale(15, "CAD", day), sale(-40, "USD", day)]);

    const { page, problems } = await openAsAdmin(`/${site}?from=${day}&to=${day}&metric=sales`);
    await waitForText(headline(page, "sales"), "−US$40.00");
    await waitForText(page.getByRole("tab", { name: en.common.metrics.sales }).locator(".tile-change"), "−150%");
    await waitForText(page.getByTestId("other-sales"), "+ CA$15.00");
    await waitForText(headline(page, "conversion"), "3.8%");
    await waitForText(cell(page, "devices", "Desktop", "conversion"), "3.8%");
    assert.deepEqual(problems, []);
  });

  test("the time of the data follows the latest response", async () => {
    // A fixed time cannot be undone, so this test needs its own page.
    const { page, close } = await open(undefined, {});
    const asOf = page.getByTestId("as-of");
    await asOf.getByText(pattern(en.common.report.asOf(any, any))).waitFor();
    const later = new Date(Date.now() + 5 * minuteMs);
    await page.clock.setFixedTime(later);
    await row(page, "pages", "/shoes").locator(".value").click();
    await asOf.getByText(en.common.report.asOf(later.toISOString().slice(11, 19), "UTC")).waitFor();
    await close();
  });

  test("the filter dialog focuses its first field", async () => {
    const { page } = await open();
    await page.getByTestId("add-filter").click();
    await page.getByTestId("filter-form").waitFor();
    assert.equal(await page.evaluate(() => document.activeElement.labels?.[0]?.querySelector("span").textContent), en.common.filter.by);
  });

  test("a German page shows errors in German", async () => {
    await node.post(`/api/v1/sites/${domain}/segments`, { name: "Schuhe", filters: [["is", "event:page", ["/shoes"]]] });
    const { page, close } = await open("?period=all&f=is,event:page,/scarf", { locale: "de-DE" });
    await page.getByTestId("save-segment").click();
    await page.getByLabel(en.common.segment.label).fill("Schuhe");
    await page.keyboard.press("Enter");
    await page.getByRole("dialog").getByRole("alert").getByText(de.errors.kinds.conflict).waitFor();
    await page.goto(`${node.url}/${domain}?period=all&f=is,segment,99`);
    await page.getByTestId("failure").getByText(de.common.segment.gone).waitFor();
    await close();
  });

  test("a case-sensitive segment cannot be expanded into case-insensitive filters", async () => {
    await node.post(`/api/v1/sites/${domain}/segments`, { name: "Capitals", filters: [["contains", "event:page", ["SHOES"]]] });
    const { page } = await open();
    await page.getByTestId("segments").selectOption("Capitals");
    await waitForText(headline(page, "visitors"), "0");
    await page.getByRole("button", { name: pattern(en.common.view.editFilter(any)) }).click();
    await page.getByRole("dialog").getByRole("button", { name: en.common.segment.delete }).waitFor();
    assert.equal(await page.getByRole("button", { name: en.common.segment.expandSegments }).count(), 0);
  });
});
