// Signing in with an access key, a sign-in link or a shared link.
import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { chooseFromMenu } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { node } from "./support/default_node.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, en, pattern } from "./support/text.mjs";
import { allAppearances, checkView } from "./support/views.mjs";

describe("signing in", () => {
  const [domain, emptyDomain] = ["shop.test", "empty.test"];

  before(async () => {
    for (const name of [domain, emptyDomain]) await node.post("/api/v1/sites", { domain: name });
    // Guests see only groups of at least five visitors.
    const events = [..."abcde"].map((id) => ({
      name: "pageview",
      url: `https://${domain}/`,
      user_agent: userAgent,
      visitor: `visitor-${id}`,
    }));
    await node.post("/api/v1/events", { site: domain, events });
  });

  const heading = (page, name = domain) => page.getByRole("heading", { name }).first().waitFor();

  test("a sign-in link opens its site, and the session lasts until the user signs out", async () => {
    const { url } = await node.cli("dashboard", "--site", domain);
    const { page, problems, close } = await chromium.merchant();
    await page.goto(url);
    await heading(page);
    assert.equal(page.url(), `${node.url}/${domain}`);
    await page.reload();
    await heading(page);
    await page.getByRole("button", { name: en.app.nav.menu }).click();
    await page.getByText(en.app.signedIn("admin.token")).waitFor();

    const tab = await page.context().newPage();
    await tab.goto(node.url);
    await heading(tab, en.app.nav.home);

    // A browser discards cookies without an expiry date when it exits.
    const { cookies } = await page.context().storageState();
    const kept = cookies.filter((cookie) => cookie.expires > Date.now() / 1000);
    const restarted = await chromium.merchant({ storageState: { cookies: kept, origins: [] } });
    await restarted.page.goto(`${node.url}/${domain}`);
    await heading(restarted.page);
    assert.deepEqual([...problems, ...restarted.problems], []);

    // Opening a used link does not end the session.
    await page.goto("about:blank");
    await page.goto(url);
    await heading(page);

    await chooseFromMenu(page, en.app.signOut);
    await page.getByLabel(en.signIn.key).waitFor();
    await tab.reload();
    await tab.getByLabel(en.signIn.key).waitFor();
    await Promise.all([close(), restarted.close()]);
  });

  test("a used link shows an error and the sign-in form", async () => {
    const { url } = await node.cli("dashboard");
    const first = await chromium.merchant();
    await first.page.goto(url);
    await heading(first.page, en.app.nav.home);
    await first.close();

    const { page, close } = await chromium.merchant();
    await page.goto(url);
    await page.getByRole("alert").getByText(en.signIn.problems.link).waitFor();
    assert.equal(new URL(page.url()).hash, "");
    await page.getByLabel(en.signIn.key).fill(node.token);
    await page.keyboard.press("Enter");
    await heading(page, en.app.nav.home);
    await close();
  });

  test("a shared link gives read-only access to one site until it is revoked", async () => {
    const { id, url } = await node.post(`/api/v1/sites/${domain}/links`, { name: "Investors" });
    const guest = await chromium.merchant();
    const { page } = guest;
    await page.goto(url);
    await page.getByTestId("panel-pages").locator("tbody tr").first().click();
    await page.getByTestId("filter").waitFor();
    await page.getByText(en.app.shared).waitFor();
    await guest.idle();
    for (const name of [
      en.common.actions.share,
      en.common.actions.notes,
      en.common.actions.goal,
      en.common.segment.save,
      pattern(en.common.panels.makeGoal(any)),
    ]) {
      assert.equal(await page.getByRole("button", { name }).count(), 0, String(name));
    }
    assert.equal(await page.getByTestId("site-picker").count(), 0);
    assert.equal(await page.getByRole("button", { name: en.app.nav.menu }).count(), 0);
    assert.equal(await page.getByRole("link", { name: en.app.nav.settings }).count(), 0);
    assert.deepEqual(guest.problems, [], "the page makes no forbidden request");
    await page.goto(`${node.url}/${emptyDomain}`);
    await heading(page, en.app.noSuchSite(emptyDomain));
    await page.goBack();
    await page.getByTestId("panel-pages").locator("tbody tr").first().waitFor();

    await node.delete(`/api/v1/sites/${domain}/links/${id}`);
    // The page refreshes by itself, so it may notice the revocation before the guest acts.
    const signedOut = page.getByRole("alert").getByText(en.signIn.problems.ended).waitFor();
    await Promise.any([page.getByTestId("comparison").selectOption("year_over_year"), signedOut]);
    await signedOut;
    await guest.close();
  });

  test("a shared link opens without replacing a key's session, and a guest sees no setup instructions", async () => {
    const { id, url } = await node.post(`/api/v1/sites/${emptyDomain}/links`, { name: "Supplier" });
    const { secret } = await node.cli("key", "add", "--scope", "read", "--site", domain);
    const { page, close } = await chromium.merchant();
    await page.goto(`${node.url}/#token=${secret}`);
    await heading(page);
    await page.goto(url);
    await page.getByTestId("empty").waitFor();
    await page.getByText(en.app.shared).waitFor();
    assert.equal(await page.getByTestId("setup").count(), 0);

    await page.getByRole("link", { name: en.app.nav.home }).click();
    await heading(page);
    await node.delete(`/api/v1/sites/${emptyDomain}/links/${id}`);
    await close();
  });

  test("the sign-in form rejects a wrong key, and a key is removed from the URL", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(node.url + "/");
    await page.getByLabel(en.signIn.key).waitFor();
    await checkView(page, "sign-in-form", { appearances: allAppearances });
    await page.getByLabel(en.signIn.key).fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").getByText(en.signIn.wrongKey).waitFor();

    await page.getByLabel(en.signIn.key).fill(node.token);
    await page.getByRole("button", { name: en.signIn.submit, exact: true }).click();
    await page.getByRole("button", { name: en.app.nav.menu }).waitFor();

    await page.goto(`${node.url}/${domain}#token=${node.token}`);
    await page.getByRole("heading", { name: domain }).first().waitFor();
    assert.equal(new URL(page.url()).hash, "");
    await page.reload();
    await page.getByRole("heading", { name: domain }).first().waitFor();
    await close();
  });

  // This test is the last one, because the warning stays on every page.
  test("only an administrator sees the warning about an untrusted proxy", async () => {
    const beacon = { d: domain, n: "pageview", u: `https://${domain}/` };
    const headers = { "X-Forwarded-For": "8.8.8.8" };
    assert.equal((await fetch(node.url + "/api/event", { method: "POST", headers, body: JSON.stringify(beacon) })).status, 202);
    const { secret } = await node.cli("key", "add", "--scope", "read", "--site", domain);
    for (const [token, expected] of [
      [node.token, [en.app.proxies("127.0.0.1")]],
      [secret, []],
    ]) {
      const { page, idle, close } = await chromium.merchant();
      await page.goto(`${node.url}/${domain}#token=${token}`);
      await page.getByRole("heading", { name: domain }).first().waitFor();
      await idle();
      const notices = await page.getByRole("status").allInnerTexts();
      assert.deepEqual(
        notices.filter((text) => pattern(en.app.proxies(any)).test(text)),
        expected,
      );
      await close();
    }
  });
});
