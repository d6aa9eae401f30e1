// The dashboard of a site whose history was imported from a real access log.
import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { chooseAction, confirm } from "./support/controls.mjs";
import { node, openAsAdmin } from "./support/default_node.mjs";
import { listed } from "./support/reports.mjs";
import { domain, from, importSample, to, topValues } from "./support/sample.mjs";
import { any, de, en, oneOf, pattern } from "./support/text.mjs";
import { allAppearances, checkView, heading, scrollsSideways } from "./support/views.mjs";

describe("the dashboard", () => {
  const metrics = ["visitors", "visits", "pageviews", "bounce_rate", "visit_duration"];

  const headline = (page, metric) => page.getByTestId("headline-" + metric);
  const address = (path) => `${node.url}${path}#token=${node.token}`;
  const rows = (page, panel) => page.getByTestId("panel-" + panel).locator("tbody tr");

  before(async () => {
    await importSample(node);
    await node.post("/api/v1/sites", { domain: "empty.test", timezone: "Asia/Kolkata" });
  });

  async function headlineValues(page) {
    await headline(page, "visitors").waitFor();
    return Promise.all(metrics.map(async (metric) => Number(await headline(page, metric).getAttribute("data-value"))));
  }

  test("the headline and the lists match the API for a custom range", async () => {
    const { page, problems, requested, idle } = await openAsAdmin(`/${domain}?period=28d`);
    await page.getByTestId("empty").waitFor();

    await page.getByTestId("period").selectOption("custom");
    await page.getByLabel(en.common.period.firstDay).fill(from);
    await page.getByLabel(en.common.period.lastDay).fill(to);
    await page.getByRole("button", { name: en.common.period.apply }).click();
    await headline(page, "visitors").and(page.locator(':not([data-value="0"])')).waitFor();
    assert.match(await page.getByTestId("period").locator("option:checked").textContent(), /17.*20 May 2015/);
    await idle();

    const expected = await node.query({ site_id: domain, metrics, date_range: [from, to] });
    assert.deepEqual(await headlineValues(page), expected.results[0].metrics);
    assert.ok(
      expected.results[0].metrics.every((value) => value > 0),
      JSON.stringify(expected.results),
    );

    const estimated = expected.meta.approximate.some((estimate) => estimate.metric === "visitors");
    assert.equal((await headline(page, "visitors").innerText()).startsWith("≈"), estimated, "an estimate is marked");

    assert.deepEqual(await listed(page, "pages"), await topValues(node, "event:page"));
    assert.deepEqual(await listed(page, "sources"), await topValues(node, "visit:channel"));
    assert.deepEqual(await listed(page, "places"), await topValues(node, "visit:country"));
    assert.deepEqual(await listed(page, "devices"), await topValues(node, "visit:device"));

    const foreign = requested.filter((url) => !url.startsWith(node.url + "/") && !url.startsWith("data:"));
    assert.deepEqual(foreign, [], "no request goes to another host");
    assert.deepEqual(problems, []);
  });

  test("the chart matches the API for each day", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}&metric=pageviews`);
    const table = page.locator("table", { has: page.getByText(en.common.metrics.overTime(en.common.metrics.pageviews)) });
    await table.locator("tr").first().waitFor({ state: "attached" });
    const drawn = await table.locator("td").allTextContents();
    const days = await node.query({ site_id: domain, metrics: ["pageviews"], dimensions: ["time:day"], date_range: [from, to] });
    assert.deepEqual(
      drawn.map((text) => Number(text.replaceAll(",", ""))),
      days.results.map((row) => row.metrics[0]),
    );
  });

  test("a site without recent visits opens on its latest visits", async () => {
    const { page } = await openAsAdmin(`/${domain}`);
    await page.getByTestId("fallback-notice").waitFor();
    await page.getByTestId("range").filter({ hasText: "2015" }).waitFor();
    await headline(page, "visitors").and(page.locator(':not([data-value="0"])')).waitFor();
    assert.notEqual((await headlineValues(page))[0], 0);
  });

  test("the footer credits and links the geolocation source", async () => {
    const { page } = await openAsAdmin("/empty.test");
    assert.equal(await page.getByRole("link", { name: en.app.source }).getAttribute("href"), "https://db-ip.com");
  });

  test("a week without visits is compared with the same number of days in the previous period", async () => {
    // The last week is 13 to 18 July, and the previous period ends on 18 May.
    const earlier = await node.query({ site_id: domain, metrics: ["pageviews"], date_range: ["2015-05-13", "2015-05-18"] });
    const { page, idle, problems } = await openAsAdmin(`/${domain}?from=2015-05-19&to=2015-07-18&interval=week&metric=pageviews`);
    await page.locator("#chart").waitFor();
    await idle();
    await page.locator("#chart").press("ArrowLeft");
    const line = page.locator(".tip-line", { hasText: "13 May 2015" });
    assert.equal(await line.locator("strong").textContent(), earlier.results[0].metrics[0].toLocaleString("en-GB"));
    assert.deepEqual(problems, []);
  });

  test("the period, comparison, metric and tabs respond to clicks and update the URL", async () => {
    const { page, problems } = await openAsAdmin(`/${domain}?from=2015-05-19&to=2015-05-20`);
    const [visitors] = await headlineValues(page);
    assert.ok(visitors > 0);
    const tile = page.getByRole("tab", { name: en.common.metrics.visitors });
    assert.match(await tile.innerText(), /[+−]?\d+%/, "compared with the two days before");

    await page.getByTestId("comparison").selectOption("none");
    await page.waitForURL(/compare=none/);
    assert.doesNotMatch(await tile.innerText(), /%/);

    await page.getByRole("tab", { name: en.common.metrics.bounce_rate }).click();
    await page.waitForURL(/metric=bounce_rate/);
    await page.locator("caption", { hasText: en.common.metrics.overTime(en.common.metrics.bounce_rate) }).waitFor({ state: "attached" });

    const pages = page.getByTestId("panel-pages");
    await pages.getByRole("tab", { name: en.common.panels.tabs["visit:entry_page"] }).click();
    await pages.getByRole("columnheader", { name: en.common.dimensions["visit:entry_page"] }).waitFor();
    await pages.getByRole("tab", { name: en.common.panels.tabs["visit:exit_page"] }).click();
    await pages.getByRole("columnheader", { name: en.common.dimensions["visit:exit_page"] }).waitFor();
    const devices = page.getByTestId("panel-devices");
    await devices.getByRole("tab", { name: en.common.dimensions["visit:os"] }).click();
    await devices.getByRole("columnheader", { name: en.common.dimensions["visit:os"] }).waitFor();
    await page.getByTestId("panel-sources").getByLabel(en.common.panels.moreSources).selectOption("visit:utm_medium");
    await page
      .getByTestId("panel-sources")
      .getByRole("tabpanel")
      .filter({ hasText: oneOf(en.common.dimensions["visit:utm_medium"], en.common.panels.nothing) })
      .waitFor();

    await page.getByRole("button", { name: en.common.period.before }).click();
    await page.waitForURL(/from=2015-05-17&to=2015-05-18/);
    await page.getByTestId("period").selectOption("all");
    await page.waitForURL(/period=all/);
    const all = await node.query({ site_id: domain, metrics: ["visitors"], date_range: "all" });
    await headline(page, "visitors")
      .and(page.locator(`[data-value="${all.results[0].metrics[0]}"]`))
      .waitFor();

    await page.goBack();
    await page
      .getByTestId("range")
      .filter({ hasText: /17.*18.*2015/ })
      .waitFor();
    assert.deepEqual(problems, []);
  });

  test("removing the chart while a redraw is pending raises no error", async () => {
    const { page, problems, idle } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    await page.locator(".chart canvas").waitFor();
    await idle();

    // The chart draws in a microtask. Both changes happen in one task, so the chart is gone before it draws the new metric.
    const isRemoved = await page.evaluate(() => {
      document.querySelector("[data-tab=visits]").click();
      const period = document.querySelector("[data-testid=period]");
      period.value = "all";
      period.dispatchEvent(new Event("change"));
      return document.querySelector(".chart canvas") === null;
    });
    assert.ok(isRemoved, "the chart is removed until the first day of all time is known");
    await page.locator(".chart canvas").waitFor();
    assert.deepEqual(problems, []);
  });

  test("the chart's tooltip stays open when the chart is redrawn", async () => {
    const { page, idle } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    await page.locator("#chart").press("ArrowRight");
    await page.locator(".tip-box").waitFor();
    const canvas = await page.locator(".chart canvas").elementHandle();
    await page.emulateMedia({ colorScheme: "dark" });
    await page.waitForFunction((canvas) => !canvas.isConnected, canvas);
    await idle();
    assert.match((await page.locator(".tip-box").allInnerTexts()).join(), /17 May/);
  });

  test("the dashboard can be used with the keyboard alone", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    await rows(page, "pages").first().waitFor();

    await page.getByRole("tab", { name: en.common.metrics.visitors }).focus();
    await page.keyboard.press("ArrowRight");
    await page.waitForURL(/metric=visits/);
    assert.equal(await page.evaluate(() => document.activeElement.dataset.tab), "visits");

    await page.locator("#chart").focus();
    await page.keyboard.press("ArrowRight");
    await page.keyboard.press("ArrowRight");
    await page.locator(".tip-box").filter({ hasText: "18" }).waitFor();
    await page.keyboard.press("Escape");
    await page.locator(".tip-box").waitFor({ state: "detached" });

    await page.getByTestId("site-picker").focus();
    await page.keyboard.press("Enter");
    await page.getByRole("combobox", { name: en.app.sites.search }).pressSequentially("empty");
    await page.getByRole("option", { name: domain }).waitFor({ state: "detached" });
    await page.keyboard.press("Enter");
    await page.waitForURL(/\/empty\.test/);
    await page.getByTestId("setup").waitFor();
  });

  test("nothing overflows on a phone", async () => {
    const { page, problems, idle, close } = await chromium.merchant({ viewport: { width: 390, height: 844 }, hasTouch: true });
    for (const path of [
      `/${domain}?from=${from}&to=${to}`,
      `/${domain}`,
      `/${domain}?period=all&metric=visit_duration`,
      "/empty.test",
      "/nowhere.test",
    ]) {
      await page.goto(address(path));
      await page.locator("main").first().waitFor();
      await idle();
      if (path.includes("from=")) await rows(page, "devices").first().waitFor();
      for (const colorScheme of ["dark", "light"]) {
        await page.emulateMedia({ colorScheme });
        assert.ok(!(await scrollsSideways(page)), `${path}, ${colorScheme}`);
      }
    }
    // The browser logs the responses for the unknown site.
    assert.deepEqual(
      problems.filter((problem) => !/status of 40[14]/.test(problem)),
      [],
    );
    await close();
  });

  test("a failed request shows an error, and a retry clears it", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    await headline(page, "visitors").waitFor();
    await page.route("**/api/v2/query", (route) => route.abort("connectionrefused"));
    await page.getByTestId("comparison").selectOption("year_over_year");
    await page.getByTestId("failure").getByText(en.errors.noResponse).waitFor();
    await page.unroute("**/api/v2/query");
    await page.getByRole("button", { name: en.app.tryAgain }).click();
    await page.getByTestId("failure").waitFor({ state: "detached" });
  });

  test("a request that takes over a second shows a progress bar", async () => {
    const { page, close } = await chromium.merchant();
    let release;
    const held = new Promise((resolve) => (release = resolve));
    await page.route("**/api/v2/query", async (route) => {
      if (route.request().postDataJSON().dimensions?.[0] === "event:page") await held;
      await route.continue();
    });
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    const sign = page.getByTestId("panel-pages").getByRole("progressbar");
    await sign.waitFor();
    release();
    await rows(page, "pages").first().waitFor();
    await sign.waitFor({ state: "detached" });
    await close();
  });

  test("a rejected query shows its error in the panel", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}&f=is,segment,4711`);
    await page.getByTestId("panel-sources").getByRole("alert").getByText("segment").waitFor();
    await page.getByRole("button", { name: en.common.view.clear }).click();
    await rows(page, "sources").first().waitFor();
  });

  test("filters can be saved as a segment, expanded again and deleted", async () => {
    const { page } = await openAsAdmin(`/${domain}?from=${from}&to=${to}&f=is,visit:source,Google&f=contains,event:page,/blog`);
    await page.getByTestId("save-segment").click();
    await page.getByLabel(en.common.segment.label).fill("Readers");
    await page.keyboard.press("Enter");
    const chip = page.getByTestId("filter").filter({ hasText: `${en.common.segment.name}: Readers` });
    await chip.waitFor();
    await page.getByRole("button", { name: pattern(en.common.view.removeFilter(any)) }).click();
    await chip.waitFor({ state: "detached" });

    await page.getByTestId("segments").selectOption("Readers");
    await page.getByRole("button", { name: pattern(en.common.view.editFilter(any)) }).click();
    await page.getByRole("button", { name: en.common.segment.expandSegments }).click();
    await page.waitForURL(/f=is,visit:source,Google&f=contains,event:page,\/blog/);

    await page.getByTestId("segments").selectOption("Readers");
    await page.getByRole("button", { name: pattern(en.common.view.editFilter(`${en.common.segment.name}${any}`)) }).click();
    await page.getByRole("button", { name: en.common.segment.delete }).click();
    await page.getByRole("dialog", { name: en.common.segment.deleteTitle }).getByRole("button", { name: en.common.segment.delete }).click();
    await page.getByTestId("segments").waitFor({ state: "detached" });
  });

  test("a note appears on its day, can be read with the keyboard, and can be removed", async () => {
    const { page, problems } = await openAsAdmin(`/${domain}?from=${from}&to=${to}&interval=day`);
    await chooseAction(page, en.common.actions.notes);
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel(en.records.notes.day).fill("2015-05-18");
    await dialog.getByLabel(en.records.notes.text).fill("Winter sale");
    await page.keyboard.press("Enter");
    await dialog.getByRole("listitem").filter({ hasText: "Winter sale" }).waitFor();
    await page.keyboard.press("Escape");

    await page.getByRole("rowheader", { name: /18 May 2015, Winter sale/ }).waitFor({ state: "attached" });
    await page.locator("#chart").focus();
    await page.keyboard.press("ArrowRight");
    assert.doesNotMatch(await page.locator(".tip-box").innerText(), /Winter sale/);
    await page.keyboard.press("ArrowRight");
    await page.locator(".tip-box").filter({ hasText: "Winter sale" }).waitFor();

    await chooseAction(page, en.common.actions.notes);
    await confirm(page, en.records.actOn(en.records.remove, "Winter sale"), en.records.remove);
    await dialog.getByRole("listitem").waitFor({ state: "detached" });
    assert.deepEqual(problems, []);
  });

  test("the page uses the browser's language unless another one is selected", async () => {
    const { page, close } = await chromium.merchant({ locale: "de-DE" });
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await page.getByRole("tab", { name: de.common.metrics.visitors }).waitFor();
    assert.equal(await page.locator("html").getAttribute("lang"), "de");
    await page.getByLabel(de.app.language).selectOption("English");
    await page.getByRole("tab", { name: en.common.metrics.visitors }).waitFor();
    await page.reload();
    await page.getByRole("tab", { name: en.common.metrics.visitors }).waitFor();
    await close();
  });

  test("the dashboard and its dialogs are accessible", async () => {
    await node.post(`/api/v1/sites/${domain}/links`, { name: "Investors", expires_days: 30 });
    await node.post(`/api/v1/sites/${domain}/annotations`, { at: from, text: "Spring sale", link: "https://shop.test/sale" });
    const { page, idle } = await openAsAdmin(`/${domain}?from=${from}&to=${to}`);
    const check = async (name, content) => {
      await content.first().waitFor();
      await idle();
      await checkView(page, name, { appearances: allAppearances });
      await page.keyboard.press("Escape");
    };
    await check("dashboard", rows(page, "devices"));
    await page.getByTestId("add-filter").click();
    await check("filter-dialog", page.locator(".choice"));
    await page.getByTestId("share").click();
    await check("links-dialog", page.getByRole("listitem"));
    await chooseAction(page, en.common.actions.notes);
    await check("notes-dialog", page.getByRole("listitem"));
    await chooseAction(page, en.common.actions.goal);
    await check("goal-dialog", page.getByLabel(en.records.goals.kind));
  });

  test("a new site, an unknown site and the cluster page are accessible", async () => {
    for (const [name, path, waitForContent] of [
      ["site-new", "/empty.test", (page) => page.getByTestId("setup").waitFor()],
      ["site-unknown", "/nowhere.test", (page) => heading(page, en.app.noSuchSite("nowhere.test"))],
      ["cluster-single", "/?ring", (page) => page.locator("[data-condition=well]").waitFor()],
    ]) {
      const { page, idle } = await openAsAdmin(path);
      await waitForContent(page);
      await idle();
      await checkView(page, name, { appearances: allAppearances, forOperators: path === "/?ring" });
    }
  });
});
