// The browser of the test file that imports this module.

import { after } from "node:test";
import { startChromium } from "./chromium.mjs";

// Playwright ends the browser when this process exits, so a node that fails to start leaves nothing running.
export const chromium = await startChromium();

after(() => chromium.stop());
