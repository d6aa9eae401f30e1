// The sources in the settings of a site.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { confirm, copyable } from "./support/controls.mjs";
import { startStaff } from "./support/staff.mjs";
import { alert, checkView, heading, hostileName, press, confirm as submit } from "./support/views.mjs";

describe("the sources of a site", () => {
  const domain = "sources.test";
  const secret = "0123456789abcdef0123456789abcdef";

  let staff;

  before(async () => {
    staff = await startStaff({ roles: ["editor"] });
    await staff.addSite(domain);
    await staff.addSite("first.test");
    await staff.node.api("POST", "/api/v1/sites/first.test/sources", { vendor: "matomo", public_id: hostileName });
  });

  after(() => staff?.stop());

  const stored = async () => {
    const { sources } = await staff.node.api("GET", `/api/v1/sites/${domain}/sources`);
    return sources.map((source) => [source.vendor, source.public_id, source.has_secret]);
  };

  test("an owner adds sources, copies their instructions, changes a secret and removes a source", async () => {
    const { page, open } = staff.owner;
    await open(`/${domain}/-/setup`);
    await page.getByRole("link", { name: "Add a source" }).click();
    await page.getByText("This site has no sources yet.").waitFor();

    await press(page, "New source");
    await page.getByLabel("Measurement ID").fill("UA-1");
    await page.getByLabel("Secret (optional)").fill(secret);
    await press(page, "Add source");
    await alert(page, "Measurement ID is not valid");
    await checkView(page, "sources-dialog");
    await page.getByLabel("Measurement ID").fill("G-ABC123DEF4");
    await submit(page, "Add source");
    assert.equal(await copyable(page, "gtag.js"), `gtag('config', 'G-ABC123DEF4', { server_container_url: '${staff.node.url}' });`);

    await press(page, "New source");
    await page.getByLabel("Product").selectOption("Matomo");
    await page.getByLabel("Site ID").fill(hostileName);
    await submit(page, "Add source");
    await page.getByText("Matomo sends no currency.").waitFor();
    await page.getByText("Another site on this server has the same ID.").waitFor();
    await checkView(page, "sources");
    assert.deepEqual(await stored(), [
      ["ga4", "G-ABC123DEF4", true],
      ["matomo", hostileName, false],
    ]);

    await page.getByRole("button", { name: /^Secret of Matomo/ }).click();
    await page.getByLabel("New secret").fill(secret);
    await submit(page, "Save");
    await press(page, "Secret of Google Analytics 4 G-ABC123DEF4");
    await page.getByRole("switch", { name: "Remove the current secret" }).click();
    await checkView(page, "sources-secret");
    await submit(page, "Save");
    assert.deepEqual(await stored(), [
      ["ga4", "G-ABC123DEF4", false],
      ["matomo", hostileName, true],
    ]);

    await confirm(page, /^Remove.*Matomo/, "Remove");
    await page.getByText("Matomo sends no currency.").waitFor({ state: "detached" });
    assert.deepEqual(await stored(), [["ga4", "G-ABC123DEF4", false]]);
  });

  test("an editor cannot open them", async () => {
    await staff.editor.open(`/${domain}/-/settings/sources`);
    await heading(staff.editor.page, "These settings are not available to you");
  });
});
