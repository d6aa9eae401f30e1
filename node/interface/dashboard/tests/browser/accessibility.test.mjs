// Automated WCAG AA checks of every view, in each colour scheme and width.
import { after, before, describe, test } from "node:test";
import { assertAccessible } from "./support/axe.mjs";
import { chooseAction } from "./support/controls.mjs";
import { domain, from, to } from "./support/sample.mjs";
import { chromium, node } from "./support/shared.mjs";

describe("accessibility", () => {
  let link, annotation;

  before(async () => {
    link = await node.post(`/api/v1/sites/${domain}/links`, { name: "Investors", expires_days: 30 });
    annotation = await node.post(`/api/v1/sites/${domain}/annotations`, { at: from, text: "Winter sale", link: "https://shop.test/sale" });
  });

  after(async () => {
    await node.delete(`/api/v1/sites/${domain}/links/${link.id}`);
    await node.delete(`/api/v1/sites/${domain}/annotations/${annotation.id}`);
  });

  const views = {
    "the dashboard": {
      path: `/${domain}?from=${from}&to=${to}`,
      open: (page) => page.getByTestId("panel-devices").locator("tbody tr").first().waitFor(),
    },
    "the filter dialog": {
      path: `/${domain}?from=${from}&to=${to}`,
      open: async (page) => {
        await page.getByTestId("add-filter").click();
        await page.locator(".choice").first().waitFor();
      },
    },
    "the share dialog": {
      path: `/${domain}?from=${from}&to=${to}`,
      open: async (page) => {
        await page.getByTestId("share").click();
        await page.getByRole("listitem").first().waitFor();
      },
    },
    "the notes dialog": {
      path: `/${domain}?from=${from}&to=${to}`,
      open: async (page) => {
        await chooseAction(page, "Notes");
        await page.getByRole("listitem").first().waitFor();
      },
    },
    "the goal dialog": {
      path: `/${domain}?from=${from}&to=${to}`,
      open: async (page) => {
        await chooseAction(page, "New goal");
        await page.getByLabel("Goal type").waitFor();
      },
    },
    "the ring page": { path: "/?ring", open: (page) => page.locator("[data-condition=well]").waitFor() },
    "a new site": { path: "/empty.test", open: (page) => page.getByTestId("setup").waitFor() },
    "an unknown site": { path: "/nowhere.test", open: (page) => page.getByRole("heading", { name: "nowhere.test" }).waitFor() },
  };

  for (const [name, { path, open }] of Object.entries(views)) {
    test(`${name} is accessible`, async () => {
      const { page, idle, close } = await chromium.merchant();
      await page.goto(`${node.url}${path}#token=${node.token}`);
      await open(page);
      await idle();
      await assertAccessible(page);
      await close();
    });
  }

  test("the sign-in form is accessible", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(node.url + "/");
    await page.getByLabel("Access key").waitFor();
    await assertAccessible(page);
    await close();
  });
});
