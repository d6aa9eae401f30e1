// Importing events and daily totals in the browser, and undoing an import.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { gzipSync } from "node:zlib";
import { card, confirm } from "./support/controls.mjs";
import { daysAgo, file, tile } from "./support/reports.mjs";
import { chromium, node } from "./support/shared.mjs";
import { alert, checkView, hostileText, press } from "./support/views.mjs";

describe("imported history", () => {
  let merchant, page;

  before(async () => {
    for (const domain of ["history.test", "totals.test"]) await node.post("/api/v1/sites", { domain });
    merchant = await chromium.merchant();
    page = merchant.page;
    await page.goto(`${node.url}/history.test/-/settings/data#token=${node.token}`);
  });

  after(() => merchant?.close());

  const form = () => card(page, "Import history");
  const result = (name) => form().getByRole("row", { name, exact: true }).waitFor();
  const orders = async () => (await node.query({ site_id: "history.test", date_range: "all", metrics: ["orders"] })).results[0].metrics[0];

  async function start(chosen, action = "Import") {
    await form().getByLabel("Data files").setInputFiles(chosen);
    await press(form(), action);
  }

  test("a compressed file of several chunks is imported once, and its bad line is named", async () => {
    const line = (_, at) =>
      JSON.stringify({
        name: "purchase",
        order_id: at + 1,
        time: `${daysAgo(40)}T10:00:00Z`,
        revenue: { amount: 5, currency: "EUR" },
      }).padEnd(50_000);
    const chosen = file(hostileText + ".gz", gzipSync(Array.from({ length: 100 }, line).with(94, "{broken}").join("\n")));
    await page.route("**/imports/events?*cursor=*", (route) => route.abort(), { times: 1 });
    await start(chosen);
    await form()
      .getByText(/server is not responding/)
      .waitFor();
    await form().getByText("The import is complete. Some lines were skipped.").waitFor();
    await result("Events imported 99");
    await form().getByText("Line 95:").waitFor();
    await card(page, "Past imports").getByText("99 events").waitFor();
    await checkView(page, "import-events");
    await start(chosen);
    await form().getByText("Already imported").waitFor();
    await form().getByText("The import is complete.").waitFor();
    assert.equal(await orders(), 99);
  });

  test("an ambiguous date names the field that settles it, and a preview stores nothing", async () => {
    const chosen = file("orders.csv", "\ufefforder_id;date;amount;currency\nA1;03/04/2025;12,50;EUR\n");
    await start(chosen, "Preview");
    await alert(page, /orders\.csv.*“Date order”/);
    await form().getByText("Dates and numbers").click();
    await form().getByLabel("Date order").selectOption("dmy");
    await start(chosen, "Preview");
    await result("Events to import 1");
    assert.equal(await orders(), 99);
  });

  test("an import is undone in the background", async () => {
    await confirm(page, /^Undo/, "Undo");
    await card(page, "Past imports")
      .getByText(/undone$/i)
      .waitFor();
  });

  test("daily totals are marked in the chart, and a filter that they cannot answer says so", async () => {
    await page.goto(`${node.url}/totals.test/-/settings/data`);
    await form().getByLabel("Type of data").selectOption("plausible");
    await start(
      file(
        "imported_visitors.csv",
        `date,visitors,pageviews,bounces,visits,visit_duration\n${daysAgo(11)},10,30,4,12,600\n${daysAgo(10)},20,50,8,24,900\n`,
      ),
    );
    await result("Days 2");
    await card(page, "Past imports").getByText("Plausible").waitFor();
    await form().getByLabel("Type of data").selectOption("ga4");
    await start(file("report.csv", `Date,Total users,Sessions,Views\n${daysAgo(15).replaceAll("-", "")},5,6,20\n`));
    await result("Days 1");
    await form().getByText("The import is complete.").waitFor();

    await page.getByRole("link", { name: "Overview" }).click();
    await tile(page, "pageviews", "100");
    await page.getByTestId("imported").waitFor();
    assert.equal(await page.getByRole("row", { name: "Imported daily totals" }).count(), 3);
    await checkView(page, "imported-days");
    await page.goto(`${node.url}/totals.test?f=is,visit:country,DE&f=is,visit:device,Mobile`);
    await page.getByTestId("import-gap").getByText("Imported daily totals are not included.").waitFor();
    assert.equal(await page.getByTestId("imported").count(), 0);
  });

  test("an undone import leaves no orders", async () => {
    await page.goto(`${node.url}/history.test/-/settings/data`);
    await card(page, "Past imports").getByText("Undone", { exact: true }).waitFor();
    assert.equal(await orders(), 0);
  });
});
