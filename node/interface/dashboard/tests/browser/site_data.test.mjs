// Imports, exports, reprocessing and erasure in the settings of a site.
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { gzipSync } from "node:zlib";
import { card, confirm } from "./support/controls.mjs";
import { daysAgo, file, tile } from "./support/reports.mjs";
import { sampleLog } from "./support/sample.mjs";
import { startStaff, userAgent } from "./support/staff.mjs";
import { any, en, oneOf, pattern } from "./support/text.mjs";
import { alert, checkView, hostileText, press } from "./support/views.mjs";

const staff = await startStaff({ roles: ["editor"] });
after(staff.stop);

// An erasure waits for a minute, so it starts first and is checked last.
test("erasing a person shows its progress", async () => {
  await staff.addSite("erase.test");
  await staff.send("erase.test", [{ visitor: "a", user_id: "customer-7" }, { visitor: "a" }, { visitor: "b" }]);
  const { page, open } = staff.owner;
  await open("/erase.test/-/settings/privacy");
  await page.getByRole("button", { name: en.privacy.erasure.title }).click();
  await page.getByLabel(en.privacy.erasure.id, { exact: true }).fill("customer-7");
  await checkView(page, "erase-dialog");
  await page.getByRole("button", { name: en.privacy.erasure.confirm }).click();
  await page.getByRole("progressbar", { name: en.privacy.erasure.progress }).waitFor();
});

