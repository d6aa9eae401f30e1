// A shop with five weeks behind it, whose visitors from Google stayed away yesterday.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { looks, violations } from "./support/axe.mjs";
import { startChromium } from "./support/chromium.mjs";
import { startNode } from "./support/node.mjs";

const domain = "shop.test";
const agent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36";
const [hourMs, dayMs] = [3_600_000, 86_400_000];
const week = [115, 110, 105, 105, 95, 70, 100];
/** In the shop's zone it is about noon, so that no test sees midnight. */
const hoursWest = new Date().getUTCHours() - 12;
const midnight = Math.floor(Date.now() / dayMs) * dayMs + hoursWest * hourMs;

let node, chromium, receiver, folder;

function line(daysAgo, visitor, count, referrer) {
  const [, day, month, year, time] = new Date(midnight - daysAgo * dayMs + (visitor / count) * dayMs).toUTCString().split(" ");
  return `8.8.${visitor >> 7}.${visitor & 127} - - [${day}/${month}/${year}:${time} +0000] "GET /${visitor % 3} HTTP/1.1" 200 5 "${referrer}" "${agent}"\n`;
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
  // It takes webhooks. As the node's mail server it is of no use, which makes a delivery fail.
  receiver = createServer(async (request, response) => {
    receiver.emit("posted", await json(request));
    response.end();
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  receiver.on("connection", (socket) => socket.setTimeout(2_000, () => socket.destroy()));
  const settings = {
    RINGTAIL_ALERT_CHECK_SECONDS: "1",
    RINGTAIL_WEBHOOK_NETWORKS: "[127.0.0.1]",
    RINGTAIL_SMTP_SERVER: `127.0.0.1:${receiver.address().port}`,
    RINGTAIL_MAIL_FROM: "stats@shop.test",
  };
  node = await startNode({ settings });
  await node.cli("site", "add", domain, "--timezone", `Etc/GMT${hoursWest < 0 ? "" : "+"}${hoursWest}`);
  folder = await mkdtemp(join(tmpdir(), "ringtail-forecast-"));
  await writeFile(join(folder, "access.log"), log());
  await node.cli("import", "access-log", "--site", domain, join(folder, "access.log"));
  chromium = await startChromium();
});

after(async () => {
  await chromium?.stop();
  receiver?.close();
  if (folder) await rm(folder, { recursive: true });
  if (node) assert.equal(await node.stop(), 0);
});

async function open(options = {}) {
  const merchant = await chromium.merchant(options);
  await merchant.page.goto(`${node.url}/${domain}?period=30d#token=${node.token}`);
  return merchant;
}

test("the line has a band and goes on for a week, and an odd day leads to its reason, all by keyboard", async () => {
  const { page, problems, close } = await open();
  await page.getByText(/Expected, off by \d+% so far/).waitFor();
  const rows = page.locator(".chart table tr");
  assert.equal(await rows.count(), 37);
  assert.match(await rows.last().textContent(), /Expected \d+ – \d+$/);
  await page.locator("#chart").press("ArrowLeft");
  assert.match(await page.locator(".tip").textContent(), /≈\d+Expected\d+ – \d+/);

  const odd = page.getByTestId("odd");
  assert.match((await odd.allTextContents()).join(), /^[^+−]+\+\d+%,[^+−]+−\d+%$/);
  await odd.last().press("Enter");
  const source = page.getByTestId("explanation").getByRole("button", { name: "Source Google" });
  await source.press("Enter");
  await page.waitForURL(/Google/);
  await odd.filter({ hasText: "−100%" }).waitFor();
  assert.deepEqual(problems, []);
  await close();
});

test("too little history is said, in German too", async () => {
  const { page, close } = await open({ locale: "de-DE" });
  await page.getByTestId("odd").first().click();
  await page.getByRole("button", { name: "Quelle forum.example" }).click();
  await page.getByText("Eine Prognose braucht 14 ganze Tage Verlauf; bisher 9.").waitFor();
  assert.equal(await page.locator(".chart table tr").count(), 30);
  await close();
});

test("an alert is made, fires, is muted and removed; a report shows that its mail fails", async () => {
  const { page, close } = await open();
  await page.getByTestId("alerts").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Webhook").fill("ftp://127.0.0.1/");
  await dialog.getByRole("button", { name: "Add" }).click();
  await dialog.getByRole("alert").filter({ hasText: "begins with https://" }).waitFor();
  await dialog.getByLabel("Webhook").fill(`http://127.0.0.1:${receiver.address().port}/hook`);
  const posted = once(receiver, "posted");
  await dialog.getByLabel("Webhook").press("Enter");
  const [{ alert, reason }] = await posted;
  assert.equal(alert.name, "Drop: Visitors");
  const entry = page.getByTestId("sending").first();
  await entry.filter({ hasText: "Firing" }).filter({ hasText: reason }).waitFor();

  await dialog.getByLabel("New").selectOption("Weekly report");
  await dialog.getByLabel("Mail to").pressSequentially("a@shop.test, b@shop.test");
  await dialog.getByRole("button", { name: "Add" }).click();
  await dialog.getByText("Not yet delivered to b@shop.test").waitFor();

  await entry.getByRole("button", { name: "Mute" }).press("Enter");
  await entry.getByText("Muted", { exact: true }).waitFor();
  assert.match(await page.locator(":focus").textContent(), /^Unmute/);
  assert.equal((await node.cli("alert", "list", "--site", domain)).alerts[0].muted, true);
  await entry.getByRole("button", { name: "Remove" }).click();
  await dialog.getByText("Muted", { exact: true }).waitFor({ state: "detached" });
  assert.deepEqual((await node.cli("alert", "list", "--site", domain)).alerts, []);
  await close();
});

test("band, explanation and alerts can be read in all looks", async () => {
  await node.cli("alert", "add", "Quiet", "--site", domain, "--on", "silence", "--mail", "a@shop.test");
  for (const [colorScheme, width] of looks) {
    const { page, close } = await open({ colorScheme, viewport: { width, height: 900 } });
    const check = async (what) => {
      assert.deepEqual(await violations(page), [], `${what}, ${colorScheme}, ${width}`);
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), what);
      await page.keyboard.press("Escape");
    };
    await page.getByTestId("odd").first().waitFor();
    await check("band");
    await page.getByTestId("odd").first().click();
    await page.getByRole("button", { name: "forum.example" }).and(page.locator("dialog *")).waitFor();
    await check("explanation");
    await page.getByTestId("alerts").click();
    await page.getByTestId("sending").filter({ hasText: "Quiet Firing" }).waitFor();
    await check("alerts");
    await close();
  }
});

test("a node without forecasts is not asked for any, and its page has no trace of them", async () => {
  const { page, problems, requested, close } = await chromium.merchant();
  await page.route("**/api/v1/session", async (route) => {
    await route.fulfill({ json: { name: "key 1", scope: "admin", site: null, features: [] } });
  });
  await page.goto(`${node.url}/${domain}?period=30d#token=${node.token}`);
  await page.locator(".chart canvas").waitFor();
  await page.getByTestId("share").waitFor();
  assert.equal(await page.getByTestId("alerts").or(page.getByTestId("outlook")).count(), 0);
  assert.deepEqual([...problems, ...requested.filter((url) => url.endsWith("/forecast"))], []);
  await close();
});
