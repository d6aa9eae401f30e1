// The browser and the node that the suites share. A suite that changes data uses a site of its own or undoes its changes.

import assert from "node:assert/strict";
import { after } from "node:test";
import { startChromium } from "./chromium.mjs";
import { startNode } from "./node.mjs";
import { importSample } from "./sample.mjs";

/** A site without visits. Its domain sorts first, so the dashboard opens it by default. */
export const emptyDomain = "empty.test";

// Playwright ends the browser when this process exits, so a node that fails to start leaves nothing running.
export const chromium = await startChromium();
export const node = await startNode();
try {
  await importSample(node);
  await node.cli("site", "add", emptyDomain, "--timezone", "Asia/Kolkata");
} catch (error) {
  await node.kill();
  throw error;
}

after(async () => {
  await chromium.stop();
  assert.equal(await node.stop(), 0, "the node exits with 0 after SIGTERM");
});
