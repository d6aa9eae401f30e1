// A shop whose sales fell: its owner's questions, the explanation of the change, and the visits behind each number.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { addMember } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { cells, openReport, row, tile } from "./support/reports.mjs";
import { startStaff } from "./support/staff.mjs";
import { any, de, en, oneOf, pattern, startsWith } from "./support/text.mjs";
import { addTroubledShop, domain, googleFell } from "./support/troubled_shop.mjs";
import { checkView, hostileName, hostileText, press } from "./support/views.mjs";

const staff = await startStaff({ roles: ["viewer"] });
after(staff.stop);
const { owner } = staff;
const { page } = owner;
await addTroubledShop(staff);
await addMember(staff.node, `/api/v1/sites/${domain}`, staff.viewer.email, "viewer");

describe("a shop owner's questions", () => {
  const clicksMax = 3;
  const follow = (name) => page.getByRole("link", { name, exact: true }).click();
  const shows = (scope, hasText) => scope.filter({ hasText }).waitFor();
  const topRow = (panel) => page.getByTestId("panel-" + panel).locator("tbody tr:first-child");

  before(async () => {
    await staff.addSite("second.test");
    await page.addInitScript(() => {
      window.clicks = 0;
      // A click without a count comes from the keyboard. Choosing from a menu takes two clicks, which Playwright does not send.
      addEventListener("click", (event) => (window.clicks += Math.sign(event.detail)), true);
      addEventListener("change", (event) => (window.clicks += event.target.matches("select") ? 2 : 0), true);
    });
  });

  const questions = {
    "Sales today?": () => shows(page.getByTestId("sales-today"), `€50.00 ${en.common.realtime.salesToday}`),
    async "Which campaign sells?"() {
      await page.getByRole("tab", { name: en.common.dimensions["visit:utm_campaign"] }).click();
      await cells(row(page, "sources", "recipes"), { conversion: "30.0%", sales: "€1,800" });
      await cells(row(page, "sources", "video"), { visitors: "120", buyers: "0" });
    },
    async "Which countries and devices buy?"() {
      await cells(row(page, "places", "United Kingdom"), { buyers: "131", sales: "€8,150" });
      await cells(row(page, "devices", "Mobile"), { buyers: "50", sales: "€3,000" });
    },
    "Do AI assistants send buyers?": () => cells(row(page, "sources", "AI Assistants"), { visitors: "120", buyers: "18" }),
    async "Where do people leave the checkout?"() {
      await follow(en.app.nav.explore);
      await shows(page.getByRole("status"), pattern(en.funnels.weakest(`${any}/payment${any}`, `${any}%`)));
    },
    async "Best products?"() {
      await follow(en.app.nav.sales);
      await cells(topRow("products").filter({ hasText: "Pan" }), { units: "163", sales: "€4,890" });
    },
    async "Why is this week down?"() {
      await page.getByLabel(en.common.period.label, { exact: true }).selectOption({ label: en.common.period.names["7d"] });
      await shows(page.getByTestId("changes-sentence"), pattern(googleFell(en, "75%")));
      const { moved, inSentence, segments, fromTo } = en.changes;
      const ordersFell = (device) => moved(`${inSentence(en.common.metrics.orders)} ${segments.on} ${device}`, false, fromTo(60, 0));
      await shows(page.getByTestId("changes-sentence"), oneOf(...["iPhone", "iOS", "Mobile"].map(ordersFell)));
    },
    async "What do people search for?"() {
      await follow(en.app.nav.content);
      await shows(topRow("search"), "wok");
    },
    async "Which pages are 404?"() {
      await follow(en.app.nav.content);
      await shows(topRow("missing"), "/old-kettle");
    },
    async "Do buyers return?"() {
      await follow(en.app.nav.explore);
      await follow(en.app.nav.retention);
      await shows(page.getByRole("status"), pattern(en.retention.buyers(any, 4, 131)));
    },
    async "What did this one buyer do?"() {
      await follow(en.app.nav.visits);
      await page.getByLabel(en.visits.ids.order_id).click();
      await page.keyboard.type("1400\n");
      await shows(page.getByTestId("timeline"), /Bing.*\/search.*wok.*\/pan.*purchase€50\.00\D+1400/);
    },
    async "All my shops at a glance?"() {
      await page.locator("a.appbar-home").click();
      await shows(page.getByRole("row", { name: domain }), /€[\d,]+/);
      await page.getByRole("row", { name: "second.test" }).waitFor();
    },
    async "Average order value?"() {
      await follow(en.app.nav.sales);
      await tile(page, "average_order_value", "€50.00");
    },
    async "Which pages are slow?"() {
      await follow(en.app.nav.content);
      await page.getByRole("button", { name: en.reports.content.vitals.lcp, exact: true }).click();
      await shows(topRow("speed"), startsWith(`/pan${any}${en.common.ratings.poor}`));
    },
    async "Two segments side by side?"() {
      await follow(en.app.nav.explore);
      await follow(en.app.nav.compare);
      await shows(page.getByRole("row", { name: en.common.metrics.net_revenue }), /€3,000.*€5,150/);
    },
  };

  for (const [question, answer] of Object.entries(questions)) {
    test(question, async (t) => {
      // The overview is still open after a question that needed no click.
      if ((await page.evaluate(() => window.clicks)) !== 0) await owner.open("/" + domain);
      await answer();
      const clicks = await page.evaluate(() => window.clicks);
      t.diagnostic(`clicks: ${clicks}`);
      assert.ok(clicks <= clicksMax, `the answer takes ${clicks} clicks`);
    });
  }
});

