// The dashboard of a site whose history was imported from a real access log.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { describe, test } from "node:test";
import { chooseAction, confirm } from "./support/controls.mjs";
import { domain, from, to } from "./support/sample.mjs";
import { chromium, node } from "./support/shared.mjs";

describe("the dashboard", () => {
  const metrics = ["visitors", "visits", "pageviews", "bounce_rate", "visit_duration"];

  const headline = (page, metric) => page.getByTestId("headline-" + metric);
  const address = (path) => `${node.url}${path}#token=${node.token}`;
  const rows = (page, panel) => page.getByTestId("panel-" + panel).locator("tbody tr");

  async function headlineValues(page) {
    await headline(page, "visitors").waitFor();
    return Promise.all(metrics.map(async (metric) => Number(await headline(page, metric).getAttribute("data-value"))));
  }

  /** Returns the value and visitors of each row in a list. */
  async function listed(page, panel) {
    await rows(page, panel).first().waitFor();
    return rows(page, panel).evaluateAll((rows) =>
      rows.map((row) => [row.dataset.value, Number(row.querySelector("[data-column=visitors]").title.replaceAll(",", ""))]),
    );
  }

  const top = async (dimension, limit = 9) =>
    (
      await node.query({ site_id: domain, metrics: ["visitors"], dimensions: [dimension], date_range: [from, to], pagination: { limit } })
    ).results.map((row) => [row.dimensions[0], row.metrics[0]]);

  test("the sign-in form rejects a wrong key, and a key is removed from the URL", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(node.url + "/");
    await page.getByLabel("Access key").fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").getByText("was not accepted").waitFor();

    await page.getByLabel("Access key").fill(node.token);
    await page.getByRole("button", { name: "Sign in", exact: true }).click();
    await page.getByRole("button", { name: "Account menu" }).waitFor();

    await page.goto(address(`/${domain}`));
    await page.getByRole("heading", { name: domain }).first().waitFor();
    assert.equal(new URL(page.url()).hash, "");
    await page.reload();
    await page.getByRole("heading", { name: domain }).first().waitFor();
    await close();
  });

  test("the headline and the lists match the API for a custom range", async () => {
    const { page, problems, requested, idle, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?period=28d`));
    await page.getByTestId("empty").waitFor();

    await page.getByTestId("period").selectOption("custom");
    await page.getByLabel("First day").fill(from);
    await page.getByLabel("Last day").fill(to);
    await page.getByRole("button", { name: "Apply" }).click();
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

    assert.deepEqual(await listed(page, "pages"), await top("event:page"));
    assert.deepEqual(await listed(page, "sources"), await top("visit:channel"));
    assert.deepEqual(await listed(page, "places"), await top("visit:country"));
    assert.deepEqual(await listed(page, "devices"), await top("visit:device"));

    const foreign = requested.filter((url) => !url.startsWith(node.url + "/") && !url.startsWith("data:"));
    assert.deepEqual(foreign, [], "no request goes to another host");
    assert.deepEqual(problems, []);
    await close();
  });

  test("the chart matches the API for each day", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}&metric=pageviews`));
    const table = page.locator("table", { has: page.getByText("Pageviews over time") });
    await table.locator("tr").first().waitFor({ state: "attached" });
    const drawn = await table.locator("td").allTextContents();
    const days = await node.query({ site_id: domain, metrics: ["pageviews"], dimensions: ["time:day"], date_range: [from, to] });
    assert.deepEqual(
      drawn.map((text) => Number(text.replaceAll(",", ""))),
      days.results.map((row) => row.metrics[0]),
    );
    await close();
  });

  test("a site without recent visits opens on its latest visits", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}`));
    await page.getByTestId("fallback-notice").waitFor();
    await page.getByTestId("range").filter({ hasText: "2015" }).waitFor();
    await headline(page, "visitors").and(page.locator(':not([data-value="0"])')).waitFor();
    assert.notEqual((await headlineValues(page))[0], 0);
    await close();
  });

  test("a week without visits is compared with the same number of days in the previous period", async () => {
    // The last week is 13 to 18 July, and the previous period ends on 18 May.
    const earlier = await node.query({ site_id: domain, metrics: ["pageviews"], date_range: ["2015-05-13", "2015-05-18"] });
    const { page, idle, problems, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=2015-05-19&to=2015-07-18&interval=week&metric=pageviews`));
    await page.locator("#chart").waitFor();
    await idle();
    await page.locator("#chart").press("ArrowLeft");
    const line = page.locator(".tip-line", { hasText: "13 May 2015" });
    assert.equal(await line.locator("strong").textContent(), earlier.results[0].metrics[0].toLocaleString("en-GB"));
    assert.deepEqual(problems, []);
    await close();
  });

  test("the period, comparison, metric and tabs respond to clicks and update the URL", async () => {
    const { page, problems, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=2015-05-19&to=2015-05-20`));
    const [visitors] = await headlineValues(page);
    assert.ok(visitors > 0);
    const tile = page.getByRole("tab", { name: "Visitors" });
    assert.match(await tile.innerText(), /[+−]?\d+%/, "compared with the two days before");

    await page.getByTestId("comparison").selectOption("none");
    await page.waitForURL(/compare=none/);
    assert.doesNotMatch(await tile.innerText(), /%/);

    await page.getByRole("tab", { name: "Bounce rate" }).click();
    await page.waitForURL(/metric=bounce_rate/);
    await page.locator("caption", { hasText: "Bounce rate over time" }).waitFor({ state: "attached" });

    const pages = page.getByTestId("panel-pages");
    await pages.getByRole("tab", { name: "Entry" }).click();
    await pages.getByRole("columnheader", { name: "Entry page" }).waitFor();
    await pages.getByRole("tab", { name: "Exit" }).click();
    await pages.getByRole("columnheader", { name: "Exit page" }).waitFor();
    const devices = page.getByTestId("panel-devices");
    await devices.getByRole("tab", { name: "Operating system" }).click();
    await devices.getByRole("columnheader", { name: "Operating system" }).waitFor();
    await page.getByTestId("panel-sources").getByLabel("More").selectOption("visit:utm_medium");
    await page
      .getByTestId("panel-sources")
      .getByRole("tabpanel")
      .filter({ hasText: /Medium|No data/ })
      .waitFor();

    await page.getByRole("button", { name: "Previous period" }).click();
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
    await close();
  });

  test("removing the chart while a redraw is pending raises no error", async () => {
    const { page, problems, idle, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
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
    await close();
  });

  test("the chart's tooltip stays open when the chart is redrawn", async () => {
    const { page, idle, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await page.locator("#chart").press("ArrowRight");
    await page.locator(".tip-box").waitFor();
    const canvas = await page.locator(".chart canvas").elementHandle();
    await page.emulateMedia({ colorScheme: "dark" });
    await page.waitForFunction((canvas) => !canvas.isConnected, canvas);
    await idle();
    assert.match((await page.locator(".tip-box").allInnerTexts()).join(), /17 May/);
    await close();
  });

  test("the dashboard can be used with the keyboard alone", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await rows(page, "pages").first().waitFor();

    await page.getByRole("tab", { name: "Visitors" }).focus();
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
    await page.getByRole("combobox", { name: "Search sites" }).pressSequentially("empty");
    await page.getByRole("option", { name: domain }).waitFor({ state: "detached" });
    await page.keyboard.press("Enter");
    await page.waitForURL(/\/empty\.test/);
    await page.getByTestId("setup").waitFor();
    await close();
  });

  test("a long list expands and collapses", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await rows(page, "pages").nth(8).waitFor();
    assert.equal(await rows(page, "pages").count(), 9);
    const pages = page.getByTestId("panel-pages");
    await pages.getByRole("button", { name: /more$/ }).click();
    await rows(page, "pages").nth(49).waitFor({ state: "attached" });
    assert.deepEqual(await listed(page, "pages"), await top("event:page", 50));
    await pages.getByRole("button", { name: "Show fewer" }).click();
    await rows(page, "pages").nth(9).waitFor({ state: "detached" });
    await close();
  });

  for (const colorScheme of ["light", "dark"]) {
    test(`nothing overflows at phone width, ${colorScheme}`, async () => {
      const { page, problems, idle, close } = await chromium.merchant({
        viewport: { width: 390, height: 844 },
        colorScheme,
        hasTouch: true,
      });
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
        const [content, width] = await page.evaluate(() => [document.documentElement.scrollWidth, window.innerWidth]);
        assert.ok(content <= width, `${path}: ${content} px of content in ${width} px`);
      }
      // The browser logs the responses for the unknown site.
      assert.deepEqual(
        problems.filter((problem) => !/status of 40[14]/.test(problem)),
        [],
      );
      await close();
    });
  }

  test("a failed request shows an error, and a retry clears it", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await headline(page, "visitors").waitFor();
    await page.route("**/api/v2/query", (route) => route.abort("connectionrefused"));
    await page.getByTestId("comparison").selectOption("year_over_year");
    await page.getByTestId("failure").getByText("is not responding").waitFor();
    await page.unroute("**/api/v2/query");
    await page.getByRole("button", { name: "Try again" }).click();
    await page.getByTestId("failure").waitFor({ state: "detached" });
    await close();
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
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}&f=is,segment,4711`));
    await page.getByTestId("panel-sources").getByRole("alert").getByText("segment").waitFor();
    await page.getByRole("button", { name: "Clear filters" }).click();
    await rows(page, "sources").first().waitFor();
    await close();
  });

  test("a click on the map filters by the country", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await rows(page, "pages").first().waitFor();
    await page.getByTestId("panel-places").scrollIntoViewIfNeeded();
    await page.locator("path.has-visitors[data-code=US]").click();
    await page.waitForURL(/f=is,visit:country,US/);
    await page.getByTestId("filter").filter({ hasText: "Country is United States" }).waitFor();
    const us = await node.query({
      site_id: domain,
      metrics: ["visitors"],
      date_range: [from, to],
      filters: [["is", "visit:country", ["US"]]],
    });
    await headline(page, "visitors")
      .and(page.locator(`[data-value="${us.results[0].metrics[0]}"]`))
      .waitFor();
    await close();
  });

  test("filters can be saved as a segment, expanded again and deleted", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}&f=is,visit:source,Google&f=contains,event:page,/blog`));
    await page.getByTestId("save-segment").click();
    await page.getByLabel("Name").fill("Readers");
    await page.keyboard.press("Enter");
    const chip = page.getByTestId("filter").filter({ hasText: "Segment: Readers" });
    await chip.waitFor();
    await page.getByRole("button", { name: "Remove the filter" }).click();
    await chip.waitFor({ state: "detached" });

    await page.getByTestId("segments").selectOption("Readers");
    await page.getByRole("button", { name: "Edit the filter" }).click();
    await page.getByRole("button", { name: "Expand into filters" }).click();
    await page.waitForURL(/f=is,visit:source,Google&f=contains,event:page,\/blog/);

    await page.getByTestId("segments").selectOption("Readers");
    await page.getByRole("button", { name: "Edit the filter Segment" }).click();
    await page.getByRole("button", { name: "Delete" }).click();
    await page.getByRole("dialog", { name: "Delete this segment" }).getByRole("button", { name: "Delete" }).click();
    await page.getByTestId("segments").waitFor({ state: "detached" });
    await close();
  });

  test("a CSV download has all rows for the current period and filters", async () => {
    const { page, problems, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}&f=is,visit:country,US`));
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
    await close();
  });

  test("a note appears on its day, can be read with the keyboard, and can be removed", async () => {
    const { page, problems, close } = await chromium.merchant();
    await page.goto(address(`/${domain}?from=${from}&to=${to}&interval=day`));
    await chooseAction(page, "Notes");
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Day").fill("2015-05-18");
    await dialog.getByLabel("Note").fill("Winter sale");
    await page.keyboard.press("Enter");
    await dialog.getByRole("listitem").filter({ hasText: "Winter sale" }).waitFor();
    await page.keyboard.press("Escape");

    await page.getByRole("rowheader", { name: /18 May 2015, Winter sale/ }).waitFor({ state: "attached" });
    await page.locator("#chart").focus();
    await page.keyboard.press("ArrowRight");
    assert.doesNotMatch(await page.locator(".tip-box").innerText(), /Winter sale/);
    await page.keyboard.press("ArrowRight");
    await page.locator(".tip-box").filter({ hasText: "Winter sale" }).waitFor();

    await chooseAction(page, "Notes");
    await confirm(page, "Remove “Winter sale”", "Remove");
    await dialog.getByRole("listitem").waitFor({ state: "detached" });
    assert.deepEqual(problems, []);
    await close();
  });

  test("the page uses the browser's language unless another one is selected", async () => {
    const { page, close } = await chromium.merchant({ locale: "de-DE" });
    await page.goto(address(`/${domain}?from=${from}&to=${to}`));
    await page.getByRole("tab", { name: "Besucher" }).waitFor();
    assert.equal(await page.locator("html").getAttribute("lang"), "de");
    await page.getByLabel("Sprache").selectOption("English");
    await page.getByRole("tab", { name: "Visitors" }).waitFor();
    await page.reload();
    await page.getByRole("tab", { name: "Visitors" }).waitFor();
    await close();
  });

  test("the footer credits and links the geolocation source", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(address(`/${domain}`));
    assert.equal(await page.getByRole("link", { name: "IP Geolocation by DB-IP" }).getAttribute("href"), "https://db-ip.com");
    await close();
  });

  test("only an administrator sees the warning about an untrusted proxy", async () => {
    const beacon = { d: domain, n: "pageview", u: `https://${domain}/` };
    const headers = { "X-Forwarded-For": "8.8.8.8" };
    assert.equal((await fetch(node.url + "/api/event", { method: "POST", headers, body: JSON.stringify(beacon) })).status, 202);
    const { secret } = await node.cli("key", "add", "--scope", "read", "--site", domain);
    for (const [token, expected] of [
      [node.token, ["All visitors behind the proxy 127.0.0.1 are counted as one. Add the proxy to the trusted_proxies setting."]],
      [secret, []],
    ]) {
      const { page, idle, close } = await chromium.merchant();
      await page.goto(`${node.url}/${domain}#token=${token}`);
      await page.getByRole("heading", { name: domain }).first().waitFor();
      await idle();
      const notices = await page.getByRole("status").allInnerTexts();
      assert.deepEqual(
        notices.filter((text) => text.includes("proxy")),
        expected,
      );
      await close();
    }
  });
});
