// The browser that all suites share. A suite that starts its own nodes imports it from here, so that the shared node is not started.

import { after } from "node:test";
import { startChromium } from "./chromium.mjs";

// Playwright ends the browser when this process exits, so a node that fails to start leaves nothing running.
export const chromium = await startChromium();

after(() => chromium.stop());
