// The operator's pages.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addUser, authenticator, chooseFromMenu, password, sessionApi, signIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { startNode } from "./support/node.mjs";
import { alert, checkView, confirm, copyField, heading, hostileName, hostileText, press, screenshot } from "./support/views.mjs";

describe("the operator", () => {
  const forOperators = { forOperators: true };
  const user_agent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36";
  let node, operator, page, team;

  const send = (site, ...names) =>
    node.post("/api/v1/events", { site, events: names.map((name) => ({ name, url: `https://${site}/`, user_agent })) });

  before(async () => {
    node = await startNode();
    await addUser(node, "operator@stats.test", { operator: true });
    team = await node.post("/api/v1/teams", { name: hostileName });
    for (const domain of ["busy.test", "quiet.test"]) await node.post("/api/v1/sites", { domain, team: team.id });
    await send("busy.test", "pageview", "pageview", "Signup");
    operator = await chromium.merchant();
    page = operator.page;
    await signIn(page, node, "operator@stats.test");
  });

  after(() => Promise.all([operator?.close(), node?.kill()]));

  async function manage(email, action) {
    await press(page, `Manage ${email}`);
    await press(page.getByRole("dialog"), action);
  }

  test("adds a user and manages the account until its deletion", async () => {
    const email = "new@shop.test";
    const dialog = page.getByRole("dialog");
    const row = page.getByRole("listitem").filter({ hasText: email });
    await page.goto(node.url);
    await chooseFromMenu(page, "Administration");
    await press(page, "Add user");
    await dialog.getByLabel("Email address").fill("operator@stats.test");
    await dialog.getByLabel("Name").fill(hostileName);
    await press(dialog, "Add user");
    await alert(page, "already exists");
    await checkView(page, "admin-add-user");
    await dialog.getByLabel("Email address").fill(email);
    await press(dialog, "Add user");
    const link = await copyField(page, "Password link");
    await confirm(page, "Done");

    const user = await chromium.merchant();
    const api = sessionApi(user.page, node);
    await user.page.goto(link);
    await user.page.getByLabel("New password").fill(password);
    await press(user.page, "Save password");
    await heading(user.page, "Welcome to Ringtail");
    const nextCode = authenticator((await api("POST", "/api/v1/account/totp", { password })).secret);
    await api("POST", "/api/v1/account/totp/enable", { totp: nextCode() });

    await page.reload();
    await manage(email, "Create password link");
    await confirm(page, "Create password link");
    await user.page.goto(await copyField(page, "Password link"));
    await confirm(page, "Done");
    await user.page.getByLabel("New password").fill(password);
    await user.page.getByLabel("Authentication code").fill(nextCode());
    await press(user.page, "Save password");
    await heading(user.page, "Welcome to Ringtail");
    await row.getByText(hostileText).waitFor();
    await checkView(page, "admin-users");
    await press(page, `Manage ${email}`);
    await checkView(page, "admin-manage-user");
    await confirm(page, "Close");

    const apply = async (action) => {
      await manage(email, action);
      await confirm(page, action);
    };
    const assertSignedOut = () => assert.rejects(api("GET", "/api/v1/session"), /401/);
    await apply("Make operator");
    assert.equal((await api("GET", "/api/v1/session")).scope, "admin");
    await apply("Remove operator rights");
    assert.equal((await api("GET", "/api/v1/session")).scope, "account");
    await apply("Remove second factor");
    await assertSignedOut();
    await signIn(user.page, node, email);
    await apply("Sign out everywhere");
    await assertSignedOut();
    await apply("Disable account");
    await row.getByText("Disabled").waitFor();
    await assert.rejects(signIn(user.page, node, email), /401/);
    await apply("Enable account");
    await manage(email, "Change email address");
    await dialog.getByLabel("Email address").fill("renamed@shop.test");
    await confirm(page, "Change email address");
    await signIn(user.page, node, "renamed@shop.test");
    await manage("renamed@shop.test", "Delete account");
    await confirm(page, "Delete account");
    await assertSignedOut();
    assert.equal(await page.getByRole("listitem").count(), 1);
    await user.close();
  });

  test("pages through users and searches them on the server", async () => {
    const emails = Array.from({ length: 60 }, (_, at) => `user${String(at).padStart(2, "0")}@shop.test`);
    await Promise.all(emails.map((email) => node.post("/api/v1/users", { email })));
    await page.goto(`${node.url}/-/admin/users`);
    await page.getByText(emails[0]).waitFor();
    assert.equal(await page.getByText(emails[59]).count(), 0);
    await press(page, "Show more");
    await page.getByText(emails[59]).waitFor();
    await page.getByLabel("Search by email address").fill("user5");
    await operator.idle();
    assert.equal(await page.getByRole("listitem").count(), 10);
    await page.getByLabel("Search by email address").fill("absent");
    await page.getByText("Nothing matches your search.").waitFor();
  });

  test("opens any team and adds a member without an invitation", async () => {
    await addUser(node, "member@shop.test");
    await page.goto(`${node.url}/-/admin/teams`);
    await page.getByRole("link", { name: hostileText }).waitFor();
    await checkView(page, "admin-teams");
    await page.getByRole("link", { name: hostileText }).click();
    await page.getByRole("link", { name: "Members" }).click();
    await press(page, "Invite");
    await page.getByLabel("Method").selectOption("Add an existing user");
    await page.getByLabel("Email address").fill("member@shop.test");
    await page.getByLabel("Role", { exact: true }).selectOption("Owner");
    await confirm(page, "Add member");
    assert.equal(await page.getByLabel("Role of member@shop.test").inputValue(), "owner");
  });

  test("sets quotas, suspends a site and reads the usage", async () => {
    const limitOf = async (domain) => (await node.api("GET", `/api/v1/sites/${domain}/quota`)).limits.events_per_month;
    const saveLimit = async (value) => {
      await page.getByLabel("Events per month").fill(value);
      await press(page, "Save");
      await page.getByText("Saved.").waitFor();
    };
    await page.goto(`${node.url}/-/admin/quotas`);
    await saveLimit("1000");
    await checkView(page, "admin-quotas");
    await page.getByRole("link", { name: "busy.test" }).click();
    await heading(page, "Quota of busy.test");
    assert.equal(await page.getByLabel("Events per month").getAttribute("placeholder"), "1,000");
    await saveLimit("12");
    assert.deepEqual([await limitOf("busy.test"), await limitOf("quiet.test")], [12, 1_000]);
    await page.getByLabel("Longest retention").fill("400");
    await press(page, "Save");
    await confirm(page, "Save and delete older events");
    await press(page, "Suspend site");
    await confirm(page, "Suspend site");
    await page.getByText("This site is suspended").waitFor();
    assert.deepEqual((await send("busy.test", "pageview")).dropped_by_reason, { suspended: 1 });
    await page.getByText("Limits on shared resources").click();
    await checkView(page, "admin-site-quota");

    await page.getByRole("link", { name: "Usage" }).click();
    const row = page.getByRole("row", { name: "busy.test" });
    await row.getByText("Suspended").waitFor();
    assert.deepEqual(await row.getByRole("cell").allInnerTexts(), ["3", "2", "25%"]);
    await checkView(page, "admin-usage");
    await page.getByLabel("Month").selectOption({ index: 2 });
    await operator.idle();
    assert.deepEqual(await row.getByRole("cell").allInnerTexts(), ["0", "0", "0%"]);

    await row.getByRole("link").click();
    await press(page, "Lift suspension");
    await page.getByRole("button", { name: "Suspend site" }).waitFor();
    await saveLimit("");
    const { limits } = await node.api("GET", "/api/v1/sites/busy.test/quota");
    assert.deepEqual([limits.events_per_month, limits.retention_days, limits.suspended], [1_000, 400, false]);

    // Removing the site's own limit makes it inherit a shorter one.
    await node.api("PATCH", "/api/v1/quota", { retention_days: 100 });
    await page.getByLabel("Longest retention").fill("");
    await press(page, "Save");
    await confirm(page, "Save and delete older events");
    assert.equal((await node.api("GET", "/api/v1/sites/busy.test/quota")).limits.retention_days, 100);
  });

  test("pages through the audit log and searches it", async () => {
    const { records } = await node.api("GET", "/api/v1/audit?limit=100");
    assert.ok(records.length > 50, "the earlier tests have filled more than one page");
    await page.goto(`${node.url}/-/admin/audit`);
    await page.getByRole("listitem").first().getByText(records[0].what).waitFor();
    await checkView(page, "admin-audit", forOperators);
    await press(page, "Show more");
    await page
      .getByRole("listitem")
      .nth(records.length - 1)
      .waitFor();
    await page.getByLabel("Search the log").fill("quiet.test");
    await operator.idle();
    const found = await page.getByRole("listitem").allInnerTexts();
    assert.ok(found.length > 0 && found.every((entry) => entry.includes("quiet.test")), found.join("\n"));
  });

  test("reads every page in German on a phone", async () => {
    const german = await chromium.merchant({ locale: "de-DE", storageState: await page.context().storageState() });
    const revenue = { amount: 12_345.6, currency: "EUR" };
    await node.post("/api/v1/events", {
      site: "quiet.test",
      events: [{ name: "Purchase", url: "https://quiet.test/", user_agent, revenue }],
    });
    const pages = {
      "/": "Alle Websites",
      "/-/sites/new": "Website hinzufügen",
      "/-/account": "Profil",
      "/-/account/security": "Zwei-Faktor-Authentifizierung",
      "/-/account/sessions": "Sitzungen",
      "/-/teams": "Ihre Teams",
      [`/-/teams/${team.id}/members`]: "Offene Einladungen",
      "/-/admin/users": "Benutzer",
      "/-/admin/cluster": "Server",
      "/-/admin/quotas": "Standardkontingent",
      "/-/admin/usage": "Nutzung",
      "/-/forgot-password": "Passwort zurücksetzen",
      "/-/sign-in": "Bei Ringtail anmelden",
    };
    await german.page.setViewportSize({ width: 390, height: 844 });
    for (const [path, title] of Object.entries(pages)) {
      if (path === "/-/sign-in") await german.page.context().clearCookies();
      await german.page.goto(node.url + path);
      await heading(german.page, title);
      await german.idle();
      await screenshot(german.page, `german${path.replace(/[^a-z]+/g, "-")}-390`);
      assert.equal(await german.page.evaluate(() => document.documentElement.scrollWidth), 390, path);
      assert.doesNotMatch(await german.page.getByRole("main").innerText(), /\b(the|your|and|Knoten|Ring)\b/, path);
    }
    await german.close();
  });
});
