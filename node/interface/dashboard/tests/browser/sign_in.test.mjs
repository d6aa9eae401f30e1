// Signing in with an access key, a sign-in link or a shared link.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { chooseFromMenu } from "./support/accounts.mjs";
import { domain } from "./support/sample.mjs";
import { chromium, emptyDomain, node } from "./support/shared.mjs";

describe("signing in", () => {
  const heading = (page, name = domain) => page.getByRole("heading", { name }).first().waitFor();

  test("a sign-in link opens its site, and the session lasts until the user signs out", async () => {
    const { url } = await node.cli("dashboard", "--site", domain);
    const { page, problems, close } = await chromium.merchant();
    await page.goto(url);
    await heading(page);
    assert.equal(page.url(), `${node.url}/${domain}`);
    await page.reload();
    await heading(page);
    await page.getByRole("button", { name: "Account menu" }).click();
    await page.getByText("Signed in as admin.token").waitFor();

    const tab = await page.context().newPage();
    await tab.goto(node.url);
    await heading(tab, "All sites");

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

    await chooseFromMenu(page, "Sign out");
    await page.getByLabel("Access key").waitFor();
    await tab.reload();
    await tab.getByLabel("Access key").waitFor();
    await Promise.all([close(), restarted.close()]);
  });

  test("a used link shows an error and the sign-in form", async () => {
    const { url } = await node.cli("dashboard");
    const first = await chromium.merchant();
    await first.page.goto(url);
    await heading(first.page, "All sites");
    await first.close();

    const { page, close } = await chromium.merchant();
    await page.goto(url);
    await page.getByRole("alert").getByText("already used").waitFor();
    assert.equal(new URL(page.url()).hash, "");
    await page.getByLabel("Access key").fill(node.token);
    await page.keyboard.press("Enter");
    await heading(page, "All sites");
    await close();
  });

  test("a shared link gives read-only access to one site until it is revoked", async () => {
    const { id, url } = await node.post(`/api/v1/sites/${domain}/links`, { name: "Investors" });
    const guest = await chromium.merchant();
    const { page } = guest;
    await page.goto(url);
    await page.getByTestId("panel-pages").locator("tbody tr").first().click();
    await page.getByTestId("filter").waitFor();
    await page.getByText("view only").waitFor();
    await guest.idle();
    for (const name of ["Share", "Notes", "New goal", "Save as segment", /^Make “/]) {
      assert.equal(await page.getByRole("button", { name }).count(), 0, String(name));
    }
    assert.equal(await page.getByTestId("site-picker").count(), 0);
    assert.equal(await page.getByRole("button", { name: "Account menu" }).count(), 0);
    assert.equal(await page.getByRole("link", { name: "Settings" }).count(), 0);
    assert.deepEqual(guest.problems, [], "the page makes no forbidden request");
    await page.goto(`${node.url}/${emptyDomain}`);
    await heading(page, `Site “${emptyDomain}” not found`);
    await page.goBack();
    await page.getByTestId("panel-pages").locator("tbody tr").first().waitFor();

    await node.delete(`/api/v1/sites/${domain}/links/${id}`);
    // The page refreshes by itself, so it may notice the revocation before the guest acts.
    const signedOut = page.getByRole("alert").getByText("session has ended").waitFor();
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
    await page.getByText("Shared link, view only").waitFor();
    assert.equal(await page.getByTestId("setup").count(), 0);

    await page.getByRole("link", { name: "All sites" }).click();
    await heading(page);
    await node.delete(`/api/v1/sites/${emptyDomain}/links/${id}`);
    await close();
  });
});
