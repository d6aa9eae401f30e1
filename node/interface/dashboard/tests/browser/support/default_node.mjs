// A node with the default settings for the test file that imports this module.

import { after, afterEach } from "node:test";
import { chromium } from "./browser.mjs";
import { startNode } from "./node.mjs";

export const node = await startNode();

let admin;

after(() => node.kill());
afterEach(() => admin?.reset());

/**
 * Loads a path with the admin key, and returns the members of `chromium.merchant(options)`. Calls without `options` share one page, which
 * the caller must not close, because a new browser context doubles the cost of a page load.
 */
export async function openAsAdmin(path, options) {
  if (admin && !options) {
    await admin.page.goto(node.url + path);
    return admin;
  }
  const merchant = await chromium.merchant(options);
  await merchant.page.goto(`${node.url}${path}#token=${node.token}`);
  if (!options) admin = merchant;
  return merchant;
}
