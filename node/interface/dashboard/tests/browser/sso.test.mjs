// Single sign-on against a local OpenID Connect provider.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addUser, authenticator, password, sessionApi, signIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { freePort, startNode } from "./support/node.mjs";
import { startProvider } from "./support/oidc.mjs";
import { startSite } from "./support/site.mjs";
import { en } from "./support/text.mjs";
import { alert, checkView, confirm, heading, press } from "./support/views.mjs";

describe("single sign-on", () => {
  let provider, node, creatingPort;

  before(async () => {
    const port = await freePort();
    creatingPort = await freePort();
    provider = await startProvider([port, creatingPort].map((port) => `http://127.0.0.1:${port}`));
    node = await startNode({ port, settings: provider.settings });
    await Promise.all(["known@shop.test", "unverified@shop.test"].map((email) => addUser(node, email)));
  });

  after(() => Promise.all([node?.kill(), provider?.stop()]));

  const start = (page) => page.getByRole("link", { name: en.signIn.sso("Example ID") }).click();
  const assertSignedOut = (page) => assert.rejects(sessionApi(page, node)("GET", "/api/v1/session"), /401/);

  async function logIn(page, email) {
    await page.getByLabel("User").fill(email);
    await press(page, "Continue");
  }

  test("a known user returns to the requested page", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(`${node.url}/-/account/sessions`);
    await start(page);
    await logIn(page, "known@shop.test");
    await page.getByText(en.account.current).waitFor();
    assert.equal(page.url(), `${node.url}/-/account/sessions`);
    await close();
  });

  for (const email of ["unverified@shop.test", "unknown@shop.test"]) {
    test(`${email} is not signed in`, async () => {
      const { page, close } = await chromium.merchant();
      await page.goto(node.url);
      await start(page);
      await logIn(page, email);
      await alert(page, en.signIn.problems.no_account);
      await checkView(page, "sign-in-sso");
      await assertSignedOut(page);
      await close();
    });
  }

  test("a response with another state, or for another browser, is rejected", async () => {
    const [first, second] = [await chromium.merchant(), await chromium.merchant()];
    const authorization = async ({ page }) =>
      new URL((await page.request.get(`${node.url}/api/v1/sso`, { maxRedirects: 0 })).headers().location);

    const changed = await authorization(first);
    changed.searchParams.set("state", "another-state");
    await first.page.goto(changed.href);
    await logIn(first.page, "known@shop.test");
    await alert(first.page, en.signIn.problems.failed);
    await assertSignedOut(first.page);

    await second.page.goto((await authorization(first)).href);
    await logIn(second.page, "known@shop.test");
    await alert(second.page, en.signIn.problems.failed);
    await assertSignedOut(second.page);
    await Promise.all([first.close(), second.close()]);
  });

  test("`next` cannot name another host", async (t) => {
    const other = await startSite("other.test", () => "Another site");
    t.after(other.stop);
    const { host } = new URL(other.url);
    const { page, requested, close } = await chromium.merchant();
    for (const next of [other.url, `//${host}`, `/\\${host}`, `/\t/${host}`]) {
      await page.context().clearCookies();
      await page.goto(`${node.url}/api/v1/sso?next=${encodeURIComponent(next)}`);
      await logIn(page, "known@shop.test");
      await heading(page, en.home.welcome);
      assert.equal(page.url(), `${node.url}/`, next);
    }
    assert.ok(requested.every((url) => new URL(url).hostname === "127.0.0.1"));
    await close();
  });

  test("an account with a second factor still needs its code", async () => {
    const email = "totp@shop.test";
    await addUser(node, email);
    const { page, close } = await chromium.merchant();
    const api = await signIn(page, node, email);
    const nextCode = authenticator((await api("POST", "/api/v1/account/totp", { password })).secret);
    const usedCode = nextCode();
    await api("POST", "/api/v1/account/totp/enable", { totp: usedCode });
    await page.context().clearCookies();

    await page.goto(`${node.url}/-/teams`);
    await start(page);
    await logIn(page, email);
    await page.getByLabel(en.signIn.code).fill(usedCode);
    await press(page, en.signIn.verify);
    await alert(page, en.errors.codes.wrong_totp);
    await assertSignedOut(page);
    const link = page.url();
    await page.getByLabel(en.signIn.code).fill(nextCode());
    await press(page, en.signIn.verify);
    await heading(page, en.team.yours);
    await page.goto(link);
    await heading(page, en.link.invalidTitle);
    await close();
  });

  test("an invitation survives the visit to the provider, without appearing in a request URL", async () => {
    const team = await node.post("/api/v1/teams", { name: "Shop" });
    const { url } = await node.post(`/api/v1/teams/${team.id}/invitations`, { role: "owner" });
    const { page, requested, close } = await chromium.merchant();
    await page.goto(url);
    await heading(page, en.link.titles.invitation);
    await checkView(page, "link-invitation-sso");
    await press(page, en.signIn.sso("Example ID"));
    await logIn(page, "known@shop.test");
    await page.waitForURL(`${node.url}/`);
    assert.equal((await sessionApi(page, node)("GET", `/api/v1/teams/${team.id}`)).role, "owner");
    assert.ok(requested.every((request) => !request.split("#")[0].includes(new URL(url).hash.slice(1))));
    await close();
  });

  test("a node that creates accounts admits a new user, who can then set a password", async (t) => {
    const creating = await startNode({ port: creatingPort, settings: { ...provider.settings, RINGTAIL_OIDC_CREATES_ACCOUNTS: "true" } });
    t.after(creating.kill);
    await addUser(creating, "operator@stats.test", { operator: true });
    const { page, close } = await chromium.merchant();
    await page.goto(`${creating.url}/-/account/security`);
    await start(page);
    await logIn(page, "new@shop.test");
    await page.getByLabel(en.signIn.newPassword).fill(password);
    await press(page, en.account.setPassword);
    await page.getByLabel(en.account.currentPassword).waitFor();
    await signIn(page, creating, "new@shop.test");
    await close();
  });

  test("a user links an identity with another address, and an operator unlinks it", async (t) => {
    const email = "linking@shop.test";
    await addUser(node, email, { operator: true });
    const { page, close } = await chromium.merchant();
    t.after(close);
    await signIn(page, node, email);
    await page.goto(`${node.url}/-/account/security`);
    await press(page, en.account.sso.link);
    await page.getByRole("dialog").getByLabel(en.account.currentPassword).fill(password);
    await press(page, en.account.next);
    await logIn(page, "unverified-alias@shop.test");
    await page.getByText(en.account.sso.linked).waitFor();
    await checkView(page, "account-sso");

    await page.goto(`${node.url}/-/admin/users`);
    await press(page, en.admin.users.manageLabel(email));
    await press(page, en.admin.users.actions.unlinkSso.label);
    await confirm(page, en.admin.users.actions.unlinkSso.label);
    assert.equal((await node.api("GET", "/api/v1/users")).users.find((user) => user.email === email).has_sso, false);
  });

  test("a node that requires single sign-on shows no password field, and admits an invited person", async (t) => {
    const strict = await startNode({ port: creatingPort, settings: { ...provider.settings, RINGTAIL_OIDC_REQUIRED: "true" } });
    t.after(strict.kill);
    await strict.post("/api/v1/users", { email: "operator@stats.test", operator: true });
    const team = await strict.post("/api/v1/teams", { name: "Firm" });
    const { url } = await strict.post(`/api/v1/teams/${team.id}/invitations`, { role: "owner" });
    const { page, close } = await chromium.merchant();
    t.after(close);
    const assertNoField = async (address, text) => {
      await page.goto(address);
      await page.getByText(text).waitFor();
      assert.equal(await page.locator("input").count(), 0, address);
    };
    await assertNoField(`${strict.url}/-/forgot-password`, en.errors.codes.sso_required);
    await assertNoField(strict.url, en.signIn.sso("Example ID"));
    await checkView(page, "sign-in-sso-required");
    await assertNoField(url, en.signIn.sso("Example ID"));
    await press(page, en.signIn.sso("Example ID"));
    await logIn(page, "invited@shop.test");
    await heading(page, en.home.welcome);
    await assertNoField(`${strict.url}/-/account/security`, en.account.sso.linkedHint("Example ID"));
  });
});
