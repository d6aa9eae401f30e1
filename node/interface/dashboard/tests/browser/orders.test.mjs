// The sales, audience and content pages of a shop with orders, refunds and two currencies.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { card } from "./support/controls.mjs";
import { node } from "./support/default_node.mjs";
import { importEvents } from "./support/past_events.mjs";
import { cells, daysAgo, file, openReport, row, tile } from "./support/reports.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, de, en, pattern, prose } from "./support/text.mjs";
import { alert, checkView, heading, hostileName, hostileText, press } from "./support/views.mjs";

describe("a shop with orders", () => {
  const domain = "orders.test";
  const [day, dayBefore] = [daysAgo(1), daysAgo(2)];
  const period = `?from=${day}&to=${day}`;
  const pan = { id: "pan", name: "Pan", category: "Iron", price: 20 };
  const hostile = { id: "x", name: hostileName, category: "Wood", price: 10 };
  const euros = (amount) => ({ amount, currency: "EUR" });
  const order = (order_id, revenue, items) => ({ name: "purchase", order_id, revenue, items });
  let merchant, page;

  /** Imports the events, because a past day's events that are sent live are merged only after a delay. */
  function visit(visitor, date, events, site = domain) {
    const complete = (event, at) => ({ visitor, user_agent: userAgent, time: `${date}T12:${10 + at}:00Z`, ...event });
    return importEvents(node, site, events.map(complete));
  }

  before(async () => {
    await node.post("/api/v1/sites", { domain });
    const repeated = order("2", euros(50), [{ ...pan, quantity: 2 }, hostile]);
    await visit("ada", dayBefore, [{ referrer: "https://www.bing.com/" }, order("1", euros(20), [pan])]);
    await visit("ada", day, [
      { referrer: "https://www.google.com/", title: hostileName, user_id: "ada" },
      { name: "engagement", engaged_ms: 10, vitals: { lcp: 1_200, inp: 300, cls: 0.3 } },
      { name: "view_item", items: [pan] },
      { name: "add_to_cart", items: [pan] },
      repeated,
      repeated,
    ]);
    await visit("bob", day, [
      { path: "/search", search_term: "wok" },
      { name: "view_item", items: [pan, { name: "Unsold" }] },
      { name: "404", path: "/gone", interactive: false },
      order("3", { amount: 30, currency: "CAD" }, [{ ...hostile, price: 30 }]),
    ]);
    await visit("server", day, [{ name: "refund", order_id: "2", revenue: euros(10), time: `${day}T15:00:00Z` }]);
    merchant = await chromium.merchant();
    page = merchant.page;
    await page.goto(`${node.url}/${domain}${period}#token=${node.token}`);
  });

  after(() => merchant?.close());

  test("the overview shows net sales, and offers no automatic event as a goal", async () => {
    await tile(page, "net_revenue", "€40.00");
    await cells(row(page, "sources", "Organic Search"), { sales: "€40.00" });
    await page.getByTestId("no-goal").waitFor();
    const offered = await page.getByTestId("no-goal").getByRole("button").allInnerTexts();
    assert.deepEqual(
      offered,
      ["purchase", "view_item", "add_to_cart"].map((name) => en.common.panels.makeGoal(name)),
    );
    await merchant.idle();
    const main = page.getByRole("main");
    assert.equal(await main.getByText(en.common.metrics.sales, { exact: true }).or(main.getByText(en.reports.sales.unnumbered)).count(), 0);
  });

  test("the overview requests each panel and chart once, even if the site's events arrive late", async () => {
    const { page, idle, close } = await chromium.merchant();
    const sent = [];
    page.on("request", (request) => request.url().includes("/api/v2/") && sent.push(request.postDataJSON()));
    let release;
    const held = new Promise((resolve) => (release = resolve));
    await page.route("**/api/v2/query", async (route) => {
      if (route.request().postDataJSON().dimensions?.[0] === "event:name") await held;
      await route.continue();
    });
    await page.goto(`${node.url}/${domain}${period}#token=${node.token}`);
    await page.getByTestId("headline-visitors").waitFor();
    release();
    await tile(page, "net_revenue", "€40.00");
    await idle();

    const panels = sent.filter((body) => body.include?.total_rows).map((body) => body.dimensions[0]);
    assert.deepEqual(panels.toSorted(), ["event:goal", "event:page", "visit:channel", "visit:country", "visit:device"]);
    const lines = sent.filter((body) => body.include?.time_labels).map((body) => `${body.date_range[0]} ${body.metrics[0]}`);
    assert.deepEqual(lines.toSorted(), [`${dayBefore} net_revenue`, `${day} net_revenue`]);
    await close();
  });

  test("the sales page keeps the period, and lists another currency separately", async () => {
    await openReport(page, en.app.nav.sales);
    const expected = { orders: "2", net_revenue: "€40.00", average_order_value: "€50.00", gross_revenue: "€50.00", refunds: "€10.00" };
    for (const [metric, text] of Object.entries(expected)) await tile(page, metric, text);
    await page.getByRole("tab", { name: en.common.metrics.gross_revenue }).getByText("+150%").waitFor();
    await page.getByText(en.reports.sales.notIncluded("CA$30.00")).waitFor();
    await cells(row(page, "sources", "Google"), { orders: "1", sales: "€40.00" });
    await cells(row(page, "buyers", en.common.visitorTypes.returning), { orders: "1", average: "€50.00" });
    await cells(row(page, "products", "Pan"), { viewed: "2", carted: "1 (50%)", orders: "1 (50%)", units: "2", sales: "€40.00" });
    await cells(row(page, "products", "Unsold"), { viewed: "1", orders: "0" });
    assert.equal(await row(page, "products").count(), 3);
    await checkView(page, "sales");
  });

  test("the products can be sorted by views and downloaded", async () => {
    await press(card(page, en.common.panels.products), en.common.panels.columns.viewed);
    await row(page, "products").nth(1).getByText("Unsold").waitFor();
    const download = page.waitForEvent("download");
    await card(page, en.common.panels.products).getByRole("button", { name: "CSV" }).click();
    assert.match(await readFile(await (await download).path(), "utf8"), /view_item_events,add_to_cart_events\r\n.*Pan,1,2,[^\r]*,2,1\r/s);
  });

  test("a reporting currency and exchange rates give one total", async () => {
    await page.getByRole("link", { name: en.reports.sales.setCurrency }).click();
    await page.getByLabel(en.general.currency.label).selectOption("EUR");
    await press(card(page, en.general.currency.title), en.app.save);
    await page.getByText(en.app.saved).waitFor();
    await page.goBack();
    await page.getByText(en.reports.sales.noRate("EUR")).waitFor();
    await page.getByRole("link", { name: en.reports.sales.loadRates }).click();
    const load = async (rate) => {
      await page.getByLabel(en.admin.rates.file).setInputFiles(file("rates.csv", `Date,CAD,\n${day},${rate},\n`));
      await press(page, en.admin.rates.load);
    };
    await load("high");
    await alert(page, /rates\.csv.*line 2/);
    await load("1.5");
    await page.getByRole("row", { name: /CAD.*1\.5/ }).waitFor();
    await checkView(page, "admin-rates");
    await page.goBack();
    await tile(page, "net_revenue", "€60.00");
    assert.equal(await page.getByTestId("unconverted").count(), 0);
  });

  test("a product filter counts only that product, also in the overview", async () => {
    await row(page, "products", hostileText).locator(".value").click();
    await tile(page, "item_revenue", "€30.00");
    // This product has no views, so the list returns to its first order instead of staying empty.
    await merchant.idle();
    await press(card(page, en.common.panels.products), en.common.panels.columns.viewed);
    await page.getByTestId("panel-products").locator("th.is-sales[aria-sort]").waitFor();
    await cells(row(page, "sources", "Google"), { units: "1", sales: "€10.00" });
    await openReport(page, en.app.nav.dashboard);
    await cells(row(page, "sources", "Organic Search"), { sales: "€10.00" });
    await merchant.idle();
    assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
    await press(page, en.common.view.clear);
  });

  test("the audience page shows returning visitors and their first source", async () => {
    await openReport(page, en.app.nav.audience);
    await tile(page, "users", "2");
    await tile(page, "returning_visitors", "1");
    await cells(row(page, "first-source", "Bing"), { visitors: "1", sales: "€40.00" });
    await card(page, en.reports.audience.places).getByText(en.common.panels.noCities).waitFor();
    await checkView(page, "audience");
    await row(page, "history", en.common.visitorTypes.returning).locator(".value").click();
    await tile(page, "users", "1");
    await press(page, en.common.view.clear);
  });

  test("the content page shows titles, searches, missing pages and rated Web Vitals", async () => {
    await openReport(page, en.app.nav.content);
    await cells(row(page, "titles", hostileText), { pageviews: "1" });
    await cells(row(page, "search", "wok"), { events: "1" });
    await cells(row(page, "missing", "/gone"), { events: "1" });
    await row(page, "speed", en.common.ratings.poor).waitFor();
    await checkView(page, "content");
    await row(page, "titles", hostileText).locator(".value").click();
    await page.getByText(en.reports.content.empty.search).waitFor();
    await page.getByRole("tab", { name: en.common.dimensions["visit:device"] }).click();
    await cells(row(page, "speed", "Desktop"), {
      lcp: `1,200 ms ${en.common.ratings.good}`,
      inp: `300 ms ${en.common.ratings.moderate}`,
      cls: `0.30 ${en.common.ratings.poor}`,
    });
  });

  test("a shared link opens the sales page, in German", async () => {
    const link = await node.post(`/api/v1/sites/${domain}/links`, { name: "Bank" });
    const guest = await chromium.merchant({ locale: "de-DE" });
    await guest.page.goto(`${node.url}/${domain}/-/sales${period}${new URL(link.url, node.url).hash}`);
    await tile(guest.page, "net_revenue", "60,00 €");
    await guest.page.getByTestId("panel-buyers").getByText(de.common.guests.noRows).waitFor();
    await checkView(guest.page, "sales-shared-german");
    await guest.close();
  });

  test("orders are the goal of a shop that has none, and a person with two devices is one buyer", async () => {
    const site = "buyers.test";
    await node.post("/api/v1/sites", { domain: site });
    const wok = { name: "Wok", price: 20 };
    const browse = [{ path: "/wok" }, { name: "view_item", path: "/wok", items: [wok] }];
    const buy = (id, user_id, item) => ({ ...order(id, euros(20), [item]), path: "/thanks", user_id });
    await visit("phone", day, [...browse, buy("1", "kim", wok)], site);
    await visit("laptop", day, [...browse, buy("2", "kim", wok)], site);
    await visit("lee", day, [...browse, buy("3", "lee", pan)], site);
    await visit("max", day, browse, site);
    await page.goto(`${node.url}/${site}${period}&metric=conversion`);
    await tile(page, "buyers", "2");
    await tile(page, "conversion", "75.0%");
    await cells(row(page, "devices", "Desktop"), { buyers: "2", conversion: "75.0%" });
    await cells(row(page, "pages", "/wok"), { buyers: "2" });
    await checkView(page, "order-goal");
    assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
  });

  test("with a product filter, a page keeps its views and has only that product's buyers", async () => {
    await page.goto(`${node.url}/buyers.test${period}&f=is,item:name,Wok`);
    await tile(page, "buyers", "1");
    await tile(page, "conversion", "50.0%");
    await tile(page, "pageviews", "4");
    await cells(row(page, "pages", "/wok"), { visitors: "4", pageviews: "4", buyers: "1" });
  });

  test("a funnel shows open attempts apart from drop-outs", async () => {
    const steps = ["view_item", "purchase"].map((name) => ["is", "event:name", [name]]);
    const { id } = await node.post("/api/v1/sites/buyers.test/funnels", { name: "Week", steps, within_seconds: 7 * 86_400 });
    await page.goto(`${node.url}/buyers.test/-/funnels${period}&funnel=${id}`);
    await page.getByText(pattern(en.funnels.open(1, any))).waitFor();
    await page.getByText(pattern(en.funnels.dropped(0, any))).waitFor();
    await checkView(page, "funnel-open");
  });

  test("the lookup finds an order by its number, even without a visit, unless it is cancelled", async () => {
    const events = [
      { ...order("4", euros(44)), user_id: "sam" },
      { name: "order_update", order_id: "2", order: { status: "cancelled" } },
    ];
    await node.post("/api/v1/events", { site: "buyers.test", events });
    await page.goto(`${node.url}/buyers.test/-/settings/data`);
    for (const [id, expected] of [
      ["5", en.lookup.missing],
      ["4", "€44.00"],
      ["2", en.lookup.missing],
      ["1", "/thanks"],
    ]) {
      await page.getByLabel(en.lookup.id).fill(id);
      await press(page, en.lookup.find);
      await card(page, en.lookup.title).getByText(expected).waitFor();
    }
    await checkView(page, "order-lookup");
  });

  test("a site without orders or lasting ids explains how to get them", async () => {
    await node.post("/api/v1/sites", { domain: "unnumbered.test" });
    await visit(undefined, day, [{}, { name: "purchase", revenue: euros(7) }], "unnumbered.test");
    await page.goto(`${node.url}/unnumbered.test/-/sales?from=${dayBefore}&to=${dayBefore}`);
    await heading(page, en.reports.sales.empty);
    await checkView(page, "sales-empty");
    await page.goto(`${node.url}/unnumbered.test/-/sales${period}`);
    await page.getByText(prose(en.reports.sales.onlyEvents)).waitFor();
    await openReport(page, en.app.nav.audience);
    await page.getByText(prose(en.reports.audience.unknown)).waitFor();
    assert.equal(await page.getByTestId("headline-returning_visitors").count(), 0);
    await page.goto(`${node.url}/unnumbered.test/-/retention${period}&cohort=first_visit`);
    await page.getByText(en.retention.unidentified(1)).waitFor();
    await page.getByText(en.retention.empty.first_visit).waitFor();
  });

  test("sales without an order number stay available after the first order", async () => {
    await visit("eve", day, [order("1", euros(20))], "unnumbered.test");
    await page.goto(`${node.url}/unnumbered.test${period}`);
    await tile(page, "net_revenue", "€20.00");
    await press(page, en.reports.sales.showEvents);
    await page.getByRole("tab", { name: `${en.common.metrics.eventRevenue} €27.00` }).waitFor();
  });
});