describe("the data of a site", () => {
  let page, folder;

  before(async () => {
    page = staff.editor.page;
    folder = await mkdtemp(join(tmpdir(), "ringtail-import-"));
  });

  after(async () => {
    if (folder) await rm(folder, { recursive: true });
  });

  const logButton = (name) => card(page, en.logImport.title).getByRole("button", { name, exact: true });
  const button = (name) => page.getByRole("button", { name, exact: true });
  const result = () => page.getByTestId("import-result");
  const count = async (name) => Number((await result().getByRole("row", { name }).getByRole("cell").textContent()).replaceAll(",", ""));

  const skipped = (reason) => en.logImport.skipped(en.dropReason(reason).title);

  /** Returns log lines, one second apart. `padding` makes a log span several chunks with few lines. */
  const lines = (from, to, padding = "") =>
    Array.from({ length: to - from }, (_, offset) => {
      const time = new Date(Date.UTC(2024, 4, 1, 10, 0, from + offset)).toISOString().slice(11, 19);
      return `8.8.8.${(from + offset) % 200} - - [01/May/2024:${time} +0000] "GET /page?x=${padding} HTTP/1.1" 200 5 "-" "${userAgent}"\n`;
    }).join("");

  async function write(name, content) {
    await writeFile(join(folder, name), content);
    return join(folder, name);
  }

  async function openData(domain) {
    await staff.addSite(domain);
    await staff.editor.open(`/${domain}/-/settings/data`);
  }

  async function run(log, action = en.logImport.start, outcome = en.logImport.done) {
    await page.getByLabel(en.logImport.files).setInputFiles(log);
    await logButton(action).click();
    await page.getByText(outcome).waitFor();
  }

  test("a preview stores nothing, and an import lists the reasons for skipped lines", async () => {
    await openData("logs.test");
    const others = [lines(30, 31).replace("/page", "/logo.png"), lines(31, 32).replace(userAgent, "Googlebot/2.1"), hostileText + "\n"];
    const log = await write("access.log.gz", gzipSync(lines(0, 30) + others.join("")));
    await run(log, en.logImport.preview, en.logImport.previewed);
    assert.equal(await count(en.logImport.wouldAccept), 30);
    assert.equal(await staff.total("logs.test", "pageviews"), 0);

    await run(log);
    const rows = [en.logImport.lines, en.logImport.accepted, skipped("not_a_pageview"), skipped("bot"), skipped("malformed")];
    assert.deepEqual(await Promise.all(rows.map(count)), [33, 30, 1, 1, 1]);
    await result().getByText(hostileText).waitFor();
    assert.equal(await staff.total("logs.test", "pageviews"), 30);
    await checkView(page, "settings-data");
  });

  test("the browser and the command line continue each other's imports", async () => {
    await openData("both.test");
    const cli = (log) => staff.node.cli("import", "access-log", "--site", "both.test", log);
    const positions = [];
    page.on(
      "request",
      (request) => request.url().includes("/imports/lines") && positions.push(new URL(request.url()).searchParams.get("after_line")),
    );
    await cli(await write("first.log", lines(0, 10)));

    // The same log has grown, was saved on Windows, and ends in a line that is still being written.
    const grown = (lines(0, 25) + lines(25, 26).slice(0, 70)).replaceAll("\n", "\r\n");
    await run(await write("second.log", Buffer.from("\ufeff" + grown, "utf16le")));
    assert.deepEqual(await Promise.all([en.logImport.duplicates, en.logImport.accepted, en.logImport.unfinished].map(count)), [10, 15, 1]);
    assert.deepEqual(positions, ["10"]);

    const { accepted, duplicates } = await cli(await write("third.log", lines(0, 30)));
    assert.deepEqual([accepted, duplicates], [5, 25]);
    assert.equal(await staff.total("both.test", "pageviews"), 30);
  });

  test("a real log gives the same counts as on the command line", async () => {
    await openData("semicomplete.com");
    const cli = (...options) => staff.node.cli("import", "access-log", "--site", "semicomplete.com", ...options, sampleLog);
    const expected = await cli("--dry-run");
    await run(sampleLog);
    assert.deepEqual([await count(en.logImport.lines), await count(en.logImport.accepted)], [expected.lines, expected.accepted]);
    assert.equal((await cli()).duplicates, expected.lines);
  });

  test("an import survives a lost response, can be stopped, and continues where it stopped", async () => {
    await openData("large.test");
    const log = await write("large.log", lines(0, 200, "p".repeat(25_000)));
    let requests = 0;
    const held = new Promise((resolve) =>
      page.route("**/imports/lines?*", async (route) => {
        if (++requests > 1) return resolve(route);
        await route.fetch();
        await route.abort("connectionreset");
      }),
    );
    await page.getByLabel(en.logImport.files).setInputFiles(log);
    await logButton(en.logImport.start).click();
    const second = await held;
    await card(page, en.logImport.title).getByRole("progressbar").waitFor();
    const question = page.waitForEvent("dialog").then((dialog) => dialog.dismiss().then(() => dialog.message()));
    await page.getByRole("link", { name: en.app.nav.dashboard }).click();
    assert.equal(await question, en.logImport.leave);
    await button(en.logImport.stop).click();
    await page.getByText(en.logImport.stopped).waitFor();
    const sent = await count(en.logImport.unreported);
    assert.ok(sent > 0 && sent < 200, String(sent));
    await second.abort();
    await page.unroute("**/imports/lines?*");

    await run(log);
    assert.deepEqual([await count(en.logImport.duplicates), await count(en.logImport.accepted)], [sent, 200 - sent]);
    assert.equal(await staff.total("large.test", "pageviews"), 200);
  });

  test("files that cannot be imported are explained", async () => {
    await openData("wrong.test");
    await run(await write("logs.zip", "PK\x03\x04rest"), en.logImport.start, en.logImport.problems.archive("logs.zip"));
    await run(
      await write("cut.gz", gzipSync(lines(0, 50)).subarray(0, 200)),
      en.logImport.start,
      en.logImport.problems.unreadable("cut.gz"),
    );
    await run(await write("other.log", "other.test:443 " + lines(0, 1)), en.logImport.preview, en.logImport.warnings.other_hosts);
    await page.getByText(en.records.moreOptions, { exact: true }).click();
    await page.getByRole("switch", { name: en.logImport.allHosts }).click();
    await run(join(folder, "other.log"));
    await page.getByLabel(en.logImport.format).fill('%t|%h|%r|%>s|"%{User-Agent}i"');
    await run(
      await write("custom.log", `[01/May/2024:11:00:00 +0000]|8.8.8.8|GET / HTTP/1.1|200|"${userAgent}"\n`),
      en.logImport.preview,
      en.logImport.previewed,
    );
    assert.equal(await count(en.logImport.wouldAccept), 1);
  });

  test("events can be exported and looked up", async () => {
    await openData("orders.test");
    await staff.send("orders.test", [{ visitor: "a" }, { visitor: "a", id: "1001", name: "Purchase", path: "/thanks" }]);
    const download = async () => {
      const saved = page.waitForEvent("download");
      await button(en.eventExport.download).click();
      return [(await saved).suggestedFilename(), (await readFile(await (await saved).path(), "utf8")).split(/\r?\n/).filter(Boolean)];
    };
    const [csvName, csv] = await download();
    assert.deepEqual([csvName, csv.length], ["orders.test events all.csv", 3]);
    await page.getByLabel(en.eventExport.format).selectOption("JSON Lines");
    const [jsonName, json] = await download();
    assert.deepEqual([jsonName, ...json.map((line) => JSON.parse(line).name)], ["orders.test events all.jsonl", "pageview", "Purchase"]);
    await page.getByLabel(en.common.period.label).selectOption(en.common.period.names.custom);
    await page.getByLabel(en.common.period.firstDay).fill("2024-01-01");
    await page.getByLabel(en.common.period.lastDay).fill("2024-01-31");
    assert.deepEqual(await download(), ["orders.test events 2024-01-01 2024-01-31.jsonl", []]);

    await page.getByLabel(en.lookup.id).fill("1001");
    await page.getByLabel(en.lookup.name).fill("Purchase");
    await button(en.lookup.find).click();
    await page.getByText(en.lookup.counted).waitFor();
    await page.getByRole("row", { name: `${en.lookup.page} orders.test/thanks` }).waitFor();
    await page.getByLabel(en.lookup.id).fill("1002");
    await button(en.lookup.find).click();
    await page.getByText(en.lookup.missing).waitFor();
  });

  test("a new version can be compared, switched to, undone, accepted and discarded", async () => {
    const domain = "rules.test";
    await staff.addSite(domain);
    await staff.send(
      domain,
      [1, 2].map((user) => ({ visitor: `user ${user}`, path: `/user/${user}` })),
    );
    const pages = async () =>
      (await staff.node.query({ site_id: domain, metrics: ["visitors"], dimensions: ["event:page"], date_range: "all" })).results.map(
        (row) => row.dimensions[0],
      );
    const serves = (version) =>
      page
        .getByTestId("serving")
        .filter({ hasText: en.reprocessing.version(version, "") })
        .waitFor();
    await staff.editor.open(`/${domain}/-/settings/reprocessing`);
    await page.getByLabel(en.reprocessing.rules).fill("[[pages]]\nunknown = 1");
    await button(en.reprocessing.start).click();
    await card(page, en.reprocessing.title).getByRole("alert").waitFor();
    await page.getByLabel(en.reprocessing.rules).fill(`[[pages]]\nreplace = '/user/\\d+'\nwith = "/user/:id"`);
    await page.getByLabel(en.reprocessing.label).fill(hostileText);
    await checkView(page, "settings-reprocessing");
    await button(en.reprocessing.start).click();
    await page.getByLabel(en.difference.by).selectOption(en.common.dimensions["event:page"]);
    await page.getByRole("row", { name: `/user/:id · ${en.difference.metrics.visitors} 0 2` }).waitFor();
    await checkView(page, "settings-difference");
    assert.deepEqual(await pages(), ["/user/1", "/user/2"]);

    await button(en.reprocessing.switch).click();
    await serves(2);
    assert.deepEqual(await pages(), ["/user/:id"]);
    await button(en.reprocessing.undo).click();
    await serves(1);
    assert.deepEqual(await pages(), ["/user/1", "/user/2"]);
    await button(en.reprocessing.switch).click();
    await serves(2);
    await confirm(page, en.reprocessing.accept, en.reprocessing.accept);

    // A build of two events can finish before the click, so it is shown as unfinished until it is resumed.
    let isResumed = false;
    await page.route(/\/reprocess(\/pause|\/resume)?$/, async (route) => {
      isResumed ||= route.request().url().endsWith("/resume");
      if (isResumed) return route.fallback();
      const response = await route.fetch();
      const json = await response.json();
      await route.fulfill({ response, json: { ...json, next: json.next && { ...json.next, is_complete: false } } });
    });
    await button(en.reprocessing.start).click();
    await button(en.reprocessing.pause).click();
    await button(en.reprocessing.resume).click();
    await page.getByText(en.difference.none).waitFor();
    await confirm(page, en.reprocessing.discard, en.reprocessing.discard);
    await button(en.reprocessing.start).waitFor();
    assert.deepEqual(await pages(), ["/user/:id"]);
  });
});

