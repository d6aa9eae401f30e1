// The home page and the site switcher of an agency with 200 sites.
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { addUser, chooseFromMenu, signIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { startNode } from "./support/node.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, en, startsWith } from "./support/text.mjs";
import { checkView, heading, press } from "./support/views.mjs";

describe("the home page", () => {
  const dayMs = 86_400_000;
  /** It is about noon in this zone, so no day ends during the test. */
  const offset = new Date().getUTCHours() - 12;
  const timezone = `Etc/GMT${offset < 0 ? "" : "+"}${offset}`;
  const longDomain = `${"long".repeat(15)}.test`;
  const clients = Array.from({ length: 195 }, (_, at) => `client-${String(at).padStart(3, "0")}.test`);
  let node, agency, page, team;

  const addSites = (domains) => Promise.all(domains.map((domain) => node.post("/api/v1/sites", { domain, timezone, team: team.id })));

  /** Sends one page view for each of `visitors` today, and the given sales. */
  async function visit(site, visitors, ...sales) {
    const event = (at) => ({ name: "pageview", url: `https://${site}/`, visitor: `visitor ${at}`, user_agent: userAgent });
    const purchases = sales.map(([amount, currency]) => ({ ...event(0), name: "Purchase", revenue: { amount, currency } }));
    await node.post("/api/v1/events", { site, events: [...Array.from({ length: visitors }, (_, at) => event(at)), ...purchases] });
  }

  /** Imports an access log. `visitors[n]` is the number of visitors `n + 1` days ago. */
  async function importHistory(site, visitors) {
    const lines = visitors.flatMap((count, at) => {
      const [, day, month, year, time] = new Date(Date.now() - (at + 1) * dayMs - 3_600_000).toUTCString().split(" ");
      const line = (visitor) =>
        `81.2.${at}.${visitor + 1} - - [${day}/${month}/${year}:${time} +0000] "GET / HTTP/1.1" 200 9 "-" "${userAgent}"\n`;
      return Array.from({ length: count }, (_, visitor) => line(visitor));
    });
    const directory = await mkdtemp(join(tmpdir(), "ringtail-log-"));
    await writeFile(join(directory, "access.log"), lines.reverse().join(""));
    await node.cli("import", "access-log", "--site", site, join(directory, "access.log"));
    await rm(directory, { recursive: true });
  }

  before(async () => {
    node = await startNode();
    await addUser(node, "agency@agency.test");
    agency = await chromium.merchant();
    page = agency.page;
    team = await (await signIn(page, node, "agency@agency.test"))("POST", "/api/v1/teams", { name: "Agency" });
    await node.post("/api/v1/sites", { domain: "foreign.test" });
    await addSites([...clients, "growing.test", "stopped.test", "dollars.test", "paused.test", longDomain]);
    await importHistory("growing.test", [14, 9, 12, 6, 8, 5, 10, 10, 10, 10, 0, 0, 0]);
    await importHistory("stopped.test", [0, 0, 10, 10, 10, 10, 20, 20, 20, 20, 0, 0, 0]);
    await Promise.all([
      visit("growing.test", 6, [1_200, "EUR"]),
      visit("dollars.test", 9, [5_000, "USD"], [40, "EUR"]),
      visit("foreign.test", 7, [7, "EUR"]),
      ...clients.map((site, at) => visit(site, 1 + (at % 3), ...(at < 2 ? [[100 * (at + 1), "EUR"]] : []))),
    ]);
    await node.api("PATCH", "/api/v1/sites/paused.test", { paused: true });
  });

  after(() => Promise.all([agency?.close(), node?.kill()]));

  const domains = () => page.locator("tbody th a").allInnerTexts();
  const row = (domain) => page.locator("tbody tr").filter({ hasText: domain });
  const totals = async () => (await page.getByRole("region", { name: en.home.totals }).locator("dl").innerText()).replace(/\s+/g, " ");

  test("shows the figures, states and totals of 200 sites", async (t) => {
    const started = performance.now();
    await page.goto(node.url);
    await page.locator("tbody tr").nth(199).waitFor();
    const requestMs = await page.evaluate(
      () => performance.getEntriesByType("resource").find(({ name }) => name.includes("/api/v1/overview")).duration,
    );
    t.diagnostic(
      `200 sites appeared after ${Math.round(performance.now() - started)} ms, of which the overview request took ${Math.round(requestMs)} ms`,
    );

    assert.equal((await domains()).length, 200);
    assert.deepEqual((await domains()).slice(0, 4), ["growing.test", "stopped.test", "dollars.test", "client-002.test"]);
    assert.deepEqual(await row("growing.test").locator("td").allInnerTexts(), ["", "60", "+50%", "€1,200", ""]);
    await row("growing.test")
      .getByRole("img", { name: en.home.daily("5, 8, 6, 12, 9, 14, 6") })
      .waitFor();
    assert.deepEqual((await row("stopped.test").locator("td").allInnerTexts()).slice(1, 3), ["40", "−50%"]);
    await row("stopped.test").getByText(en.home.tracking.stopped).waitFor();
    await row("paused.test").getByText(en.home.tracking.paused, { exact: true }).waitFor();
    await row(longDomain).getByText(en.home.tracking.waiting).waitFor();
    const { sites, stopped, visitors, salesIn } = en.home;
    assert.equal(await totals(), `${sites} 200 ${stopped(1)} ${visitors} 499 +316% ${salesIn("EUR")} €1,540 ${salesIn("USD")} US$5,000`);
  });

  test("sorts, searches and changes the period", async () => {
    await page.goto(node.url);
    await press(page, en.home.sales);
    assert.deepEqual((await domains()).slice(0, 4), ["growing.test", "client-001.test", "client-000.test", "dollars.test"]);
    await press(page, en.home.changeOf.visitors);
    await press(page, en.home.changeOf.visitors);
    await page.reload();
    await page.locator("[aria-sort=ascending]").getByRole("button", { name: en.home.changeOf.visitors }).waitFor();
    assert.deepEqual((await domains()).slice(0, 2), ["stopped.test", "growing.test"]);
    await press(page, en.home.visitors);

    await page.getByLabel(en.app.sites.search).fill("o");
    await agency.idle();
    assert.deepEqual(await domains(), ["growing.test", "stopped.test", "dollars.test", longDomain]);
    await checkView(page, "home");
    await page.getByLabel(en.home.period).selectOption(en.home.days(1));
    await agency.idle();
    assert.match(await totals(), startsWith(`${en.home.sites} 4 ${any}${en.home.visitors} 15 +7% `));
    await page.getByLabel(en.app.sites.search).fill("foreign");
    await page.getByText(en.app.noMatches).waitFor();
  });

  test("the site switcher searches on the server, pages, and works with the keyboard", async () => {
    await page.goto(`${node.url}/growing.test?period=7d&f=is,event:page,/`);
    await page.getByTestId("site-picker").click();
    const options = page.getByRole("listbox", { name: en.app.sites.list }).getByRole("option");
    await options.nth(19).waitFor();
    assert.equal(await options.count(), 20);
    await agency.idle();
    await checkView(page, "switcher");
    await press(page.getByRole("banner"), en.app.showMore);
    await options.nth(39).waitFor();

    await page.getByRole("combobox", { name: en.app.sites.search }).fill("client-19");
    await agency.idle();
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await heading(page, "client-191.test");
    assert.equal(page.url(), `${node.url}/client-191.test?period=7d`);

    // Enter waits for the results of the search.
    await page.getByTestId("site-picker").press("Enter");
    await page.keyboard.type("longlong");
    await page.keyboard.press("Enter");
    await heading(page, longDomain);
    await page.setViewportSize({ width: 390, height: 844 });
    const menu = await page.getByRole("button", { name: en.app.nav.menu }).boundingBox();
    assert.ok(menu.x + menu.width <= 390, "a long name leaves room for the menu");
    await page.setViewportSize({ width: 1280, height: 900 });
    await page.goBack();
    await heading(page, "client-191.test");
    assert.deepEqual(
      agency.requested.filter((url) => url.endsWith("/api/v1/sites")),
      [],
      "no page loads the whole list",
    );
  });

  test("says when the totals cover only the loaded sites", async () => {
    await addSites(Array.from({ length: 55 }, (_, at) => `extra-${at}.test`));
    await page.goto(node.url);
    const note = page.getByText(en.home.partial(250));
    await note.waitFor();
    await press(page, en.app.showMore);
    await note.waitFor({ state: "detached" });
    assert.match(await totals(), startsWith(`${en.home.sites} 255 `));
  });

  test("offers to try again after a failure", async () => {
    await page.context().setOffline(true);
    await page.getByLabel(en.home.period).selectOption(en.home.days(30));
    await page.getByRole("alert").getByText(en.errors.noResponse).waitFor();
    await page.context().setOffline(false);
    await press(page, en.app.tryAgain);
    await row("client-000.test").waitFor();

    await page.context().setOffline(true);
    await chooseFromMenu(page, en.app.nav.account);
    await heading(page, en.app.pageFailed);
    await page.context().setOffline(false);
    await press(page, en.app.reload);
    await heading(page, en.account.sections.profile);
  });
});
