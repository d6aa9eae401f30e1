// Forecasts and alerts for a shop with five weeks of history, which had no visitors from Google yesterday.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createServer as createSocketServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { chooseAction, confirm } from "./support/controls.mjs";
import { startNode } from "./support/node.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, de, en, pattern, startsWith } from "./support/text.mjs";
import { allAppearances, checkView } from "./support/views.mjs";

describe("forecasts and alerts", () => {
  const domain = "shop.test";
  const [hourMs, dayMs] = [3_600_000, 86_400_000];
  const week = [115, 110, 105, 105, 95, 70, 100];
  /** The shop's time zone is chosen so that it is about noon there, and no test runs across midnight. */
  const hoursWest = new Date().getUTCHours() - 12;
  const midnight = Math.floor(Date.now() / dayMs) * dayMs + hoursWest * hourMs;

  let node, receiver, failingSmtp, folder;

  function line(daysAgo, visitor, count, referrer) {
    const [, day, month, year, time] = new Date(midnight - daysAgo * dayMs + (visitor / count) * dayMs).toUTCString().split(" ");
    return `8.8.${visitor >> 7}.${visitor & 127} - - [${day}/${month}/${year}:${time} +0000] "GET /${visitor % 3} HTTP/1.1" 200 5 "${referrer}" "${userAgent}"\n`;
  }

  function log() {
    let lines = "";
    for (let daysAgo = 35; daysAgo > 0; daysAgo--) {
      const usual = week[daysAgo % 7] + Math.round(9 * Math.sin(daysAgo * daysAgo));
      const count = daysAgo === 9 ? 2 * usual : usual;
      for (let visitor = 0; visitor < count; visitor++) {
        const referrer = visitor >= usual ? "https://forum.example/" : visitor % 5 < 3 ? "https://www.google.com/" : "-";
        if (daysAgo > 1 || referrer === "-") lines += line(daysAgo, visitor, count, referrer);
      }
    }
    return lines;
  }

  before(async () => {
    receiver = createServer(async (request, response) => {
      receiver.emit("posted", await json(request));
      response.end();
    });
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    failingSmtp = createSocketServer((socket) => socket.destroy());
    await once(failingSmtp.listen(0, "127.0.0.1"), "listening");
    const settings = {
      RINGTAIL_ALERT_CHECK_SECONDS: "1",
      RINGTAIL_WEBHOOK_NETWORKS: "[127.0.0.1]",
      RINGTAIL_SMTP_SERVER: `127.0.0.1:${failingSmtp.address().port}`,
      RINGTAIL_MAIL_FROM: "stats@shop.test",
    };
    node = await startNode({ settings });
    await node.cli("site", "add", domain, "--timezone", `Etc/GMT${hoursWest < 0 ? "" : "+"}${hoursWest}`);
    folder = await mkdtemp(join(tmpdir(), "ringtail-forecast-"));
    await writeFile(join(folder, "access.log"), log());
    await node.cli("import", "access-log", "--site", domain, join(folder, "access.log"));
  });

  after(async () => {
    receiver?.close();
    failingSmtp?.close();
    if (folder) await rm(folder, { recursive: true });
    if (node) assert.equal(await node.stop(), 0);
  });

  async function open(options = {}) {
    const merchant = await chromium.merchant(options);
    await merchant.page.goto(`${node.url}/${domain}?period=30d#token=${node.token}`);
    return merchant;
  }

  test("the chart shows a week of forecast, and an anomaly leads to its cause by keyboard", async () => {
    const { page, problems, close } = await open();
    await page.getByText(pattern(en.common.forecast.bandWithError(`${any}%`))).waitFor();
    const band = pattern(en.common.forecast.band).source;
    const rows = page.locator(".chart table tr");
    await rows.nth(35).waitFor({ state: "attached" });
    assert.equal(await rows.count(), 36);
    assert.match(await rows.last().textContent(), new RegExp(`${band} \\d+ – \\d+$`));
    await page.locator("#chart").press("ArrowLeft");
    assert.match(await page.locator(".tip").textContent(), new RegExp(`≈\\d+${band}\\d+ – \\d+`));

    const anomalies = page.getByTestId("anomaly");
    assert.match((await anomalies.allTextContents()).join(), /^[^+−]+\+\d+%,[^+−]+−\d+%$/);
    await anomalies.last().press("Enter");
    const source = page.getByTestId("explanation").getByRole("button", { name: `${en.common.dimensions["visit:source"]} Google` });
    await source.press("Enter");
    await page.waitForURL(/Google/);
    await anomalies.filter({ hasText: "−100%" }).waitFor();
    assert.deepEqual(problems, []);
    await close();
  });

  test("the page reports too little history, also in German", async () => {
    const { page, close } = await open({ locale: "de-DE" });
    await page.getByTestId("anomaly").first().click();
    await page.getByRole("button", { name: `${de.common.dimensions["visit:source"]} forum.example` }).click();
    await page.getByText(de.common.forecast.tooLittleHistory.day(9, 14)).waitFor();
    assert.equal(await page.locator(".chart table tr").count(), 30);
    await close();
  });

  test("an alert can be created, muted and removed, and a report shows its delivery error", async () => {
    const { page, close } = await open();
    await chooseAction(page, en.common.actions.alerts);
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel(en.records.alerts.webhook).fill("ftp://127.0.0.1/");
    await dialog.getByRole("button", { name: en.records.alerts.add }).click();
    await dialog.getByRole("alert").filter({ hasText: "https://" }).waitFor();
    await dialog.getByLabel(en.records.alerts.webhook).fill(`http://127.0.0.1:${receiver.address().port}/hook`);
    const posted = once(receiver, "posted");
    await dialog.getByLabel(en.records.alerts.webhook).press("Enter");
    const [{ alert, reason }] = await posted;
    const name = `${en.records.alerts.kinds.drop}: ${en.common.metrics.visitors}`;
    assert.equal(alert.name, name);
    const entry = dialog.getByRole("listitem").first();
    await entry.filter({ hasText: en.records.alerts.states.firing }).filter({ hasText: reason }).waitFor();

    await dialog.getByLabel(en.records.alerts.kind).selectOption(en.records.alerts.kinds.week);
    await dialog.getByLabel(en.records.alerts.mail).pressSequentially("a@shop.test, b@shop.test");
    await dialog.getByRole("button", { name: en.records.alerts.add }).click();
    await dialog.getByText(pattern(en.records.alerts.retried("b@shop.test", any))).waitFor();

    await entry.getByRole("button", { name: en.records.actOn(en.records.alerts.mute, name) }).press("Enter");
    await entry.getByText(en.records.alerts.states.muted, { exact: true }).waitFor();
    assert.match(await page.locator(":focus").textContent(), startsWith(en.records.alerts.unmute));
    assert.equal((await node.cli("alert", "list", "--site", domain)).alerts[0].muted, true);
    await confirm(page, en.records.actOn(en.records.remove, name), en.records.remove);
    await dialog.getByText(en.records.alerts.states.muted, { exact: true }).waitFor({ state: "detached" });
    assert.deepEqual((await node.cli("alert", "list", "--site", domain)).alerts, []);
    await close();
  });

  test("the forecast, its explanation and the alerts are accessible", async () => {
    await node.cli("alert", "add", "Quiet", "--site", domain, "--on", "silence", "--mail", "a@shop.test");
    const { page, close } = await open();
    const check = async (view) => {
      await checkView(page, `forecast-${view}`, { appearances: allAppearances });
      await page.keyboard.press("Escape");
    };
    await page.getByTestId("anomaly").first().waitFor();
    await check("band");
    await page.getByTestId("anomaly").first().click();
    await page.getByRole("button", { name: "forum.example" }).and(page.locator("dialog *")).waitFor();
    await check("explanation");
    await chooseAction(page, en.common.actions.alerts);
    await page
      .getByRole("listitem")
      .filter({ hasText: `Quiet ${en.records.alerts.states.firing}` })
      .waitFor();
    await check("alerts");
    await close();
  });

  test("the page neither requests nor shows forecasts if the node lacks the feature", async () => {
    const { page, problems, requested, close } = await chromium.merchant();
    await page.route("**/api/v1/session", async (route) => {
      await route.fulfill({ json: { name: "key 1", scope: "admin", site: null, features: [] } });
    });
    await page.goto(`${node.url}/${domain}?period=30d#token=${node.token}`);
    await page.locator(".chart canvas").waitFor();
    await page.getByTestId("actions").click();
    await page.getByTestId("action-notes").waitFor();
    assert.equal(await page.getByTestId("action-alerts").or(page.getByTestId("forecast-summary")).count(), 0);
    assert.deepEqual([...problems, ...requested.filter((url) => url.endsWith("/forecast"))], []);
    await close();
  });
});
