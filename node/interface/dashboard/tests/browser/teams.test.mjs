// Teams, roles, invitations and site transfers.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addMember, addUser, chooseFromMenu, password, sessionApi, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { freePort, startNode } from "./support/node.mjs";
import { startSmtp } from "./support/smtp.mjs";
import { alert, checkView, confirm, copyField, heading, hostileName, hostileText, press } from "./support/views.mjs";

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
    await press(owner.page, "Invite");
    if (email) await dialog.getByLabel("Email address").fill(email);
    else await dialog.getByLabel("Method").selectOption("Create a link to copy");
    await dialog.getByLabel("Role").selectOption(role);
    await press(dialog, email ? "Send invitation" : "Create link");
    const link = email ? await smtp.nextLink(email) : await copyField(dialog, "Invitation link");
    await confirm(owner.page, "Done");
    return link;
  }

  const tabs = (page) => page.getByRole("navigation", { name: "Site", exact: true }).getByRole("link").allInnerTexts();

  test("a team is created, renamed, given a site and deleted", async () => {
    const { page } = owner;
    await api("POST", "/api/v1/teams", { name: "Agency" });
    await page.goto(node.url);
    await chooseFromMenu(page, "Teams");
    await press(page, "Create team");
    await page.getByLabel("Team name").fill("Clients");
    await confirm(page, "Create team");
    await heading(page, "Clients");
    const teamUrl = page.url().replace("/members", "");

    await page.getByRole("link", { name: "Sites", exact: true }).click();
    await page.getByText("This team has no sites yet.").waitFor();
    await page.getByRole("link", { name: "Add site" }).click();
    await page.getByLabel("Website address").waitFor();
    assert.deepEqual(await page.getByLabel("Team").locator("option").allInnerTexts(), ["Clients", "Agency"]);
    await page.getByLabel("Website address").fill("client.test");
    await press(page, "Add site");
    await page.waitForURL("**/client.test/-/setup");
    await page.goto(teamUrl);
    await page.getByRole("link", { name: "client.test", exact: true }).waitFor();
    await checkView(page, "team-sites");

    await page.getByRole("link", { name: "Settings", exact: true }).click();
    await page.getByLabel("Team name").fill(hostileName);
    await press(page, "Save");
    await page.getByRole("heading", { name: hostileText }).waitFor();
    await checkView(page, "team-settings");
    await press(page, "Leave team");
    await press(page.getByRole("dialog"), "Leave team");
    await alert(page, "A team needs an owner");
    await confirm(page, "Cancel");
    await press(page, "Delete team");
    await press(page.getByRole("dialog"), "Delete team");
    await alert(page, "The team still has sites");
    await api("DELETE", "/api/v1/sites/client.test");
    await confirm(page, "Delete team");
    await page.getByRole("link", { name: "Agency" }).waitFor();
    await page.goto(teamUrl);
    await heading(page, "Team not found");
  });

  test("a mailed invitation creates an account, whose role can be changed and removed", async () => {
    const email = "editor@agency.test";
    await openTeam(hostileName, "mailed.test");
    const link = await invite("Editor", email);
    const { page, close } = await chromium.merchant();
    await page.goto(link);
    await page.getByText(`Join the team “${hostileText}`).waitFor();
    assert.equal(await page.getByLabel("Email address").inputValue(), email);
    await checkView(page, "link-invitation");
    await page.getByLabel("Password").fill(password);
    await page.getByLabel("Your name").fill(hostileName);
    await press(page, "Create account and accept");
    await page.getByRole("link", { name: "mailed.test" }).click();
    await heading(page, "mailed.test");
    assert.deepEqual(await tabs(page), ["Overview", "Sales", "Audience", "Content", "Explore", "Visits", "Setup", "Settings"]);

    await invite("Viewer", "pending@agency.test");
    await owner.page.getByRole("listitem").filter({ hasText: email }).getByText(hostileText).waitFor();
    await checkView(owner.page, "team-members");
    const changed = owner.page.waitForResponse((response) => response.request().method() === "PATCH");
    await owner.page.getByLabel(`Role of ${email}`).selectOption("Viewer");
    await changed;
    await page.goto(`${node.url}/mailed.test/-/settings`);
    await heading(page, "This page is for editors and owners");
    assert.deepEqual(await tabs(page), ["Overview", "Sales", "Audience", "Content", "Explore"]);

    await press(owner.page, `Remove ${email}`);
    await confirm(owner.page, "Remove");
    await page.goto(`${node.url}/mailed.test`);
    await heading(page, "Site “mailed.test” not found");
    await page.goto(link);
    await heading(page, "This link is no longer valid");
    await close();
  });

  test("an existing user signs in to accept a copied link, and later leaves the team", async () => {
    const email = "viewer@agency.test";
    await addUser(node, email);
    await openTeam("Copied", "copied.test");
    await press(owner.page, "Invite");
    await owner.page.getByLabel("Method").waitFor();
    await checkView(owner.page, "team-invite");
    await confirm(owner.page, "Close");
    const revoked = await invite("Owner");
    await press(owner.page, "Revoke the invitation link");
    await confirm(owner.page, "Revoke");
    const link = await invite("Viewer");

    const { page, close } = await chromium.merchant();
    await page.goto(revoked);
    await heading(page, "This link is no longer valid");
    await page.goto(link);
    await heading(page, "You are invited");
    await press(page, "Sign in");
    await submitSignIn(page, email);
    await page.getByText(`Signed in as ${email}`).waitFor();
    await checkView(page, "link-accept");
    await press(page, "Accept invitation");
    await page.getByRole("link", { name: "copied.test" }).waitFor();

    await chooseFromMenu(page, "Teams");
    await page.getByRole("link", { name: "Copied", exact: true }).click();
    await page.getByRole("link", { name: "Members" }).click();
    await page.getByText("Agency Owner").waitFor();
    assert.equal(await page.getByRole("main").locator("button, select").count(), 0, "a viewer cannot manage members");
    await page.getByRole("link", { name: "Settings" }).click();
    await press(page, "Leave team");
    await confirm(page, "Leave team");
    await page.getByText("No teams yet").waitFor();
    await close();
  });

  test("an owner confirms giving up the role", async () => {
    const { page } = owner;
    const id = await openTeam("Handover", "handover.test");
    await addUser(node, "successor@agency.test");
    await addMember(node, `/api/v1/teams/${id}`, "successor@agency.test", "owner");
    await page.getByLabel("Role of owner@agency.test").selectOption("Editor");
    await confirm(page, "Cancel");
    assert.equal(await page.getByLabel("Role of owner@agency.test").inputValue(), "owner");
    await page.getByLabel("Role of owner@agency.test").selectOption("Editor");
    await confirm(page, "Change my role");
    await page.getByRole("button", { name: "Invite" }).waitFor({ state: "detached" });
    assert.equal((await api("GET", `/api/v1/teams/${id}`)).role, "editor");
  });

  test("only its recipient accepts an invitation to one site, and can leave the site", async () => {
    const email = "guest@client.test";
    await Promise.all([addUser(node, email), addUser(node, "other@client.test"), api("POST", "/api/v1/sites", { domain: "single.test" })]);
    await api("POST", "/api/v1/sites/single.test/invitations", { email, role: "viewer" });
    const { page, close } = await chromium.merchant();
    await signIn(page, node, "other@client.test");
    await page.goto(await smtp.nextLink(email));
    await page.getByText(`This invitation is for ${email}`).waitFor();
    assert.ok(await page.getByRole("button", { name: "Accept invitation" }).isDisabled());
    await press(page, "Switch account");
    await page.getByLabel("Email address").waitFor();
    assert.equal(await page.getByLabel("Email address").inputValue(), email);
    await submitSignIn(page, email);
    await press(page, "Accept invitation");
    await heading(page, "single.test");

    await chooseFromMenu(page, "Teams");
    await page.getByRole("link", { name: "single.test" }).waitFor();
    await checkView(page, "teams");
    await press(page, "Leave single.test");
    await confirm(page, "Leave");
    await page.getByText("No sites are shared with you.").waitFor();
    await close();
  });

  test("a transfer moves a site to a new user, and from there to a signed-in user", async () => {
    await api("POST", "/api/v1/sites", { domain: "sold.test" });
    const offer = async (api) => (await api("POST", "/api/v1/sites/sold.test/invitations", { role: "owner", transfer: true })).url;
    const { page, close } = await chromium.merchant();
    await page.goto(await offer(api));
    await page.getByText("Take over sold.test").waitFor();
    await page.getByLabel("Email address").fill("buyer@sold.test");
    await page.getByLabel("Password").fill(password);
    await press(page, "Create account and accept");
    await heading(page, "sold.test");
    await assert.rejects(api("GET", "/api/v1/sites/sold.test"), /404/);

    await owner.page.goto(await offer(sessionApi(page, node)));
    await press(owner.page, "Accept invitation");
    await heading(owner.page, "sold.test");
    assert.equal((await api("GET", "/api/v1/sites/sold.test")).team.role, "owner");
    await close();
  });
});
