// Teams, roles, invitations and site transfers.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addMember, addUser, chooseFromMenu, password, sessionApi, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { saveField } from "./support/controls.mjs";
import { freePort, startNode } from "./support/node.mjs";
import { startSmtp } from "./support/smtp.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, en, pattern } from "./support/text.mjs";
import { alert, checkView, confirm, copyField, heading, hostileName, hostileText, press } from "./support/views.mjs";
import { eventually } from "./support/wait.mjs";

describe("teams", () => {
  let node, smtp, owner, api;

  before(async () => {
    smtp = await startSmtp();
    node = await startNode({ port: await freePort(), settings: smtp.settings });
    await addUser(node, "owner@agency.test", { name: "Agency Owner" });
    owner = await chromium.merchant();
    api = await signIn(owner.page, node, "owner@agency.test");
  });

  after(() => Promise.all([owner?.close(), node?.kill(), smtp?.stop()]));

  /** Creates a team of the owner with one site, and opens its members. */
  async function openTeam(name, domain) {
    const { id } = await api("POST", "/api/v1/teams", { name });
    await api("POST", "/api/v1/sites", { domain, team: id });
    await owner.page.goto(`${node.url}/-/teams/${id}/members`);
    return id;
  }

  /** Invites by email, or else with a copied link. Returns the link. */
  async function invite(role, email) {
    const dialog = owner.page.getByRole("dialog");
    await press(owner.page, en.members.invite);
    if (email) await dialog.getByLabel(en.members.email).fill(email);
    else await dialog.getByLabel(en.members.method).selectOption(en.members.methods.link);
    await dialog.getByLabel(en.members.role).selectOption(role);
    await press(dialog, email ? en.members.submit.mail : en.members.submit.link);
    const link = email ? await smtp.nextLink(email) : await copyField(dialog, en.members.link);
    await confirm(owner.page, en.members.done);
    return link;
  }

  const tabs = (page) => page.getByRole("navigation", { name: en.app.nav.site, exact: true }).getByRole("link").allInnerTexts();

  test("a team is created, renamed, given a site and deleted", async () => {
    const { page } = owner;
    await api("POST", "/api/v1/teams", { name: "Agency" });
    await page.goto(node.url);
    await chooseFromMenu(page, en.app.nav.teams);
    await press(page, en.team.create);
    await page.getByLabel(en.team.name).fill("Clients");
    await confirm(page, en.team.create);
    await heading(page, "Clients");
    const teamUrl = page.url().replace("/members", "");

    await page.getByRole("link", { name: en.team.sections.sites, exact: true }).click();
    await page.getByText(en.team.noSites).waitFor();
    await page.getByRole("link", { name: en.app.nav.addSite }).click();
    await page.getByLabel(en.home.address).waitFor();
    assert.deepEqual(await page.getByLabel(en.home.team).locator("option").allInnerTexts(), ["Clients", "Agency"]);
    await page.getByLabel(en.home.address).fill("client.test");
    await press(page, en.app.nav.addSite);
    await page.waitForURL("**/client.test/-/setup");
    await page.goto(teamUrl);
    await page.getByRole("link", { name: "client.test", exact: true }).waitFor();
    await checkView(page, "team-sites");

    await page.getByRole("link", { name: en.team.sections.settings, exact: true }).click();
    await page.getByLabel(en.team.name).fill(hostileName);
    await press(page, en.app.save);
    await page.getByRole("heading", { name: hostileText }).waitFor();
    await checkView(page, "team-settings");
    await press(page, en.team.leave);
    await press(page.getByRole("dialog"), en.team.leave);
    await alert(page, en.errors.codes.last_owner);
    await confirm(page, en.app.cancel);
    await press(page, en.team.delete);
    await press(page.getByRole("dialog"), en.team.delete);
    await alert(page, en.errors.codes.team_has_sites);
    await api("DELETE", "/api/v1/sites/client.test");
    await confirm(page, en.team.delete);
    await page.getByRole("link", { name: "Agency" }).waitFor();
    await page.goto(teamUrl);
    await heading(page, en.team.notFound);
  });

  test("a mailed invitation creates an account, whose role can be changed and removed", async () => {
    const email = "editor@agency.test";
    await openTeam(hostileName, "mailed.test");
    const link = await invite(en.app.roles.editor, email);
    const { page, close } = await chromium.merchant();
    await page.goto(link);
    await page.getByText(pattern(en.link.toTeam(hostileText + any, en.app.roles.editor))).waitFor();
    assert.equal(await page.getByLabel(en.signIn.email).inputValue(), email);
    await checkView(page, "link-invitation");
    await page.getByLabel(en.signIn.password).fill(password);
    await page.getByLabel(en.link.name).fill(hostileName);
    await press(page, en.link.submit.invitation);
    await page.getByRole("link", { name: "mailed.test" }).click();
    await heading(page, "mailed.test");
    assert.deepEqual(await tabs(page), [
      en.app.nav.dashboard,
      en.app.nav.sales,
      en.app.nav.audience,
      en.app.nav.content,
      en.app.nav.explore,
      en.app.nav.visits,
      en.app.nav.setup,
      en.app.nav.settings,
    ]);

    await invite(en.app.roles.viewer, "pending@agency.test");
    await owner.page.getByRole("listitem").filter({ hasText: email }).getByText(hostileText).waitFor();
    await checkView(owner.page, "team-members");
    const changed = owner.page.waitForResponse((response) => response.request().method() === "PATCH");
    await owner.page.getByLabel(en.members.roleOf(email)).selectOption(en.app.roles.viewer);
    await changed;
    await page.goto(`${node.url}/mailed.test/-/settings`);
    await heading(page, en.app.forEditors);
    assert.deepEqual(await tabs(page), [
      en.app.nav.dashboard,
      en.app.nav.sales,
      en.app.nav.audience,
      en.app.nav.content,
      en.app.nav.explore,
    ]);

    await press(owner.page, en.members.removeLabel(email));
    await confirm(owner.page, en.members.remove);
    await page.goto(`${node.url}/mailed.test`);
    await heading(page, en.app.noSuchSite("mailed.test"));
    await page.goto(link);
    await heading(page, en.link.invalidTitle);
    await close();
  });

  test("an existing user signs in to accept a copied link, and later leaves the team", async () => {
    const email = "viewer@agency.test";
    await addUser(node, email);
    await openTeam("Copied", "copied.test");
    await press(owner.page, en.members.invite);
    await owner.page.getByLabel(en.members.method).waitFor();
    await checkView(owner.page, "team-invite");
    await confirm(owner.page, en.app.close);
    const revoked = await invite(en.app.roles.owner);
    await press(owner.page, en.members.revokeLabel(null));
    await confirm(owner.page, en.members.revoke);
    const link = await invite(en.app.roles.viewer);

    const { page, close } = await chromium.merchant();
    await page.goto(revoked);
    await heading(page, en.link.invalidTitle);
    await page.goto(link);
    await heading(page, en.link.titles.invitation);
    await press(page, en.signIn.submit);
    await submitSignIn(page, email);
    await page.getByText(en.app.signedIn(email)).waitFor();
    await checkView(page, "link-accept");
    await press(page, en.link.accept);
    await page.getByRole("link", { name: "copied.test" }).waitFor();

    await chooseFromMenu(page, en.app.nav.teams);
    await page.getByRole("link", { name: "Copied", exact: true }).click();
    await page.getByRole("link", { name: en.team.sections.members }).click();
    await page.getByText("Agency Owner").waitFor();
    assert.equal(await page.getByRole("main").locator("button, select").count(), 0, "a viewer cannot manage members");
    await page.getByRole("link", { name: en.team.sections.settings }).click();
    await press(page, en.team.leave);
    await confirm(page, en.team.leave);
    await page.getByText(en.team.none).waitFor();
    await close();
  });

  test("an owner confirms giving up the role", async () => {
    const { page } = owner;
    const id = await openTeam("Handover", "handover.test");
    await addUser(node, "successor@agency.test");
    await addMember(node, `/api/v1/teams/${id}`, "successor@agency.test", "owner");
    await page.getByLabel(en.members.roleOf("owner@agency.test")).selectOption(en.app.roles.editor);
    await confirm(page, en.app.cancel);
    assert.equal(await page.getByLabel(en.members.roleOf("owner@agency.test")).inputValue(), "owner");
    await page.getByLabel(en.members.roleOf("owner@agency.test")).selectOption(en.app.roles.editor);
    await confirm(page, en.members.demote);
    await page.getByRole("button", { name: en.members.invite }).waitFor({ state: "detached" });
    assert.equal((await api("GET", `/api/v1/teams/${id}`)).role, "editor");
  });

  test("only its recipient accepts an invitation to one site, and can leave the site", async () => {
    const email = "guest@client.test";
    await Promise.all([addUser(node, email), addUser(node, "other@client.test"), api("POST", "/api/v1/sites", { domain: "single.test" })]);
    await api("POST", "/api/v1/sites/single.test/invitations", { email, role: "viewer" });
    const { page, close } = await chromium.merchant();
    await signIn(page, node, "other@client.test");
    await page.goto(await smtp.nextLink(email));
    await page.getByText(en.link.otherRecipient(email, "other@client.test")).waitFor();
    assert.ok(await page.getByRole("button", { name: en.link.accept }).isDisabled());
    await press(page, en.app.switchAccount);
    await page.getByLabel(en.signIn.email).waitFor();
    assert.equal(await page.getByLabel(en.signIn.email).inputValue(), email);
    await submitSignIn(page, email);
    await press(page, en.link.accept);
    await heading(page, "single.test");

    await chooseFromMenu(page, en.app.nav.teams);
    await page.getByRole("link", { name: "single.test" }).waitFor();
    await checkView(page, "teams");
    await press(page, en.team.leaveSiteLabel("single.test"));
    await confirm(page, en.team.leaveSite);
    await page.getByText(en.team.noShared).waitFor();
    await close();
  });

  test("a transfer moves a site to a new user, and from there to a signed-in user", async () => {
    await api("POST", "/api/v1/sites", { domain: "sold.test" });
    const offer = async (api) => (await api("POST", "/api/v1/sites/sold.test/invitations", { role: "owner", transfer: true })).url;
    const { page, close } = await chromium.merchant();
    await page.goto(await offer(api));
    await page.getByText(en.link.toTransfer("sold.test")).waitFor();
    await page.getByLabel(en.signIn.email).fill("buyer@sold.test");
    await page.getByLabel(en.signIn.password).fill(password);
    await press(page, en.link.submit.invitation);
    await heading(page, "sold.test");
    await assert.rejects(api("GET", "/api/v1/sites/sold.test"), /404/);

    await owner.page.goto(await offer(sessionApi(page, node)));
    await press(owner.page, en.link.accept);
    await heading(owner.page, "sold.test");
    assert.equal((await api("GET", "/api/v1/sites/sold.test")).team.role, "owner");
    await close();
  });

  test("a removal and a transfer list the access that they end, and keep the chosen kinds", async (t) => {
    const { page } = owner;
    const [email, site] = ["leaver@agency.test", "/api/v1/sites/held.test"];
    const id = await openTeam("Holdings", "held.test");
    await addUser(node, email);
    await addMember(node, `/api/v1/teams/${id}`, email, "owner");
    await addMember(node, site, email, "editor");
    const leaver = await chromium.merchant();
    t.after(leaver.close);
    const leaverApi = await signIn(leaver.page, node, email);
    await leaverApi("POST", `${site}/links`, { name: hostileName });
    await leaverApi("POST", "/api/v1/keys", { site: "held.test", scope: "write", name: "Checkout" });
    const group = (kind) => page.getByRole("group", { name: en.holdings.kinds[kind].title });
    const outcome = (kind, text) => group(kind).getByText(text, { exact: true }).waitFor();

    await page.reload();
    await press(page, en.members.removeLabel(email));
    await outcome("link", en.holdings.ends);
    await outcome("write_key", en.holdings.stays);
    await checkView(page, "member-holdings");
    await group("role").getByLabel(en.holdings.keep).check();
    await outcome("link", en.holdings.stays);
    await confirm(page, en.members.remove);
    assert.equal((await leaverApi("GET", site)).role, "editor");

    await page.goto(`${node.url}/held.test/-/settings/ownership`);
    await press(page, en.ownership.person.start);
    await outcome("role", en.holdings.ends);
    await confirm(page, en.app.cancel);
    await press(page, en.records.actOn(en.ownership.teams.move, "Agency"));
    await group("link").getByLabel(en.holdings.keep).check();
    await outcome("link", en.holdings.stays);
    await confirm(page, en.ownership.teams.confirm);
    await assert.rejects(leaverApi("GET", site), /404/);
    assert.equal((await api("GET", `${site}/links`)).links.length, 1);
  });

  test("an operator limits and suspends a team, whose usage includes a deleted site", async (t) => {
    const id = await openTeam("Metered", "metered.test");
    await node.post("/api/v1/events", {
      site: "metered.test",
      events: [{ name: "pageview", url: "https://metered.test/", user_agent: userAgent }],
    });
    await eventually(async () => (await api("GET", "/api/v1/usage?site=metered.test")).sites[0].events, 1);
    await api("DELETE", "/api/v1/sites/metered.test");
    await api("POST", "/api/v1/sites", { domain: "paused.test", team: id });
    const { page, close } = await chromium.merchant();
    t.after(close);
    await page.goto(`${node.url}/-/teams/${id}/usage#token=${node.token}`);
    await page.getByRole("link", { name: en.usage.change }).click();
    await saveField(page, en.admin.quotas.limits.events_per_month, "4");
    await checkView(page, "admin-team-quota");
    await press(page, en.admin.quotas.team.suspend);
    await confirm(page, en.admin.quotas.team.suspend);

    await owner.page.getByRole("link", { name: en.team.sections.usage }).click();
    await alert(owner.page, en.team.usage.suspended);
    await owner.page.getByText(pattern(en.usage.share(any, "4"))).waitFor();
    await owner.page.getByRole("row", { name: "metered.test" }).getByText(en.admin.usage.former).waitFor();
    assert.equal(await owner.page.getByRole("link", { name: en.usage.change }).count(), 0);
    await checkView(owner.page, "team-usage");

    await page.goto(`${node.url}/-/admin/quotas?site=paused.test`);
    await page.getByText(en.admin.quotas.byTeam).waitFor();
    assert.equal(await page.getByRole("button", { name: en.admin.quotas.resume }).count(), 0);
  });
});
