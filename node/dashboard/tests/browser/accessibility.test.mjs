// Rules of WCAG AA that a program can check, on every view, by day and by night.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { looks, violations } from "./support/axe.mjs";
import { startChromium } from "./support/chromium.mjs";
import { startNode } from "./support/node.mjs";
import { domain, from, importSample, to } from "./support/sample.mjs";

let node, chromium;

before(async () => {
  node = await startNode();
  await importSample(node);
  await node.cli("site", "add", "empty.test", "--timezone", "UTC");
  await node.post(`/api/v1/sites/${domain}/links`, { name: "Investors", expires_days: 30 });
  await node.post(`/api/v1/sites/${domain}/annotations`, { at: from, text: "Winter sale", link: "https://shop.test/sale" });
  chromium = await startChromium();
});

after(async () => {
  await chromium?.stop();
  if (node) assert.equal(await node.stop(), 0);
});

const views = {
  "the dashboard": {
    path: `/${domain}?from=${from}&to=${to}`,
    open: (page) => page.getByTestId("panel-devices").locator("tbody tr").first().waitFor(),
  },
  "the filter's window": {
    path: `/${domain}?from=${from}&to=${to}`,
    open: async (page) => {
      await page.getByTestId("add-filter").click();
      await page.locator(".choice").first().waitFor();
    },
  },
  "the window of links": {
    path: `/${domain}?from=${from}&to=${to}`,
    open: async (page) => {
      await page.getByTestId("share").click();
      await page.getByRole("listitem").first().waitFor();
    },
  },
  "the window of notes": {
    path: `/${domain}?from=${from}&to=${to}`,
    open: async (page) => {
      await page.getByTestId("notes").click();
      await page.getByRole("listitem").first().waitFor();
    },
  },
  "the window of a goal": {
    path: `/${domain}?from=${from}&to=${to}`,
    open: (page) => page.getByRole("button", { name: "New goal" }).click(),
  },
  "the ring": { path: "/?ring", open: (page) => page.getByText("All is well").waitFor() },
  "a new site": { path: "/empty.test", open: (page) => page.getByTestId("setup").waitFor() },
  "an unknown site": { path: "/nowhere.test", open: (page) => page.getByRole("heading", { name: "nowhere.test" }).waitFor() },
};

for (const [name, { path, open }] of Object.entries(views)) {
  for (const [colorScheme, width] of looks) {
    test(`${name}, ${colorScheme}, ${width} pixels wide`, async () => {
      // Colours that are still fading in are not those that stand.
      const { page, close } = await chromium.merchant({ viewport: { width, height: 900 }, colorScheme, reducedMotion: "reduce" });
      await page.goto(`${node.url}${path}#token=${node.token}`);
      await open(page);
      await page.waitForFunction(() => !document.querySelector(".is-loading"));
      assert.deepEqual(await violations(page), []);
      await close();
    });
  }
}

test("the sign-in", async () => {
  const { page, close } = await chromium.merchant();
  await page.goto(node.url + "/");
  await page.getByLabel("Token").waitFor();
  assert.deepEqual(await violations(page), []);
  await close();
});
