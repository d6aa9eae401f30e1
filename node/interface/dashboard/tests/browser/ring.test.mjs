// A ring of three: sessions on all of its nodes, and the cluster page while it loses nodes.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { addMember, addUser, chooseFromMenu, submitSignIn } from "./support/accounts.mjs";
import { violations } from "./support/axe.mjs";
import { chromium } from "./support/browser.mjs";
import { startNode } from "./support/node.mjs";
import { any, en, pattern } from "./support/text.mjs";
import { checkView } from "./support/views.mjs";

describe("a ring of three", () => {
  const domain = "ring.test";

  let first, second, third;

  before(async () => {
    first = await startNode();
    await first.cli("site", "add", domain, "--timezone", "UTC");
    second = await startNode({ joins: first });
    third = await startNode({ joins: first });
  });

  after(async () => {
    await Promise.all([first, second, third].map((node) => node?.kill()));
  });

  test("without an admin key for all sites, the ring page and its link are hidden", async () => {
    for (const scope of ["read", "admin"]) {
      const { secret } = await first.cli("key", "add", "--scope", scope, "--site", domain);
      const { page, problems, requested, close } = await chromium.merchant();
      await page.goto(`${first.url}/${domain}#token=${secret}`);
      await page.getByRole("button", { name: en.app.nav.menu }).click();
      await page.getByText(pattern(en.app.signedIn(any))).waitFor();
      assert.equal(await page.getByRole("link", { name: en.app.nav.admin }).count(), 0, scope);

      await page.goto(`${first.url}/?ring`);
      await page.getByRole("heading", { name: en.app.forOperators }).waitFor();
      const forbidden = requested.filter((url) => /\/api\/v1\/(status|ring|erasures)/.test(url));
      assert.deepEqual([forbidden, problems], [[], []], "the page makes no forbidden request");
      const statuses = await page.evaluate(() =>
        Promise.all(["status", "ring"].map(async (path) => (await fetch("/api/v1/" + path)).status)),
      );
      assert.deepEqual(statuses, [403, 403], scope);
      await page.getByRole("link", { name: en.app.showSites }).click();
      await page.getByRole("heading", { name: domain }).first().waitFor();
      await close();
    }
  });

  test("a session works on every node, and its revocation reaches all of them within five seconds", async (t) => {
    const email = "owner@ring.test";
    await addUser(first, email);
    await addMember(first, `/api/v1/sites/${domain}`, email, "owner");
    const nodes = [first, second, third];
    const [laptop, phone] = [await chromium.merchant(), await chromium.merchant()];
    for (const [{ page }, node] of [
      [laptop, second],
      [phone, third],
    ]) {
      await page.goto(node.url);
      await submitSignIn(page, email);
      await page.getByRole("link", { name: domain }).waitFor();
    }
    // Cookies do not depend on the port, so the browser sends the same one to every node, as it would behind a load balancer.
    for (const node of nodes) {
      await phone.page.goto(node.url);
      await phone.page.getByRole("link", { name: domain }).waitFor();
    }
    const cookie = (await phone.page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
    const statuses = () => Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/api/v1/sites`, { headers: { cookie } })).status));
    assert.deepEqual(await statuses(), [200, 200, 200]);

    await laptop.page.goto(`${first.url}/-/account/sessions`);
    await laptop.page.getByRole("button", { name: en.account.revokeOthers }).click();
    const response = laptop.page.waitForResponse((response) => response.request().method() === "DELETE");
    await laptop.page.getByRole("dialog").getByRole("button", { name: en.app.signOut }).click();
    assert.equal((await response).status(), 204);
    const revoked = performance.now();
    for (let asked = revoked; (await statuses()).some((status) => status !== 401); asked = performance.now()) {
      assert.ok(asked - revoked < 5_000, "a node still accepts the session");
      await delay(50);
    }
    t.diagnostic(`all three nodes rejected the session after ${Math.round(performance.now() - revoked)} ms`);

    await phone.page.getByLabel(en.home.period).selectOption(en.home.days(1));
    await phone.page.getByRole("alert").getByText(en.signIn.problems.ended).waitFor();
    await Promise.all([laptop.close(), phone.close()]);
  });

  test("the page shows the ring's health and recommended actions, and refreshes itself", async () => {
    const { page, problems, close } = await chromium.merchant({ permissions: ["clipboard-read", "clipboard-write"] });
    const health = page.getByTestId("health").getByRole("status");
    const nodes = page.getByTestId("ring-nodes").locator("tbody tr");
    const groups = page.getByTestId("ring-groups");
    await page.goto(`${first.url}/${domain}#token=${first.token}`);
    await chooseFromMenu(page, en.app.nav.admin);
    await page.getByRole("link", { name: en.admin.sections.cluster }).click();
    const summary = async () => (await first.cli("status")).summary.text;
    await page.locator("[data-condition=well]").waitFor();
    await health.getByText(await summary()).waitFor();
    await nodes
      .getByRole("cell", { name: /^\d[\d.]* [MGT]B$/ })
      .nth(2)
      .waitFor();
    await nodes.filter({ hasText: en.ring.states.ready }).nth(2).waitFor();
    await groups.getByText(pattern(en.ring.groups.allHealthy(any))).waitFor();
    await page.getByRole("row", { name: `${en.ring.jobs.lastBackup} ${en.ring.jobs.noBackup}` }).waitFor();
    const { version } = await first.api("GET", "/api/v1/status");
    await nodes.filter({ hasText: version }).nth(2).waitFor();
    assert.equal(await page.getByRole("listitem").count(), 0, "no action is recommended");
    await checkView(page, "admin-cluster", { forOperators: true });
    assert.deepEqual(problems, []);

    await third.kill();
    await health.getByText(/\b1\D+3\b/).waitFor();
    await nodes
      .filter({ hasText: en.ring.states.silent })
      .filter({ hasText: pattern(en.ring.lastSeen(any)) })
      .waitFor();
    await groups.getByRole("cell", { name: "1, 2", exact: true }).first().waitFor();
    await page
      .getByRole("listitem")
      .filter({ hasText: en.ring.node(3) })
      .getByRole("button", { name: en.app.copy })
      .click();
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), "systemctl start ringtail");
    assert.deepEqual(problems, []);
    assert.deepEqual(await violations(page), []);

    await first.kill();
    await health.getByText(en.errors.noResponse).waitFor();
    assert.deepEqual(await violations(page), []);
    assert.equal(await page.getByRole("listitem").count(), 0, "outdated advice is hidden");
    await nodes.first().waitFor();
    await close();
  });
});
