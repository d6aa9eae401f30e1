// The settings of a site, as its owner, an editor and a viewer use them.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { card, chooseAction, confirm, copyable, flip, saveField } from "./support/controls.mjs";
import { startSmtp } from "./support/smtp.mjs";
import { startStaff } from "./support/staff.mjs";
import { checkView, hostileName, hostileText } from "./support/views.mjs";

describe("the settings of a site", () => {
  const domain = "settings.test";
  const path = `/api/v1/sites/${domain}`;

  let staff, smtp, page;

  before(async () => {
    smtp = await startSmtp();
    const settings = { ...smtp.settings, RINGTAIL_WEBHOOK_NETWORKS: "[127.0.0.1]", RINGTAIL_ALERT_CHECK_SECONDS: "1" };
    staff = await startStaff({ roles: ["editor", "viewer"], settings });
    page = staff.owner.page;
    await staff.addSite(domain);
    await staff.send(domain, [
      { visitor: "a", path: "/shoes" },
      { visitor: "a", name: "Purchase", revenue: { amount: 20, currency: "EUR" } },
      { visitor: "b" },
    ]);
    await staff.owner.open(`/${domain}/-/settings`);
  });

  after(async () => {
    await staff?.stop();
    await smtp?.stop();
  });

  const navigation = (page) => page.getByRole("navigation", { name: "Settings" });
  const go = (name, on = page) => navigation(on).getByRole("link", { name, exact: true }).click();
  const button = (name, on = page) => on.getByRole("button", { name, exact: true });
  const dialog = () => page.getByRole("dialog").last();
  const item = (text) => page.getByRole("listitem").filter({ hasText: text });
  const hostile = (verb) => new RegExp(`^${verb} “<img`);

  async function assertStored(expected) {
    const site = await staff.node.api("GET", path);
    assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, site[name]])), expected);
  }

  test("each role sees only what it may use", async () => {
    const sections = async (page) => {
      await navigation(page).waitFor();
      return navigation(page).getByRole("link").allTextContents();
    };
    const all = await sections(page);
    const { editor, viewer } = staff;
    await editor.open(`/${domain}/-/settings`);
    const editable = await sections(editor.page);
    assert.deepEqual(
      all.filter((name) => !editable.includes(name)),
      ["Sources", "Access keys", "Transfer or delete"],
    );
    assert.equal(await editor.page.getByLabel("Aliases").isEditable(), false);
    assert.equal(await button("Change domain", editor.page).count(), 0);
    await go("Sharing", editor.page);
    assert.ok(await editor.page.getByRole("switch").isDisabled());
    await go("Privacy", editor.page);
    await card(editor.page, "Retention").getByText("Only owners").waitFor();
    assert.equal(await card(editor.page, "Erase a person").count(), 0);
    await flip(editor.page, "Respect Do Not Track");
    await assertStored({ obey_do_not_track: true });
    await go("Members", editor.page);
    await editor.page.getByText("Your role on this site is Editor.").waitFor();
    assert.equal(await card(editor.page, "Members").count(), 0);
    assert.deepEqual(editor.problems, []);
    await editor.open(`/${domain}/-/settings/keys`);
    await editor.page.getByText("These settings are not available to you").waitFor();

    await viewer.open(`/${domain}`);
    await viewer.page.getByTestId("headline-sales").waitFor();
    await viewer.idle();
    assert.equal(await viewer.page.getByRole("button", { name: /Share|All events|a goal$/ }).count(), 0);
    assert.deepEqual(viewer.problems, []);
    await viewer.open(`/${domain}/-/settings`);
    await viewer.page.getByText("This page is for editors and owners").waitFor();
  });

  test("aliases, pausing and the time zone are stored", async () => {
    await saveField(page, "Aliases", "second.test\nthird.test, second.test");
    await flip(page, "Pause tracking");
    await assertStored({ aliases: ["second.test", "third.test"], paused: true });
    await flip(page, "Pause tracking");
    await checkView(page, "settings-general");

    await page.getByLabel("Time zone of the site").selectOption("Europe/Berlin");
    await card(page, "Time zone").getByRole("button", { name: "Save" }).click();
    await card(page, "Time zone").getByText("Saved.").waitFor();
    await page.getByText("being counted again (").waitFor({ state: "detached" });
    await assertStored({ timezone: "Europe/Berlin", paused: false });
  });

  test("tracking settings are stored", async () => {
    await go("Tracking");
    await saveField(page, "Visit timeout in minutes", "45");
    await page.getByLabel("Query parameters to keep").fill("colour");
    await flip(page, "Credit late sales");
    assert.equal(await page.getByLabel("Query parameters to keep").inputValue(), "colour", "saving one setting keeps the input of another");
    await saveField(page, "Query parameters to keep", "colour\nsize");
    await saveField(page, "Properties with faster reports", "product");
    await flip(page, "Accept events only from my hosts");
    await saveField(page, "Allowed hosts", "pay.test");
    await assertStored({
      visit_timeout_minutes: 45,
      keep_source: true,
      allowed_query_parameters: ["colour", "size"],
      property_keys: ["product"],
      check_origin: true,
      allowed_origins: ["pay.test"],
    });
    await checkView(page, "settings-tracking");
  });

  test("exclusions are stored, and an invalid entry is reported", async () => {
    await go("Exclusions");
    const addresses = card(page, "IP addresses");
    await page.getByLabel("Excluded addresses").fill(hostileText);
    await addresses.getByRole("button", { name: "Save" }).click();
    await addresses.getByRole("alert").waitFor();
    await checkView(page, "settings-exclusions");
    await page.getByLabel("Excluded addresses").fill("192.0.2.0/24");
    await button("Add my current address").click();
    await page.waitForFunction(() => document.querySelector("textarea").value.endsWith("\n127.0.0.1"));
    await saveField(page, "Excluded addresses", "192.0.2.0/24");
    for (const country of ["France", "Japan"]) {
      await page.getByLabel("Country", { exact: true }).selectOption(country);
      await button("Exclude").click();
      await item(country).waitFor();
    }
    await button("Remove “France”").click();
    await item("France").waitFor({ state: "detached" });
    await saveField(page, "Excluded pages", "/admin/**\n/a,b");
    await saveField(page, "Excluded hosts", "staging.settings.test");
    await saveField(page, "Additional referrers to ignore", "bank.test");
    await saveField(page, "Referrers to count anyway", "paypal.com");
    await assertStored({
      excluded_addresses: ["192.0.2.0/24"],
      excluded_countries: ["JP"],
      excluded_paths: ["/admin/**", "/a,b"],
      excluded_hosts: ["staging.settings.test"],
      ignored_referrers: ["bank.test"],
      counted_referrers: ["paypal.com"],
    });
  });

  test("goals, segments and notes can be created and removed, and their names stay text", async () => {
    await go("Goals and segments");
    await button("New goal").click();
    await dialog().getByLabel("Event", { exact: true }).fill("Purchase");
    await dialog().getByLabel("Name").fill(hostileName);
    await button("Create goal").click();
    await card(page, "Goals").getByText(hostileText).waitFor();

    await button("New segment").click();
    await dialog().getByLabel("Name").fill(hostileName);
    await button("Add filter").click();
    await dialog().getByLabel("Filter by").selectOption("event:page");
    await dialog().getByRole("checkbox", { name: "/shoes" }).check();
    await button("Apply").click();
    await checkView(page, "settings-segment");
    await dialog().getByRole("button", { name: "Save" }).click();
    await item("Page is /shoes").waitFor();

    await button("New note").click();
    await dialog().getByLabel("Note").fill(hostileName);
    await dialog().getByLabel("Link").fill("javascript:alert(1)");
    await button("Add note").click();
    await dialog().getByRole("alert").waitFor();
    await dialog().getByLabel("Link").fill("https://settings.test/sale");
    await button("Add note").click();
    await card(page, "Notes").getByRole("link", { name: "https://settings.test/sale" }).waitFor();
    await checkView(page, "settings-goals");

    await staff.viewer.open(`/${domain}?f=is,segment,${(await staff.node.api("GET", `${path}/segments`)).segments[0].id}`);
    await staff.viewer.page.getByTestId("panel-goals").getByText(hostileText).waitFor();
    await checkView(staff.viewer.page, "dashboard-hostile");

    await page.getByRole("button", { name: hostile("Edit") }).click();
    await dialog().getByLabel("Name").fill("Shoes");
    await page.keyboard.press("Enter");
    await item("Shoes").filter({ hasNotText: hostileText }).waitFor();
    for (const [name, kind] of Object.entries({ Goals: "goals", Notes: "annotations" })) {
      await card(page, name).getByRole("button", { name: "Remove" }).click();
      await dialog().getByRole("button", { name: "Remove" }).click();
      await card(page, name).getByText("There are no").waitFor();
      assert.deepEqual((await staff.node.api("GET", `${path}/${kind}`))[kind], []);
    }
  });

  test("an alert can be tested and muted, and an email report is sent", async (context) => {
    const receiver = createServer(async (request, response) => {
      receiver.emit("posted", await json(request));
      response.end();
    });
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    context.after(() => receiver.close().closeAllConnections());

    await go("Alerts and reports");
    await button("New alert").click();
    await dialog().getByLabel("Name").fill(hostileName);
    await dialog().getByLabel("Metric").selectOption("Sales");
    await dialog().getByLabel("Segment").selectOption("Shoes");
    await dialog().getByLabel("Webhook").fill(`http://127.0.0.1:${receiver.address().port}/hook`);
    await dialog().getByText("More options").click();
    await dialog().getByLabel("Smallest change").fill("35");
    await dialog().getByLabel("Currency").fill("eur");
    await checkView(page, "settings-new-alert");
    await button("Add").click();
    const posted = once(receiver, "posted");
    await page.getByRole("button", { name: hostile("Test") }).click();
    assert.equal((await posted)[0].is_test, true);
    await page.getByText("The test message was delivered.").waitFor();
    await page.getByText("Details and history").click();
    await button("Mute for 24 hours").click();
    await page.getByText("Muted until").waitFor();
    const [alert] = (await staff.node.api("GET", `${path}/alerts`)).alerts;
    assert.deepEqual([alert.metric, alert.change_percent_min, alert.currency, alert.state], ["total_revenue", 35, "EUR", "muted"]);
    assert.match(JSON.stringify(alert.filters), /\/shoes/);
    assert.equal(await copyable(page, "Signing secret"), alert.webhook_secret);

    await button("New email report").click();
    await dialog().getByLabel("Email addresses").fill("boss@staff.test");
    await button("Add").click();
    assert.match((await smtp.next("boss@staff.test")).text, /settings\.test/);
    await card(page, "Email reports")
      .getByText(/^Sent /)
      .waitFor();
    await checkView(page, "settings-alerts");
    await confirm(page, "Remove “Weekly report”", "Remove");
    await page.getByText("There are no email reports yet.").waitFor();
  });

  test("a key is shown once, works until it is revoked, and a long list is paged", async () => {
    await go("Access keys");
    await button("New access key").click();
    await dialog().getByLabel("Name").fill(hostileName);
    await dialog().getByLabel("Permission").selectOption("Read");
    await dialog().getByLabel("Expires").selectOption("In 30 days");
    await button("Create key").click();
    const secret = await copyable(page, "Your new access key");
    const status = async () => (await fetch(staff.node.url + path, { headers: { Authorization: `Bearer ${secret}` } })).status;
    assert.equal(await status(), 200);
    await item(hostileText).filter({ hasText: "Expires on" }).waitFor();
    await checkView(page, "settings-keys");
    await confirm(page, hostile("Revoke"), "Revoke");
    await item(hostileText).filter({ hasText: "Revoked" }).waitFor();
    assert.equal(await status(), 401);

    await Promise.all(
      Array.from({ length: 26 }, (_, at) => staff.node.post("/api/v1/keys", { site: domain, scope: "write", name: `Till ${at}` })),
    );
    await page.reload();
    await button("Show more").click();
    await item("Till").nth(25).waitFor();
    assert.ok(!(await page.content()).includes(secret));
  });

  test("privacy settings are stored, and a shorter retention needs confirmation", async () => {
    await go("Privacy");
    await flip(page, "Require consent");
    const { mask_urls } = await staff.node.api("GET", path);
    await flip(page, "Mask personal data");
    await page.getByLabel("Days to keep events").fill("400");
    await page.keyboard.press("Enter");
    await dialog().getByText("This cannot be undone.").waitFor();
    await assertStored({ require_consent: true, mask_urls: !mask_urls, archive_days: 0 });
    await button("Delete older events").click();
    await page.getByText("are kept for 400 days").waitFor();
    await checkView(page, "settings-privacy");
    await saveField(page, "Days to keep events", "");
    await assertStored({ archive_days: 0 });
  });

  test("the usage shows the share of the monthly limit", async () => {
    await staff.node.api("PATCH", `${path}/quota`, { events_per_month: 10 });
    await go("Usage");
    await page.getByText("30% of the monthly limit of 10 events is used.").waitFor();
    await page.getByRole("row", { name: "Events per month 10" }).waitFor();
    await checkView(page, "settings-usage");
    await page.getByLabel("Month", { exact: true }).selectOption({ index: 1 });
    await page.getByTestId("usage-events").filter({ hasText: /^0$/ }).waitFor();
  });

  test("every section fits a phone in German", async () => {
    await page.evaluate(() => localStorage.setItem("ringtail.language", "de"));
    await page.setViewportSize({ width: 390, height: process.env.SCREENSHOTS ? 1700 : 844 });
    await page.reload();
    const links = page.getByRole("navigation", { name: "Einstellungen" }).getByRole("link");
    await links.first().waitFor();
    for (const link of [...(await links.all()), page.getByRole("link", { name: "Einrichtung" })]) {
      const name = (await link.getAttribute("href")).split("/").at(-1);
      await link.click();
      await page.locator(".box").first().waitFor();
      await staff.owner.idle();
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), name);
      if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/german-${name}.png` });
    }
    await page.evaluate(() => localStorage.removeItem("ringtail.language"));
    await page.setViewportSize({ width: 1280, height: 900 });
  });

  test("members are listed, and an editor and a viewer can leave", async () => {
    await staff.owner.open(`/${domain}/-/settings/members`);
    await card(page, "Members").getByText(staff.editor.email).waitFor();
    assert.equal(await button("Leave site").count(), 0, "a member of the team leaves the team instead");
    await checkView(page, "settings-members");
    const { editor, viewer } = staff;
    await editor.open(`/${domain}/-/settings/members`);
    await confirm(editor.page, "Leave site", "Leave site");
    await viewer.open(`/${domain}`);
    await chooseAction(viewer.page, "Leave site");
    await viewer.page.getByRole("dialog").getByRole("button", { name: "Leave site" }).click();
    await viewer.page.waitForURL(staff.node.url + "/");
    assert.deepEqual((await staff.node.api("GET", `${path}/members`)).members, []);
  });

  test("an operator can move a site to any team, and mail a transfer invitation", async () => {
    await staff.viewer.api("POST", "/api/v1/teams", { name: "Agency" });
    await staff.node.post("/api/v1/sites", { domain: "teamless.test" });
    const { page, close } = await chromium.merchant();
    await page.goto(`${staff.node.url}/teamless.test/-/settings/ownership#token=${staff.node.token}`);
    await page.getByLabel("Search teams").fill("agen");
    await page.getByRole("listitem").filter({ hasText: staff.owner.email }).waitFor({ state: "detached" });
    await page.waitForFunction(() => !document.querySelector(".is-loading"));
    await confirm(page, "Move here “Agency”", "Move site");
    assert.equal((await staff.viewer.api("GET", "/api/v1/sites/teamless.test")).role, "owner");
    await button("Start transfer", page).click();
    await page.getByLabel("Email address").fill(staff.editor.email);
    await button("Send invitation", page).click();
    await page.getByText("The invitation was sent").waitFor();
    const token = new URL(await smtp.nextLink(staff.editor.email)).hash.slice(1);
    assert.equal((await staff.node.post("/api/v1/account-links/inspect", { token })).offer.transfer, true);
    await close();
  });

  test("a site can be renamed, moved to another team, handed to another person and deleted", async () => {
    await staff.owner.api("POST", "/api/v1/teams", { name: hostileName });
    await staff.addSite("old.test");
    await staff.owner.open("/old.test/-/settings");
    await button("Change domain").click();
    await dialog().getByLabel("New domain").fill("new.test");
    await page.keyboard.press("Enter");
    await page.waitForURL("**/new.test/-/settings");
    assert.equal(await page.getByLabel("Aliases").inputValue(), "old.test");

    await go("Transfer or delete");
    const { team } = await staff.node.api("GET", "/api/v1/sites/new.test");
    await confirm(page, /^Move here/, "Move site");
    await page.getByText("The site now belongs to").waitFor();
    assert.notEqual((await staff.node.api("GET", "/api/v1/sites/new.test")).team.id, team.id);
    await button("Start transfer").click();
    await dialog().getByLabel("Email address").waitFor();
    await button("Create link").click();
    const link = await copyable(page, "Transfer link");
    await checkView(page, "settings-ownership");
    await staff.editor.api("POST", "/api/v1/account/invitations", { token: new URL(link).hash.slice(1) });
    await page.reload();
    await page.getByText("Site “new.test” not found").waitFor();

    const heir = staff.editor.page;
    await staff.editor.open("/new.test/-/settings/ownership");
    await button("Delete site", heir).click();
    assert.ok(await button("Delete permanently", heir).isDisabled());
    await heir.getByLabel("Type new.test to confirm").fill("new.test");
    await button("Delete permanently", heir).click();
    await heir.waitForURL(staff.node.url + "/");
    await assert.rejects(staff.node.api("GET", "/api/v1/sites/new.test"), /404/);
  });
});
