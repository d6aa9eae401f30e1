// The operator's pages.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addUser, authenticator, chooseFromMenu, password, sessionApi, signIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { startNode } from "./support/node.mjs";
import { userAgent } from "./support/staff.mjs";
import { de, en } from "./support/text.mjs";
import { alert, checkView, confirm, copyField, heading, hostileName, hostileText, press, screenshot } from "./support/views.mjs";

describe("the operator", () => {
  const forOperators = { forOperators: true };
  let node, operator, page, team;

  const send = (site, ...names) =>
    node.post("/api/v1/events", { site, events: names.map((name) => ({ name, url: `https://${site}/`, user_agent: userAgent })) });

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
    await press(page, en.admin.users.manageLabel(email));
    await press(page.getByRole("dialog"), action);
  }

  test("adds a user and manages the account until its deletion", async () => {
    const email = "new@shop.test";
    const dialog = page.getByRole("dialog");
    const row = page.getByRole("listitem").filter({ hasText: email });
    await page.goto(node.url);
    await chooseFromMenu(page, en.app.nav.admin);
    await press(page, en.admin.users.add);
    await dialog.getByLabel(en.signIn.email).fill("operator@stats.test");
    await dialog.getByLabel(en.admin.users.name).fill(hostileName);
    await press(dialog, en.admin.users.add);
    await alert(page, en.errors.codes.email_taken);
    await checkView(page, "admin-add-user");
    await dialog.getByLabel(en.signIn.email).fill(email);
    await press(dialog, en.admin.users.add);
    const link = await copyField(page, en.admin.users.link);
    await confirm(page, en.admin.users.done);

    const user = await chromium.merchant();
    const api = sessionApi(user.page, node);
    await user.page.goto(link);
    await user.page.getByLabel(en.signIn.newPassword).fill(password);
    await press(user.page, en.link.submit.reset);
    await heading(user.page, en.home.welcome);
    const nextCode = authenticator((await api("POST", "/api/v1/account/totp", { password })).secret);
    await api("POST", "/api/v1/account/totp/enable", { totp: nextCode() });

    await page.reload();
    await manage(email, en.admin.users.actions.link.label);
    await confirm(page, en.admin.users.actions.link.label);
    await user.page.goto(await copyField(page, en.admin.users.link));
    await confirm(page, en.admin.users.done);
    await user.page.getByLabel(en.signIn.newPassword).fill(password);
    await user.page.getByLabel(en.signIn.code).fill(nextCode());
    await press(user.page, en.link.submit.reset);
    await heading(user.page, en.home.welcome);
    await row.getByText(hostileText).waitFor();
    await checkView(page, "admin-users");
    await press(page, en.admin.users.manageLabel(email));
    await checkView(page, "admin-manage-user");
    await confirm(page, en.app.close);

    const apply = async (action) => {
      await manage(email, action);
      await confirm(page, action);
    };
    const assertSignedOut = () => assert.rejects(api("GET", "/api/v1/session"), /401/);
    await apply(en.admin.users.actions.promote.label);
    assert.equal((await api("GET", "/api/v1/session")).scope, "admin");
    await apply(en.admin.users.actions.demote.label);
    assert.equal((await api("GET", "/api/v1/session")).scope, "account");
    await apply(en.admin.users.actions.removeTotp.label);
    await assertSignedOut();
    await signIn(user.page, node, email);
    await apply(en.admin.users.actions.signOut.label);
    await assertSignedOut();
    await apply(en.admin.users.actions.disable.label);
    await row.getByText(en.admin.users.disabled).waitFor();
    await assert.rejects(signIn(user.page, node, email), /401/);
    await apply(en.admin.users.actions.enable.label);
    await manage(email, en.admin.users.actions.email.label);
    await dialog.getByLabel(en.signIn.email).fill("renamed@shop.test");
    await confirm(page, en.admin.users.actions.email.label);
    await signIn(user.page, node, "renamed@shop.test");
    await manage("renamed@shop.test", en.admin.users.actions.delete.label);
    await confirm(page, en.admin.users.actions.delete.label);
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
    await press(page, en.app.showMore);
    await page.getByText(emails[59]).waitFor();
    await page.getByLabel(en.admin.users.search).fill("user5");
    await operator.idle();
    assert.equal(await page.getByRole("listitem").count(), 10);
    await page.getByLabel(en.admin.users.search).fill("absent");
    await page.getByText(en.app.noMatches).waitFor();
  });

  test("opens any team and adds a member without an invitation", async () => {
    await addUser(node, "member@shop.test");
    await page.goto(`${node.url}/-/admin/teams`);
    await page.getByRole("link", { name: hostileText }).waitFor();
    await checkView(page, "admin-teams");
    await page.getByRole("link", { name: hostileText }).click();
    await page.getByRole("link", { name: en.team.sections.members }).click();
    await press(page, en.members.invite);
    await page.getByLabel(en.members.method).selectOption(en.members.methods.direct);
    await page.getByLabel(en.members.email).fill("member@shop.test");
    await page.getByLabel(en.members.role, { exact: true }).selectOption(en.app.roles.owner);
    await confirm(page, en.members.submit.direct);
    assert.equal(await page.getByLabel(en.members.roleOf("member@shop.test")).inputValue(), "owner");
  });

  test("sets quotas, suspends a site and reads the usage", async () => {
    const limitOf = async (domain) => (await node.api("GET", `/api/v1/sites/${domain}/quota`)).limits.events_per_month;
    const saveLimit = async (value) => {
      await page.getByLabel(en.admin.quotas.limits.events_per_month).fill(value);
      await press(page, en.app.save);
      await page.getByText(en.app.saved).waitFor();
    };
    await page.goto(`${node.url}/-/admin/quotas`);
    await saveLimit("1000");
    await checkView(page, "admin-quotas");
    await page.getByRole("link", { name: "busy.test" }).click();
    await heading(page, en.admin.quotas.ofSite("busy.test"));
    assert.equal(await page.getByLabel(en.admin.quotas.limits.events_per_month).getAttribute("placeholder"), "1,000");
    await saveLimit("12");
    assert.deepEqual([await limitOf("busy.test"), await limitOf("quiet.test")], [12, 1_000]);
    await page.getByLabel(en.admin.quotas.limits.retention_days).fill("400");
    await press(page, en.app.save);
    await confirm(page, en.admin.quotas.retentionConfirm);
    await press(page, en.admin.quotas.suspend);
    await confirm(page, en.admin.quotas.suspend);
    await page.getByText(en.admin.quotas.isSuspended).waitFor();
    assert.deepEqual((await send("busy.test", "pageview")).dropped_by_reason, { suspended: 1 });
    await page.getByText(en.admin.quotas.advanced).click();
    await checkView(page, "admin-site-quota");

    await page.getByRole("link", { name: en.admin.sections.usage }).click();
    const row = page.getByRole("row", { name: "busy.test" });
    await row.getByText(en.admin.usage.suspended).waitFor();
    assert.deepEqual(await row.getByRole("cell").allInnerTexts(), ["3", "2", "25%"]);
    await checkView(page, "admin-usage");
    await page.getByLabel(en.admin.usage.month).selectOption({ index: 2 });
    await operator.idle();
    assert.deepEqual(await row.getByRole("cell").allInnerTexts(), ["0", "0", "0%"]);

    await row.getByRole("link").click();
    await press(page, en.admin.quotas.resume);
    await page.getByRole("button", { name: en.admin.quotas.suspend }).waitFor();
    await saveLimit("");
    const { limits } = await node.api("GET", "/api/v1/sites/busy.test/quota");
    assert.deepEqual([limits.events_per_month, limits.retention_days, limits.suspended], [1_000, 400, false]);

    // Removing the site's own limit makes it inherit a shorter one.
    await node.api("PATCH", "/api/v1/quota", { retention_days: 100 });
    await page.getByLabel(en.admin.quotas.limits.retention_days).fill("");
    await press(page, en.app.save);
    await confirm(page, en.admin.quotas.retentionConfirm);
    assert.equal((await node.api("GET", "/api/v1/sites/busy.test/quota")).limits.retention_days, 100);
  });

  test("pages through the audit log and searches it", async () => {
    const { records } = await node.api("GET", "/api/v1/audit?limit=100");
    assert.ok(records.length > 50, "the earlier tests have filled more than one page");
    await page.goto(`${node.url}/-/admin/audit`);
    await page.getByRole("listitem").first().getByText(records[0].what).waitFor();
    await checkView(page, "admin-audit", forOperators);
    await press(page, en.app.showMore);
    await page
      .getByRole("listitem")
      .nth(records.length - 1)
      .waitFor();
    await page.getByLabel(en.admin.audit.search).fill("quiet.test");
    await operator.idle();
    const found = await page.getByRole("listitem").allInnerTexts();
    assert.ok(found.length > 0 && found.every((entry) => entry.includes("quiet.test")), found.join("\n"));
  });

  test("reads every page in German on a phone", async () => {
    const german = await chromium.merchant({ locale: "de-DE", storageState: await page.context().storageState() });
    const revenue = { amount: 12_345.6, currency: "EUR" };
    await node.post("/api/v1/events", {
      site: "quiet.test",
      events: [{ name: "Purchase", url: "https://quiet.test/", user_agent: userAgent, revenue }],
    });
    const pages = {
      "/": de.app.nav.home,
      "/-/sites/new": de.app.nav.addSite,
      "/-/account": de.account.sections.profile,
      "/-/account/security": de.account.totp,
      "/-/account/sessions": de.account.sections.sessions,
      "/-/teams": de.team.yours,
      [`/-/teams/${team.id}/members`]: de.members.invitations,
      "/-/admin/users": de.admin.sections.users,
      "/-/admin/cluster": de.ring.nodes,
      "/-/admin/quotas": de.admin.quotas.defaults,
      "/-/admin/usage": de.admin.sections.usage,
      "/-/forgot-password": de.link.reset.title,
      "/-/sign-in": de.signIn.title,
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
