// The checks that every view must pass.
import assert from "node:assert/strict";
import { join } from "node:path";
import { violations } from "./axe.mjs";

/** A name with markup, a script URL, a right-to-left override and a long word. It is shorter than 120 bytes. */
export const hostileName = `<img src=x onerror=alert(1)>javascript:alert(1)\u202e${"W".repeat(60)}`;

/** The start of `hostileName`, which a page must display literally. */
export const hostileText = "<img src=x onerror=alert(1)>";

/** If this variable names a directory, each checked view is saved there in both colour schemes and widths. */
const screenshots = process.env.SCREENSHOTS;

export async function screenshot(page, name) {
  if (screenshots) await page.screenshot({ path: join(screenshots, `${name}.png`) });
}

/** The colour schemes and widths in which a view is checked. The last one is that of a new page. */
const usualAppearances = [
  ...(screenshots
    ? [
        ["light", 390],
        ["dark", 1280],
      ]
    : []),
  ["dark", 390],
  ["light", 1280],
];

/** The appearances for the views that people use most. */
export const allAppearances = [
  ["light", 390],
  ["light", 768],
  ["dark", 1280],
  ["light", 1280],
];

/** axe-core takes most of the time of a check, so it runs in one appearance of each view unless this variable is set. */
const isSweep = Boolean(process.env.EVERY_APPEARANCE);

/**
 * Asserts that the open page is accessible, does not scroll sideways, has not interpreted `hostileName` as markup, and uses no internal
 * terms unless it is `forOperators`. The page is left in the light scheme at 1280 pixels.
 */
export async function checkView(page, name, { forOperators = false, appearances = usualAppearances } = {}) {
  await page.waitForFunction(() => !document.querySelector(".is-loading"));
  assert.equal(await page.locator('img[src="x"], a[href^="javascript:" i]').count(), 0, `${name} interprets a name as markup`);
  if (!forOperators) {
    const words = `${await page.title()}\n${await page.locator("body").innerText()}`;
    assert.doesNotMatch(words, /\b(node|ring|beacon|knoten)s?\b/i, name);
  }
  // The name selects the sample, so that a failure repeats.
  const sample = Buffer.from(name).reduce((sum, byte) => sum + byte) % appearances.length;
  for (const [at, [colorScheme, width]] of appearances.entries()) {
    const isAudited = isSweep || at === sample;
    // The colour scheme does not affect the layout, and changing it redraws the whole page.
    await page.emulateMedia({ colorScheme: isAudited || screenshots ? colorScheme : "light" });
    await page.setViewportSize({ width, height: width < 720 ? 844 : 900 });
    const where = `${name}, ${colorScheme}, ${width} pixels wide`;
    assert.ok(!(await scrollsSideways(page)), `${where} scrolls sideways`);
    await screenshot(page, `${name}-${width}-${colorScheme}`);
    if (isAudited) assert.deepEqual(await violations(page), [], where);
  }
}

export const scrollsSideways = (page) =>
  page.evaluate(async () => {
    // Resize observers run after the first frame callback, so the layout is final at the second.
    await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
    return [document.documentElement, ...document.querySelectorAll("dialog")].some((element) => element.scrollWidth > element.clientWidth);
  });

export const heading = (page, name) => page.getByRole("heading", { name, exact: true }).first().waitFor();

export const alert = (page, text) => page.getByRole("alert").getByText(text).waitFor();

/** Clicks the button with exactly this name within a page or locator. */
export const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click();

/** Clicks a button in the open dialog, and waits until the dialog has closed. */
export async function confirm(page, name) {
  const dialog = await page.getByRole("dialog").elementHandle();
  await press(page.getByRole("dialog"), name);
  await dialog.waitForElementState("hidden");
}

/** Returns the text of a field with a Copy button. */
export const copyField = (page, name) => page.getByRole("group", { name }).locator("code").innerText();
