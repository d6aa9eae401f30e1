// The explanation of a change, the visits behind a number, and the visits page.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { addMember } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { cells, openReport, row, tile } from "./support/reports.mjs";
import { startStaff } from "./support/staff.mjs";
import { addTroubledShop, domain } from "./support/troubled_shop.mjs";
import { checkView, hostileName, hostileText, press } from "./support/views.mjs";

describe("explanations", () => {
  const week = `/${domain}?period=7d`;
  let staff, owner, page;
  const sentence = (pattern, on = page) => on.getByTestId("changes-sentence").filter({ hasText: pattern }).waitFor();
  const total = (visits) =>
    page
      .getByTestId("visits-total")
      .filter({ hasText: new RegExp(`^${visits} visits? `), visible: true })
      .waitFor();
  const dismiss = async () => {
    await page.keyboard.press("Escape");
    await page.locator("dialog").waitFor({ state: "detached" });
  };
  const csv = async (scope) => {
    const [file] = await Promise.all([page.waitForEvent("download"), press(scope, "CSV")]);
    return readFile(await file.path(), "utf8");
  };

  before(async () => {
    staff = await startStaff({ roles: ["viewer"] });
    owner = staff.owner;
    page = owner.page;
    await addTroubledShop(staff);
    await addMember(staff.node, `/api/v1/sites/${domain}`, staff.viewer.email, "viewer");
  });

  after(() => staff?.stop());

  test("the sentence arrives without moving the page, and its causes become filters", async () => {
    let top;
    const chartTop = async () => (await page.locator(".headline").boundingBox()).y;
    const hold = async (route) => {
      await tile(page, "net_revenue", "€2,150");
      top = await chartTop();
      await route.continue();
    };
    await page.route("**/api/v2/changes", hold, { times: 1 });
    await owner.open(week);
    await sentence(/^Net sales fell 64%:.*visitors from Google.* fell 75%/);
    assert.equal(await chartTop(), top);
    await press(page, "What changed: Details");
    const changes = page.getByTestId("changes");
    await changes.getByText("Orders: 60 → 0").waitFor();
    await checkView(page, "changes");
    assert.match(await csv(changes), /Google/);
    await changes.getByRole("button", { name: "Google" }).click();
    await tile(page, "visitors", "60");
  });

  test("nothing stands out between equal days, and a failure raises no alert", async () => {
    await owner.open(`/${domain}?period=yesterday`);
    await sentence("Net sales did not change. Nothing stands out");
    await page.route("**/api/v2/changes", (route) => route.abort(), { times: 1 });
    await page.locator("[data-tab=visitors]").click();
    await page.getByText("Changes cannot be explained").waitFor();
    assert.equal(await page.getByRole("alert").count(), 0);
  });

  test("a cell opens into its visits, their rules, and what was left out", async () => {
    await owner.open(week);
    const email = row(page, "sources", "Email");
    await cells(email, { visitors: "60", buyers: "12" });
    await email.locator("[data-column=buyers] button").click();
    await total(12);
    await dismiss();
    await email.locator("button.value").press("ArrowRight");
    await page.keyboard.press("Enter");
    await total(60);
    const dialog = page.getByRole("dialog", { name: "Visitors · Email" });
    await dialog.getByText("361 visits · No match with the filters").waitFor();
    await press(dialog, "Show more");
    await dialog.locator(".visit").nth(39).waitFor();
    await dialog.locator("summary", { hasText: "€50.00" }).first().click();
    await dialog.locator("dd p").getByText("utm_source").first().waitFor();
    await checkView(page, "explanation");
    assert.match(await csv(dialog), /mail-1-0/);
    await press(dialog, "All visits of this person");
    await total(12);
    await press(dialog, "Back to the list");
    await total(60);
    await dismiss();
    assert.equal(await page.getByTestId("filter").count(), 0);
    assert.equal(await page.locator('.list .explain:not([tabindex="-1"])').count(), 0);
  });

  test("a tile and a point of the chart open into their visits", async () => {
    await owner.open(week);
    await page.getByTestId("headline-net_revenue").click();
    await total(43);
    await dismiss();
    await owner.idle();
    await page.locator(".u-over").click({ position: { x: 200, y: 100 } });
    await total(7);
    await owner.open(`/${domain}?period=yesterday&metric=visitors`);
    await press(page, "Show visits");
    await total(70);
  });

  test("the visits page lists buyers and looks people up", async () => {
    await owner.open(`/${domain}/-/visits?period=7d`);
    await total(421);
    await page.getByRole("tab", { name: "Buyers" }).click();
    await total(43);
    for (const [kind, id, expected] of [
      ["Order", hostileName, "No stored visit has this ID"],
      ["User", "reader-1", "6 visits by"],
      ["Visitor", "today", hostileText],
    ]) {
      await page.getByLabel("Look up by").selectOption({ label: kind });
      await page.getByRole("textbox").fill(id);
      await press(page, "Look up");
      await page.getByTestId("timeline").getByText(expected).waitFor();
    }
    await checkView(page, "timeline");
  });

  test("the live view follows a visit, while the sentence is not computed again", async () => {
    await staff.send(domain, [{ visitor: "now", path: "/first" }]);
    await owner.open(`/${domain}?period=day`);
    await sentence("Net sales fell");
    const analyses = () => owner.requested.filter((url) => url.endsWith("/changes")).length;
    const earlier = analyses();
    await page.getByTestId("realtime").click();
    await page.locator("summary", { hasText: "/first" }).click();
    await staff.send(domain, [{ visitor: "now", path: "/second" }, { visitor: "another" }]);
    await page.locator(".visit-events").getByText("/second").waitFor();
    await tile(page, "visitors", "3");
    assert.equal(analyses(), earlier);
  });

  test("a viewer and a shared link get the sentence, but no individuals", async (t) => {
    const link = await staff.node.post(`/api/v1/sites/${domain}/links`, { name: "Guests" });
    const guest = await chromium.merchant({ locale: "de-DE" });
    t.after(guest.close);
    for (const [{ page, requested, idle }, fragment, expected] of [
      [staff.viewer, "", "Net sales fell"],
      [guest, new URL(link.url, staff.node.url).hash, /Besucher über Google.* um 75\s% gesunken/],
    ]) {
      await page.goto(staff.node.url + week + fragment);
      await sentence(expected, page);
      await page.getByTestId("realtime").click();
      await page.getByTestId("live").waitFor();
      await idle();
      assert.equal(await page.locator('.explain, .can-explain, .show-visits, .visit-browser, a[href*="/-/visits"]').count(), 0);
      assert.ok(!requested.some((url) => url.endsWith("/v2/visits")));
    }
  });

  test("a site's own purchase, search and LCP events fill the reports", async () => {
    await staff.addSite("plain.test");
    const sale = (name, amount) => ({ name, revenue: { amount, currency: "EUR" } });
    const timings = [100, 200, 300, 900].map((ms) => ({ name: "LCP", path: "/pan", props: { ms } }));
    const events = [{}, sale("Sale", 10), sale("Sale", 30), sale("Return", -10), { name: "Search", props: { term: "wok" } }, ...timings];
    await staff.send(
      "plain.test",
      events.map((event) => ({ ...event, visitor: "one" })),
    );
    await owner.open("/plain.test/-/sales?period=7d");
    await tile(page, "average_revenue", "€20.00");
    await openReport(page, "Content");
    await cells(row(page, "search", "wok"), { events: "1" });
    await row(page, "speed", "/pan").getByText("300 ms").waitFor();
  });
});
