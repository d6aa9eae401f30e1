// Starts Chromium and creates browser contexts for site visitors and dashboard users.
import assert from "node:assert/strict";
import { chromium } from "playwright-core";
import { eventually, waitMsMax } from "./wait.mjs";

/** The default user agent of headless Chromium would be classified as a bot. */
const userAgent = (version, isPhone) =>
  `Mozilla/5.0 (${isPhone ? "Linux; Android 10; K" : "X11; Linux x86_64"}) AppleWebKit/537.36 (KHTML, like Gecko) ` +
  `Chrome/${version}.0.0.0 ${isPhone ? "Mobile " : ""}Safari/537.36`;

/** All host names that end in `.test` resolve to the loopback address. */
export async function startChromium() {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium-headless-shell",
    args: [
      "--headless",
      "--no-sandbox",
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      // Pages live too briefly to repay the optimizing compilers.
      "--js-flags=--no-turbofan --no-maglev --single-threaded",
      "--host-resolver-rules=MAP *.test 127.0.0.1",
      // The user agent of a context does not apply to the requests of a page that is unloading.
      `--user-agent=${userAgent(131, false)}`,
    ],
  });
  return {
    /** Creates a site visitor. Visitors share one IP address, so the browser version distinguishes them. */
    async visitor(version = 131, { isPhone = false } = {}) {
      const viewport = { width: 390, height: 844 };
      const context = await browser.newContext({ userAgent: userAgent(version, isPhone), ...(isPhone && { viewport }) });
      context.setDefaultTimeout(waitMsMax);
      return context;
    },
    /**
     * Opens a page for a dashboard user. `problems` collects page and console errors, and `requested` collects request URLs. `close`
     * and `reset` fail if the page threw an uncaught error.
     */
    async merchant(options = {}) {
      // Animations cost CPU time without a GPU, and contrast must be measured on the final colours.
      const defaults = { viewport: { width: 1280, height: 900 }, locale: "en-GB", reducedMotion: "reduce" };
      const context = await browser.newContext({ ...defaults, ...options });
      context.setDefaultTimeout(waitMsMax);
      const page = await context.newPage();
      const problems = [];
      const requested = [];
      page.on("pageerror", (error) => problems.push(`error: ${error.message}`));
      page.on("console", (message) => {
        if (message.type() === "error") problems.push(`console: ${message.text()}`);
      });
      page.on("request", (request) => requested.push(request.url()));
      const pending = new Set();
      // The stream of current visitors never ends.
      page.on("request", (request) => request.resourceType() === "fetch" && !request.url().includes("/realtime") && pending.add(request));
      page.on("requestfinished", (request) => pending.delete(request));
      page.on("requestfailed", (request) => pending.delete(request));
      // Requests of the previous document may never report their end.
      page.on("domcontentloaded", () => pending.clear());

      /** Waits until no report is loading and no API request is in flight. */
      const idle = async () => {
        const isLoading = async () => {
          await new Promise(requestAnimationFrame);
          return document.querySelector(".is-loading") !== null;
        };
        const pendingUrls = () => [...pending].map((request) => request.url());
        const state = async () => ({ isLoading: pending.size > 0 || (await page.evaluate(isLoading)), pending: pendingUrls() });
        await eventually(state, { isLoading: false, pending: [] });
      };
      const assertNoUncaughtError = () => {
        const uncaught = problems.splice(0).filter((problem) => problem.startsWith("error:"));
        assert.deepEqual(uncaught, []);
      };
      /** Leaves the current document, and undoes what a test did to the page. The cookies stay. */
      const reset = async () => {
        if (page.url() === "about:blank") return;
        await page.evaluate(() => localStorage.clear());
        await page.goto("about:blank");
        await page.unrouteAll({ behavior: "ignoreErrors" });
        await page.emulateMedia({ colorScheme: "light" });
        requested.length = 0;
        assertNoUncaughtError();
      };
      const close = async () => {
        await context.close();
        assertNoUncaughtError();
      };
      return { page, problems, requested, idle, reset, close };
    },
    stop: () => browser.close(),
  };
}