describe("explanations", () => {
  const week = `/${domain}?period=7d`;
  const sentence = (pattern, on = page) => on.getByTestId("changes-sentence").filter({ hasText: pattern }).waitFor();
  const total = (visits) =>
    page
      .getByTestId("visits-total")
      .filter({ hasText: startsWith(en.visits.total(en.visits.visits(visits), any)), visible: true })
      .waitFor();
  const salesFell = (share) => en.changes.moved(en.common.metrics.net_revenue, false, en.changes.by(share));
  const dismiss = async () => {
    await page.keyboard.press("Escape");
    await page.locator("dialog").waitFor({ state: "detached" });
  };
  const csv = async (scope) => {
    const [file] = await Promise.all([page.waitForEvent("download"), press(scope, "CSV")]);
    return readFile(await file.path(), "utf8");
  };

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
    await sentence(pattern(`${salesFell("64%")}:${any}${googleFell(en, "75%")}`));
    assert.equal(await chartTop(), top);
    await press(page, `${en.changes.title}: ${en.changes.details}`);
    const changes = page.getByTestId("changes");
    await changes.getByText(`${en.common.metrics.orders}: 60 → 0`).waitFor();
    await checkView(page, "changes");
    assert.match(await csv(changes), /Google/);
    await changes.getByRole("button", { name: "Google" }).click();
    await tile(page, "visitors", "60");
  });

  test("equal days have no sentence, and a failure raises no alert", async () => {
    await owner.open(`/${domain}?period=yesterday`);
    await page.getByRole("button", { name: `${en.changes.title}: ${en.changes.details}` }).waitFor();
    assert.equal(await page.getByTestId("changes-sentence").count(), 0);
    await page.route("**/api/v2/changes", (route) => route.abort(), { times: 1 });
    await page.locator("[data-tab=visitors]").click();
    await page.getByText(en.changes.unavailable).waitFor();
    assert.equal(await page.getByRole("alert").count(), 0);
  });

  test("a cell opens into its visits, their rules, and what was left out", async () => {
    await owner.open(week);
    const email = row(page, "sources", "Email");
    await cells(email, { visitors: "60", buyers: "2" });
    await email.locator("[data-column=buyers] button").click();
    await total(12);
    await dismiss();
    await email.locator("button.value").press("ArrowRight");
    await page.keyboard.press("Enter");
    await total(60);
    const dialog = page.getByRole("dialog", { name: `${en.common.panels.columns.visitors} · Email` });
    await dialog.getByText(`${en.visits.visits(361)} · ${en.visits.reasons.filtered}`).waitFor();
    await press(dialog, en.app.showMore);
    await dialog.locator(".visit").nth(39).waitFor();
    await dialog.locator("summary", { hasText: "€50.00" }).first().click();
    await dialog.locator("dd p").getByText("utm_source").first().waitFor();
    await checkView(page, "explanation");
    assert.match(await csv(dialog), /mail-1-0/);
    await press(dialog, en.visits.person);
    await total(12);
    await press(dialog, en.visits.back);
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
    await press(page, en.common.explain.show);
    await total(70);
  });

  test("the visits page lists buyers and looks people up", async () => {
    await owner.open(`/${domain}/-/visits?period=7d`);
    await total(421);
    await page.getByRole("tab", { name: en.visits.modes.buyers }).click();
    await total(43);
    for (const [kind, id, expected] of [
      [en.visits.keys.order_id, hostileName, en.visits.notFound],
      [en.visits.keys.user_id, "reader-1", pattern(en.visits.total(en.visits.visits(6), any))],
      [en.visits.keys.visitor, "today", hostileText],
    ]) {
      await page.getByLabel(en.visits.lookUpBy).selectOption({ label: kind });
      await page.getByRole("textbox").fill(id);
      await press(page, en.visits.lookUp);
      await page.getByTestId("timeline").getByText(expected).waitFor();
    }
    await checkView(page, "timeline");
  });

  test("the live view follows a visit, while the sentence is not computed again", async () => {
    await staff.send(domain, [{ visitor: "now", path: "/first" }]);
    await owner.open(`/${domain}?period=day`);
    await page.getByRole("button", { name: `${en.changes.title}: ${en.changes.details}` }).waitFor();
    const analyses = () => owner.requested.filter((url) => url.endsWith("/changes")).length;
    const earlier = analyses();
    await page.getByTestId("realtime").click();
    await page.locator("summary", { hasText: "/first" }).click();
    await staff.send(domain, [{ visitor: "now", path: "/second" }, { visitor: "another" }]);
    await page.locator(".visit-events").getByText("/second").waitFor();
    await tile(page, "visitors", "3");
    assert.equal(analyses(), earlier);
  });

  test("a viewer gets the sentence, a shared link does not, and neither gets individuals", async (t) => {
    const link = await staff.node.post(`/api/v1/sites/${domain}/links`, { name: "Guests" });
    const guest = await chromium.merchant({ locale: "de-DE" });
    t.after(guest.close);
    const viewer = await chromium.merchant({ locale: "de-DE", storageState: await staff.viewer.page.context().storageState() });
    t.after(viewer.close);
    for (const [{ page, requested, idle }, fragment, expected] of [
      [viewer, "", pattern(googleFell(de, "75 %"))],
      [guest, new URL(link.url, staff.node.url).hash, null],
    ]) {
      await page.goto(staff.node.url + week + fragment);
      if (expected) await sentence(expected, page);
      await page.getByTestId("realtime").click();
      await page.getByTestId("live").waitFor();
      await idle();
      assert.equal(await page.locator('.explain, .can-explain, .show-visits, .visit-browser, a[href*="/-/visits"]').count(), 0);
      assert.ok(!requested.some((url) => url.endsWith("/v2/visits")));
    }
    assert.equal(await guest.page.locator(".changes").count(), 0);
    assert.deepEqual(guest.problems, []);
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
    await openReport(page, en.app.nav.content);
    await cells(row(page, "search", "wok"), { events: "1" });
    await row(page, "speed", "/pan").getByText("300 ms").waitFor();
  });
});