describe("imported history", () => {
  let node, page;

  before(async () => {
    node = staff.node;
    page = staff.editor.page;
    for (const domain of ["history.test", "totals.test"]) await staff.addSite(domain);
    await staff.editor.open("/history.test/-/settings/data");
  });

  const form = () => card(page, en.fileImport.title);
  const result = (name) => form().getByRole("row", { name, exact: true }).waitFor();
  const orders = async () => (await node.query({ site_id: "history.test", date_range: "all", metrics: ["orders"] })).results[0].metrics[0];

  async function start(chosen, action = en.logImport.start) {
    await form().getByLabel(en.fileImport.files).setInputFiles(chosen);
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
    await form().getByText(en.logImport.retrying).waitFor();
    await form().getByText(`${en.logImport.done} ${en.fileImport.skipped}`).waitFor();
    await result(`${en.fileImport.accepted} 99`);
    await form().getByText(en.fileImport.line(95)).waitFor();
    await card(page, en.fileImport.list.title).getByText(en.fileImport.list.events(99, "99")).waitFor();
    await checkView(page, "import-events");
    await start(chosen);
    await form().getByText(en.logImport.duplicates).waitFor();
    await form().getByText(en.logImport.done).waitFor();
    assert.equal(await orders(), 99);
  });

  test("an ambiguous date names the field that settles it, and a preview stores nothing", async () => {
    const chosen = file("orders.csv", "\ufefforder_id;date;amount;currency\nA1;03/04/2025;12,50;EUR\n");
    await start(chosen, en.logImport.preview);
    await alert(page, pattern(`orders.csv${any}“${en.upload.dateOrder}”`));
    await form().getByText(en.fileImport.notation).click();
    await form().getByLabel(en.upload.dateOrder).selectOption("dmy");
    await start(chosen, en.logImport.preview);
    await result(`${en.fileImport.wouldAccept} 1`);
    assert.equal(await orders(), 99);
  });

  test("an import is undone in the background", async () => {
    await confirm(page, pattern(en.records.actOn(en.fileImport.list.undo, any)), en.fileImport.list.undo);
    await card(page, en.fileImport.list.title)
      .getByText(oneOf(en.fileImport.list.states.undoing, en.fileImport.list.states.undone))
      .waitFor();
  });

  test("daily totals are marked in the chart, and a filter that they cannot answer says so", async () => {
    await page.goto(`${node.url}/totals.test/-/settings/data`);
    await form().getByLabel(en.fileImport.kind).selectOption("plausible");
    await start(
      file(
        "imported_visitors.csv",
        `date,visitors,pageviews,bounces,visits,visit_duration\n${daysAgo(11)},10,30,4,12,600\n${daysAgo(10)},20,50,8,24,900\n`,
      ),
    );
    await result(`${en.fileImport.days} 2`);
    await card(page, en.fileImport.list.title).getByText("Plausible").waitFor();
    await form().getByLabel(en.fileImport.kind).selectOption("ga4");
    await start(file("report.csv", `Date,Total users,Sessions,Views\n${daysAgo(15).replaceAll("-", "")},5,6,20\n`));
    await result(`${en.fileImport.days} 1`);
    await form().getByText(en.logImport.done).waitFor();

    await page.getByRole("link", { name: en.app.nav.dashboard }).click();
    await tile(page, "pageviews", "100");
    await page.getByTestId("imported").waitFor();
    assert.equal(await page.getByRole("row", { name: en.common.imported.label }).count(), 3);
    await checkView(page, "imported-days");
    await page.goto(`${node.url}/totals.test?f=is,visit:country,DE&f=is,visit:device,Mobile`);
    await page.getByTestId("import-gap").getByText(en.common.imported.query).waitFor();
    assert.equal(await page.getByTestId("imported").count(), 0);
  });

  test("an undone import leaves no orders", async () => {
    await page.goto(`${node.url}/history.test/-/settings/data`);
    await card(page, en.fileImport.list.title).getByText(en.fileImport.list.states.undone, { exact: true }).waitFor();
    assert.equal(await orders(), 0);
  });
});

test("the erasure finishes, and only the other visitor remains", async () => {
  await card(staff.owner.page, en.privacy.erasure.title)
    .getByText(en.privacy.erasure.states.done, { exact: true })
    .waitFor({ timeout: 240_000 });
  assert.equal(await staff.total("erase.test", "pageviews"), 1);
});
