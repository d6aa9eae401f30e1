// The ring status page, while a ring of three loses its nodes.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { violations } from "./support/axe.mjs";
import { startNode } from "./support/node.mjs";
import { chromium } from "./support/shared.mjs";

describe("the ring page", () => {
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
      await page.getByText("Signed in as").waitFor();
      assert.equal(await page.getByRole("link", { name: "Ring status" }).count(), 0, scope);

      await page.goto(`${first.url}/?ring`);
      await page.getByRole("heading", { name: "This page is for operators" }).waitFor();
      const forbidden = requested.filter((url) => /\/api\/v1\/(status|ring|erasures)/.test(url));
      assert.deepEqual([forbidden, problems], [[], []], "the page makes no forbidden request");
      const statuses = await page.evaluate(() =>
        Promise.all(["status", "ring"].map(async (path) => (await fetch("/api/v1/" + path)).status)),
      );
      assert.deepEqual(statuses, [403, 403], scope);
      await page.getByRole("link", { name: "Show my sites" }).click();
      await page.getByRole("heading", { name: domain }).waitFor();
      await close();
    }
  });

  test("the page shows the ring's health and recommended actions, and refreshes itself", async () => {
    const { page, problems, close } = await chromium.merchant({ permissions: ["clipboard-read", "clipboard-write"] });
    const health = page.getByRole("status").first();
    const nodes = page.getByTestId("ring-nodes").locator("tbody tr");
    const groups = page.getByTestId("ring-groups");
    await page.goto(`${first.url}/${domain}#token=${first.token}`);
    await page.getByRole("link", { name: "Ring status" }).click();
    const summary = async () => (await first.cli("status")).summary.text;
    await page.locator("[data-condition=well]").waitFor();
    await health.getByText(await summary()).waitFor();
    await nodes
      .getByRole("cell", { name: /^\d[\d.]* [MGT]B$/ })
      .nth(2)
      .waitFor();
    await nodes.filter({ hasText: "Ready" }).nth(2).waitFor();
    await groups.getByText(/^All \d+ groups are healthy$/).waitFor();
    assert.equal(await page.getByRole("listitem").count(), 0, "no action is recommended");
    assert.deepEqual(problems, []);

    await third.kill();
    await health.getByText(/1 of 3 nodes/).waitFor();
    await nodes
      .filter({ hasText: "Unreachable" })
      .filter({ hasText: /Last seen \d+ \w+ ago/ })
      .waitFor();
    await groups.getByRole("cell", { name: "1, 2", exact: true }).first().waitFor();
    await page.getByRole("listitem").filter({ hasText: "node 3" }).getByRole("button", { name: "Copy" }).click();
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), "systemctl start ringtail");
    assert.deepEqual(problems, []);
    assert.deepEqual(await violations(page), []);

    await first.kill();
    await health.getByText("The server is not responding").waitFor();
    assert.deepEqual(await violations(page), []);
    assert.equal(await page.getByRole("listitem").count(), 0, "outdated advice is hidden");
    await nodes.first().waitFor();
    await close();
  });
});
