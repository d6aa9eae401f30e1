// The browser and the node that the suites share. A suite that changes data uses a site of its own or undoes its changes.

import assert from "node:assert/strict";
import { after } from "node:test";
import { chromium } from "./browser.mjs";
import { startNode } from "./node.mjs";
import { importSample } from "./sample.mjs";

/** A site without visits. */
export const emptyDomain = "empty.test";

export { chromium };

export const node = await startNode();
try {
  await importSample(node);
  await node.cli("site", "add", emptyDomain, "--timezone", "Asia/Kolkata");
} catch (error) {
  await node.kill();
  throw error;
}

after(async () => {
  // Open pages would keep their connections to the node.
  await chromium.stop();
  assert.equal(await node.stop(), 0, "the node exits with 0 after SIGTERM");
});
