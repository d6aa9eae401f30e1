// Imports, exports, reprocessing and erasure in the settings of a site.
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { card, confirm } from "./support/controls.mjs";
import { startStaff, userAgent } from "./support/staff.mjs";
import { checkView, hostileText } from "./support/views.mjs";

describe("the data of a site", () => {
  let staff, page, folder;

  before(async () => {
    staff = await startStaff({ roles: ["editor"] });
    page = staff.editor.page;
    folder = await mkdtemp(join(tmpdir(), "ringtail-import-"));
  });

  after(async () => {
    await staff?.stop();
    if (folder) await rm(folder, { recursive: true });
  });

  const logButton = (name) => card(page, "Import access logs").getByRole("button", { name, exact: true });
  const button = (name) => page.getByRole("button", { name, exact: true });
  const result = () => page.getByTestId("import-result");
  const count = async (name) => Number((await result().getByRole("row", { name }).getByRole("cell").textContent()).replaceAll(",", ""));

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

  async function run(file, action = "Import", outcome = "The import is complete.") {
    await page.getByLabel("Log files").setInputFiles(file);
    await logButton(action).click();
    await page.getByText(outcome).waitFor();
  }

  // An erasure waits for a minute, so it starts first and is checked last.
  test("erasing a person shows its progress", async () => {
    await staff.addSite("erase.test");
    await staff.send("erase.test", [{ visitor: "a", user_id: "customer-7" }, { visitor: "a" }, { visitor: "b" }]);
    const { page, open } = staff.owner;
    await open("/erase.test/-/settings/privacy");
    await page.getByRole("button", { name: "Erase a person" }).click();
    await page.getByLabel("ID", { exact: true }).fill("customer-7");
    await checkView(page, "erase-dialog");
    await page.getByRole("button", { name: "Erase permanently" }).click();
    await page.getByRole("progressbar", { name: "Progress of the erasure" }).waitFor();
  });

  test("a preview stores nothing, and an import lists the reasons for skipped lines", async () => {
    await openData("logs.test");
    const skipped = [lines(30, 31).replace("/page", "/logo.png"), lines(31, 32).replace(userAgent, "Googlebot/2.1"), hostileText + "\n"];
    const file = await write("access.log.gz", gzipSync(lines(0, 30) + skipped.join("")));
    await run(file, "Preview", "Nothing was stored.");
    assert.equal(await count("Page views to import"), 30);
    assert.equal(await staff.total("logs.test", "pageviews"), 0);

    await run(file);
    const rows = ["Lines read", "Page views imported", "not a page view", "looks like a bot", "could not be read"];
    assert.deepEqual(await Promise.all(rows.map(count)), [33, 30, 1, 1, 1]);
    await result().getByText(hostileText).waitFor();
    assert.equal(await staff.total("logs.test", "pageviews"), 30);
    await checkView(page, "settings-data");
  });

  test("the browser and the command line continue each other's imports", async () => {
    await openData("both.test");
    const cli = (file) => staff.node.cli("import", "access-log", "--site", "both.test", file);
    const positions = [];
    page.on(
      "request",
      (request) => request.url().includes("/imports/lines") && positions.push(new URL(request.url()).searchParams.get("after_line")),
    );
    await cli(await write("first.log", lines(0, 10)));

    // The same log has grown, was saved on Windows, and ends in a line that is still being written.
    const grown = (lines(0, 25) + lines(25, 26).slice(0, 70)).replaceAll("\n", "\r\n");
    await run(await write("second.log", Buffer.from("\ufeff" + grown, "utf16le")));
    assert.deepEqual(await Promise.all(["Already imported", "Page views imported", "Incomplete last lines"].map(count)), [10, 15, 1]);
    assert.deepEqual(positions, ["10"]);

    const { accepted, duplicates } = await cli(await write("third.log", lines(0, 30)));
    assert.deepEqual([accepted, duplicates], [5, 25]);
    assert.equal(await staff.total("both.test", "pageviews"), 30);
  });

  test("a real log gives the same counts as on the command line", async () => {
    await openData("semicomplete.com");
    const file = fileURLToPath(new URL("../../../../../ops/sample/access.log.gz", import.meta.url));
    const cli = (...options) => staff.node.cli("import", "access-log", "--site", "semicomplete.com", ...options, file);
    const expected = await cli("--dry-run");
    await run(file);
    assert.deepEqual([await count("Lines read"), await count("Page views imported")], [expected.lines, expected.accepted]);
    assert.equal((await cli()).duplicates, expected.lines);
  });

  test("an import survives a lost response, can be stopped, and continues where it stopped", async () => {
    await openData("large.test");
    const file = await write("large.log", lines(0, 200, "p".repeat(25_000)));
    let requests = 0;
    const held = new Promise((resolve) =>
      page.route("**/imports/lines?*", async (route) => {
        if (++requests > 1) return resolve(route);
        await route.fetch();
        await route.abort("connectionreset");
      }),
    );
    await page.getByLabel("Log files").setInputFiles(file);
    await logButton("Import").click();
    const second = await held;
    await result().getByRole("progressbar").waitFor();
    const question = page.waitForEvent("dialog").then((dialog) => dialog.dismiss().then(() => dialog.message()));
    await page.getByRole("link", { name: "Overview" }).click();
    assert.equal(await question, "Leave this page and stop the import?");
    await button("Stop").click();
    await page.getByText("The import has stopped.").waitFor();
    const sent = await count("connection was interrupted");
    assert.ok(sent > 0 && sent < 200, String(sent));
    await second.abort();
    await page.unroute("**/imports/lines?*");

    await run(file);
    assert.deepEqual([await count("Already imported"), await count("Page views imported")], [sent, 200 - sent]);
    assert.equal(await staff.total("large.test", "pageviews"), 200);
  });

  test("files that cannot be imported are explained", async () => {
    await openData("wrong.test");
    await run(await write("logs.zip", "PK\x03\x04rest"), "Import", "logs.zip is an archive");
    await run(await write("cut.gz", gzipSync(lines(0, 50)).subarray(0, 200)), "Import", "cut.gz could not be read to its end");
    await run(await write("other.log", "other.test:443 " + lines(0, 1)), "Preview", "page views only for other hosts");
    await page.getByText("More options", { exact: true }).click();
    await page.getByRole("switch", { name: "Count all hosts" }).click();
    await run(join(folder, "other.log"));
    await page.getByLabel("Line format").fill('%t|%h|%r|%>s|"%{User-Agent}i"');
    await run(
      await write("custom.log", `[01/May/2024:11:00:00 +0000]|8.8.8.8|GET / HTTP/1.1|200|"${userAgent}"\n`),
      "Preview",
      "Nothing was stored.",
    );
    assert.equal(await count("Page views to import"), 1);
  });

  test("events can be exported and looked up", async () => {
    await openData("orders.test");
    await staff.send("orders.test", [{ visitor: "a" }, { visitor: "a", id: "1001", name: "Purchase", path: "/thanks" }]);
    const download = async () => {
      const saved = page.waitForEvent("download");
      await button("Download").click();
      return [(await saved).suggestedFilename(), (await readFile(await (await saved).path(), "utf8")).split(/\r?\n/).filter(Boolean)];
    };
    const [csvName, csv] = await download();
    assert.deepEqual([csvName, csv.length], ["orders.test events all.csv", 3]);
    await page.getByLabel("File format").selectOption("JSON Lines");
    const [jsonName, json] = await download();
    assert.deepEqual([jsonName, ...json.map((line) => JSON.parse(line).name)], ["orders.test events all.jsonl", "pageview", "Purchase"]);
    await page.getByLabel("Period").selectOption("Custom range");
    await page.getByLabel("First day").fill("2024-01-01");
    await page.getByLabel("Last day").fill("2024-01-31");
    assert.deepEqual(await download(), ["orders.test events 2024-01-01 2024-01-31.jsonl", []]);

    await page.getByLabel("Event ID").fill("1001");
    await page.getByLabel("Event name").fill("Purchase");
    await button("Look up").click();
    await page.getByText("The event was counted.").waitFor();
    await page.getByRole("row", { name: "Page orders.test/thanks" }).waitFor();
    await page.getByLabel("Event ID").fill("1002");
    await button("Look up").click();
    await page.getByText("No event with this ID").waitFor();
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
        .filter({ hasText: `Version ${version}` })
        .waitFor();
    await staff.editor.open(`/${domain}/-/settings/reprocessing`);
    await page.getByLabel("Rules").fill("[[pages]]\nunknown = 1");
    await button("Build new version").click();
    await card(page, "Reprocess history").getByRole("alert").waitFor();
    await page.getByLabel("Rules").fill(`[[pages]]\nreplace = '/user/\\d+'\nwith = "/user/:id"`);
    await page.getByLabel("Name").fill(hostileText);
    await checkView(page, "settings-reprocessing");
    await button("Build new version").click();
    await page.getByLabel("Group by").selectOption("Page");
    await page.getByRole("row", { name: "/user/:id · Visitors 0 2" }).waitFor();
    await checkView(page, "settings-difference");
    assert.deepEqual(await pages(), ["/user/1", "/user/2"]);

    await button("Switch to new version").click();
    await serves(2);
    assert.deepEqual(await pages(), ["/user/:id"]);
    await button("Undo switch").click();
    await serves(1);
    assert.deepEqual(await pages(), ["/user/1", "/user/2"]);
    await button("Switch to new version").click();
    await serves(2);
    await confirm(page, "Accept current version", "Accept current version");

    await button("Build new version").click();
    await button("Pause").click();
    await button("Resume").click();
    await page.getByText("These numbers are the same in both versions.").waitFor();
    await confirm(page, "Discard new version", "Discard new version");
    await button("Build new version").waitFor();
    assert.deepEqual(await pages(), ["/user/:id"]);
  });

  test("the erasure finishes, and only the other visitor remains", async () => {
    await card(staff.owner.page, "Erase a person").getByText("Erased", { exact: true }).waitFor({ timeout: 240_000 });
    assert.equal(await staff.total("erase.test", "pageviews"), 1);
  });
});
