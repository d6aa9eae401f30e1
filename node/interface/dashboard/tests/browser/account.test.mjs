// Signing in with a password, and the pages of the user's own account.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { encode } from "uqr";
import { addUser, authenticator, chooseFromMenu, password, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { startNode } from "./support/node.mjs";
import { startSite } from "./support/site.mjs";
import { de, en } from "./support/text.mjs";
import { alert, checkView, confirm, copyField, heading, hostileName, press } from "./support/views.mjs";

describe("an account", () => {
  let node;

  before(async () => {
    node = await startNode();
  });

  after(() => node?.kill());

  /** Creates an account and opens a page as its user. */
  async function open(email, path, options) {
    await addUser(node, email);
    const browser = await chromium.merchant(options);
    const api = await signIn(browser.page, node, email);
    await browser.page.goto(node.url + path);
    return { ...browser, api };
  }

  test("passwords are masked and can be pasted, and every page offers to sign out", async () => {
    const email = "paste@shop.test";
    const { page, api, close } = await open(email, "/");
    await api("POST", "/api/v1/sites", { domain: "paste.test" });
    for (const path of ["/", "/paste.test", "/paste.test/-/settings/general", "/-/account"]) {
      await page.goto(node.url + path);
      await chooseFromMenu(page, en.app.signOut);
      await heading(page, en.signIn.title);
      const [address, secret] = [en.signIn.email, en.signIn.password].map((name) => page.getByLabel(name, { exact: true }));
      assert.deepEqual([await secret.getAttribute("type"), await secret.getAttribute("autocomplete")], ["password", "current-password"]);
      await address.fill(password);
      await address.press("Control+a");
      await address.press("Control+x");
      await secret.press("Control+v");
      await address.fill(email);
      await secret.press("Enter");
      await page.getByRole("button", { name: en.app.nav.menu }).waitFor();
    }
    await close();
  });

  test("signing in returns to the requested page, but never to another host", async (t) => {
    const other = await startSite("other.test", () => "Another site");
    t.after(other.stop);
    const email = "return@shop.test";
    const { page, api, requested, close } = await open(email, "/");
    await api("POST", "/api/v1/sites", { domain: "return.test" });
    await chooseFromMenu(page, en.app.signOut);
    await heading(page, en.signIn.title);
    assert.equal(await page.getByRole("link", { name: en.signIn.signUp }).count(), 0, "sign-up needs an invitation");

    for (const [start, end] of [
      ["/return.test?period=day", "/return.test?period=day"],
      ["/-/sign-in?next=%2F-%2Faccount%2Fsessions", "/-/account/sessions"],
      [`/-/sign-in?next=/.//${new URL(other.url).host}`, "/"],
      [`/-/sign-in?next=${other.url}`, "/"],
    ]) {
      await page.context().clearCookies();
      await page.goto(node.url + start);
      await submitSignIn(page, email);
      await page.getByRole("button", { name: en.app.nav.menu }).waitFor();
      assert.equal(page.url(), node.url + end);
    }
    assert.ok(requested.every((url) => url.startsWith(node.url)));

    for (const [path, title] of [
      ["/-/nothing", en.app.noSuchPage],
      ["/other.test", "Site “other.test” not found"],
      ["/-/admin/users", en.app.forOperators],
    ]) {
      await page.goto(node.url + path);
      await heading(page, title);
    }
    await checkView(page, "no-access");
    await close();
  });

  test("without email or open sign-up, the pages say what to do, and an access key still signs in", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(`${node.url}/-/sign-up`);
    await page.getByText(en.link.signUp.unavailable).waitFor();
    await page.goto(`${node.url}/-/forgot-password`);
    await page.getByText(en.link.reset.unavailable).waitFor();
    await page.getByRole("link", { name: en.signIn.back }).click();
    await press(page, en.signIn.useKey);
    await page.getByLabel(en.signIn.key).fill("mistyped");
    await page.keyboard.press("Enter");
    await alert(page, en.signIn.wrongKey);
    await page.getByLabel(en.signIn.key).fill(node.token);
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: en.app.nav.menu }).waitFor();
    await page.goto(`${node.url}/-/account`);
    await heading(page, en.app.forAccounts);
    await close();
  });

  test("a page that finishes loading does not close the account menu", async () => {
    const { page, close } = await open("slow@shop.test", "/-/account");
    const overview = new Promise((resolve) => page.route("**/api/v1/overview*", resolve));
    await page.goto(node.url);
    await press(page, en.app.nav.menu);
    await (await overview).continue();
    await page.getByRole("main").getByRole("textbox").first().waitFor();
    assert.ok(await page.getByRole("navigation", { name: en.app.nav.menu }).isVisible());
    await close();
  });

  test("the name and the language are saved", async () => {
    const { page, api, close } = await open("profile@shop.test", "/");
    await chooseFromMenu(page, en.app.nav.account);
    await page.getByLabel(en.account.name).fill(hostileName);
    await press(page, en.app.save);
    await page.getByText(en.app.saved).waitFor();
    await press(page, en.app.nav.menu);
    await checkView(page, "account-profile");
    await page.keyboard.press("Escape");

    await page.getByRole("main").getByLabel(en.app.language).selectOption("Deutsch");
    await press(page, en.app.save);
    await heading(page, de.account.sections.profile);
    const { user } = await api("GET", "/api/v1/session");
    assert.deepEqual([user.name, user.language], [hostileName, "de"]);
    await close();
  });

  test("a new password keeps this device signed in and signs out the others", async () => {
    const email = "password@shop.test";
    const { page, close } = await open(email, "/-/account/security");
    const other = await chromium.merchant();
    await signIn(other.page, node, email);
    await page.getByLabel(en.account.currentPassword).fill("not the password");
    await page.getByLabel(en.signIn.newPassword).fill("amber river compass 31");
    await press(page, en.account.changePassword);
    await alert(page, en.errors.wrongPassword);
    await page.getByLabel(en.account.currentPassword).fill(password);
    await press(page, en.account.changePassword);
    await page.getByText(en.account.passwordChanged).waitFor();
    assert.equal(await page.getByLabel(en.account.currentPassword).inputValue(), "");
    await checkView(page, "account-security");
    await page.reload();
    await heading(page, en.account.password);

    await other.page.goto(node.url);
    await submitSignIn(other.page, email, "amber river compass 31");
    await heading(other.page, en.home.welcome);
    await Promise.all([close(), other.close()]);
  });

  test("a second factor is set up, required, replaced by a recovery code and removed", async () => {
    const email = "totp@shop.test";
    const { page, close } = await open(email, "/-/account/security");
    const dialog = page.getByRole("dialog");
    const started = page.waitForResponse("**/account/totp");
    await press(page, en.account.start);
    await dialog.getByLabel(en.account.currentPassword).fill(password);
    await press(dialog, en.account.next);
    const { url } = await (await started).json();
    const secret = await copyField(page, en.account.secret);
    assert.equal(new URL(url).searchParams.get("secret"), secret);
    const modules = await page.getByRole("img", { name: en.account.qrCode }).evaluate((svg) => {
      const size = svg.viewBox.baseVal.width;
      const isDark = (x, y) => svg.firstChild.isPointInFill(new DOMPoint(x + 0.5, y + 0.5));
      return Array.from({ length: size }, (_, y) => Array.from({ length: size }, (_, x) => isDark(x, y)));
    });
    assert.deepEqual(modules, encode(url, { ecc: "M", border: 4 }).data);
    await checkView(page, "account-totp");

    const nextCode = authenticator(secret);
    const firstCode = nextCode();
    await dialog.getByLabel(en.signIn.code).fill(`${firstCode.slice(0, 3)} ${firstCode.slice(3)}`);
    await press(dialog, en.account.enable);
    const codes = (await copyField(page, en.account.codes)).split("\n");
    await checkView(page, "account-recovery-codes");
    const download = page.waitForEvent("download");
    await dialog.getByRole("link", { name: en.account.download }).click();
    assert.equal(await readFile(await (await download).path(), "utf8"), codes.join("\n") + "\n");
    await confirm(page, en.account.done);

    const enter = async (code) => {
      await page.getByLabel(en.signIn.code).fill(code);
      await press(page, en.signIn.verify);
    };
    await chooseFromMenu(page, en.app.signOut);
    await submitSignIn(page, email);
    await enter(firstCode);
    await alert(page, en.errors.codes.wrong_totp);
    await checkView(page, "sign-in-code");
    await enter(nextCode());
    await chooseFromMenu(page, en.app.signOut);
    await page.goto(`${node.url}/-/account/security`);
    await submitSignIn(page, email);
    await enter(codes[0]);
    await page.getByText(en.account.codesLeft(codes.length - 1)).waitFor();

    const reauthenticate = async (code) => {
      await dialog.getByLabel(en.account.currentPassword).fill(password);
      await dialog.getByLabel(en.signIn.code).fill(code);
    };
    await press(page, en.account.renew);
    await reauthenticate(codes[1]);
    await press(dialog, en.account.next);
    const [newCode] = (await copyField(page, en.account.codes)).split("\n");
    await confirm(page, en.account.done);
    await press(page, en.account.disable);
    await reauthenticate(codes[2]);
    await press(dialog, en.account.disable);
    await alert(page, en.errors.codes.wrong_totp);
    await reauthenticate(newCode);
    await confirm(page, en.account.disable);
    await page.getByRole("button", { name: en.account.start }).waitFor();
    await close();
  });

  test("sessions have readable names and can be revoked", async () => {
    const email = "sessions@shop.test";
    const { page, close } = await open(email, "/");
    const userAgents = ["Mozilla/5.0 (Windows NT 10.0; rv:133.0) Gecko/20100101 Firefox/133.0", "<img src=x onerror=alert(1)>"];
    const others = await Promise.all(userAgents.map((userAgent) => chromium.merchant({ userAgent })));
    const [firefox, unknown] = await Promise.all(others.map((other) => signIn(other.page, node, email)));
    await page.goto(`${node.url}/-/account/sessions`);
    await page.getByRole("listitem").filter({ hasText: en.account.current }).getByText(en.account.device("Chrome", "Linux")).waitFor();
    await page.getByText(en.account.unknownDevice).waitFor();
    await checkView(page, "account-sessions");

    await press(page, en.account.revokeLabel(en.account.device("Firefox", "Windows")));
    await confirm(page, en.app.signOut);
    await assert.rejects(firefox("GET", "/api/v1/session"), /401/);
    await unknown("GET", "/api/v1/session");
    await press(page, en.account.revokeOthers);
    await confirm(page, en.app.signOut);
    await page.getByText(en.account.unknownDevice).waitFor({ state: "detached" });
    await assert.rejects(unknown("GET", "/api/v1/session"), /401/);
    await Promise.all([close(), ...others.map((other) => other.close())]);
  });

  test("an account is deleted once it is no longer the last owner of a site", async () => {
    const email = "leaving@shop.test";
    const { page, api, close } = await open(email, "/-/account");
    await api("POST", "/api/v1/sites", { domain: "leaving.test" });
    const dialog = page.getByRole("dialog");
    await press(page, en.account.delete);
    await dialog.getByLabel(en.account.currentPassword).fill(password);
    await press(dialog, en.account.delete);
    await alert(page, en.account.lastOwner);
    await checkView(page, "account-delete");
    await api("DELETE", "/api/v1/sites/leaving.test");
    await press(dialog, en.account.delete);
    await heading(page, en.signIn.title);
    assert.deepEqual((await node.api("GET", `/api/v1/users?search=${email}`)).users, []);
    await close();
  });

  test("a page of another origin cannot use the session cookie", async (t) => {
    const { page, api, close } = await open("cookie@shop.test", "/");
    await heading(page, en.home.welcome);
    assert.equal(await page.evaluate(() => document.cookie), "", "scripts cannot read the cookie");
    const form = `<form method="post" enctype="text/plain" action="${node.url}/api/v1/teams"><input name='{"name":"' value='"}'><button>Send</button></form>`;
    // The browser withholds the cookie from another site, but sends it from another port of the same host.
    for (const [host, status] of [
      ["other.test", 401],
      ["127.0.0.1", 403],
    ]) {
      const site = await startSite(host, () => form);
      t.after(site.stop);
      await page.goto(site.url);
      const outcomes = await page.evaluate(async (url) => {
        const send = (path, request) =>
          fetch(url + path, { credentials: "include", ...request }).then(
            ({ type }) => type,
            () => "blocked",
          );
        const body = JSON.stringify({ name: "Added by another page" });
        return [
          await send("/api/v1/session"),
          await send("/api/v1/teams", { method: "POST", body, headers: { "Content-Type": "application/json" } }),
          await send("/api/v1/teams", { method: "POST", body, mode: "no-cors" }),
        ];
      }, node.url);
      assert.deepEqual(outcomes.slice(0, 2), ["blocked", "blocked"], host);
      const response = page.waitForResponse((response) => response.request().isNavigationRequest());
      await press(page, "Send");
      assert.equal((await response).status(), status, host);
      await page.waitForURL(`${node.url}/api/v1/teams`);
    }
    assert.deepEqual((await api("GET", "/api/v1/teams")).teams, []);
    await close();
  });
});
