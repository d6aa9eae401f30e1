// Fifteen questions of a shop's owner. Each is answered within three clicks from the shop's overview.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { cells, row, tile } from "./support/reports.mjs";
import { startStaff } from "./support/staff.mjs";
import { addTroubledShop, domain } from "./support/troubled_shop.mjs";

const clicksMax = 3;

describe("a shop owner's questions", () => {
  let staff, page;
  const follow = (name) => page.getByRole("link", { name, exact: true }).click();
  const shows = (scope, hasText) => scope.filter({ hasText }).waitFor();
  const topRow = (panel) => page.getByTestId("panel-" + panel).locator("tbody tr:first-child");

  before(async () => {
    staff = await startStaff();
    page = staff.owner.page;
    await addTroubledShop(staff);
    await staff.addSite("second.test");
    await page.addInitScript(() => {
      window.clicks = 0;
      // A click without a count comes from the keyboard. Choosing from a menu takes two clicks, which Playwright does not send.
      addEventListener("click", (event) => (window.clicks += Math.sign(event.detail)), true);
      addEventListener("change", (event) => (window.clicks += event.target.matches("select") ? 2 : 0), true);
    });
  });

  after(() => staff?.stop());

  const questions = {
    "Sales today?": () => shows(page.getByTestId("sales-today"), "€50.00 today"),
    async "Which campaign sells?"() {
      await page.getByRole("tab", { name: "Campaign" }).click();
      await cells(row(page, "sources", "recipes"), { conversion: "30.0%", sales: "€1,800" });
      await cells(row(page, "sources", "video"), { visitors: "120", buyers: "0" });
    },
    async "Which countries and devices buy?"() {
      await cells(row(page, "places", "United Kingdom"), { buyers: "163", sales: "€8,150" });
      await cells(row(page, "devices", "Mobile"), { buyers: "60", sales: "€3,000" });
    },
    "Do AI assistants send buyers?": () => cells(row(page, "sources", "AI Assistants"), { visitors: "120", buyers: "18" }),
    async "Where do people leave the checkout?"() {
      await follow("Explore");
      await shows(page.getByRole("status"), /largest drop is after .?\/payment.?, where \d\d% do not continue/);
    },
    async "Best products?"() {
      await follow("Sales");
      await cells(topRow("products").filter({ hasText: "Pan" }), { units: "163", sales: "€4,890" });
    },
    async "Why is this week down?"() {
      await page.getByLabel("Period", { exact: true }).selectOption({ label: "Last 7 days" });
      await shows(page.getByTestId("changes-sentence"), /visitors from Google.* fell 75%/);
      await shows(page.getByTestId("changes-sentence"), /orders on (iPhone|iOS|Mobile) fell from 60 to 0/);
    },
    async "What do people search for?"() {
      await follow("Content");
      await shows(topRow("search"), "wok");
    },
    async "Which pages are 404?"() {
      await follow("Content");
      await shows(topRow("missing"), "/old-kettle");
    },
    async "Do buyers return?"() {
      await follow("Explore");
      await follow("Retention");
      await shows(page.getByRole("status"), "bought again: 4 of 131");
    },
    async "What did this one buyer do?"() {
      await follow("Visits");
      await page.getByLabel("Order number").click();
      await page.keyboard.type("1400\n");
      await shows(page.getByTestId("timeline"), /Bing.*\/search.*wok.*\/pan.*purchase€50\.00Order 1400/);
    },
    async "All my shops at a glance?"() {
      await page.locator("a.appbar-home").click();
      await shows(page.getByRole("row", { name: domain }), /€[\d,]+/);
      await page.getByRole("row", { name: "second.test" }).waitFor();
    },
    async "Average order value?"() {
      await follow("Sales");
      await tile(page, "average_order_value", "€50.00");
    },
    async "Which pages are slow?"() {
      await follow("Content");
      await page.getByRole("button", { name: "Loading (LCP)", exact: true }).click();
      await shows(topRow("speed"), /^\/pan.*Poor/);
    },
    async "Two segments side by side?"() {
      await follow("Explore");
      await follow("Compare");
      await shows(page.getByRole("row", { name: "Net sales" }), /€3,000.*€5,150/);
    },
  };

  for (const [question, answer] of Object.entries(questions)) {
    test(question, async (t) => {
      await staff.owner.open("/" + domain);
      await answer();
      const clicks = await page.evaluate(() => window.clicks);
      t.diagnostic(`clicks: ${clicks}`);
      assert.ok(clicks <= clicksMax, `the answer takes ${clicks} clicks`);
    });
  }
});
