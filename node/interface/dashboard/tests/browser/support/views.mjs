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

const checked = [
  ["dark", 390],
  ["light", 1280],
];
const appearances = screenshots ? [["light", 390], ["dark", 1280], ...checked] : checked;

/**
 * Asserts that the open page is accessible, does not scroll sideways, has not interpreted `hostileName` as markup, and uses no internal
 * terms unless it is `forOperators`. The page is left in the light scheme at 1280 pixels.
 */
export async function checkView(page, name, { forOperators = false } = {}) {
  await page.waitForFunction(() => !document.querySelector(".is-loading"));
  assert.equal(await page.locator('img[src="x"], a[href^="javascript:" i]').count(), 0, `${name} interprets a name as markup`);
  if (!forOperators) {
    const words = `${await page.title()}\n${await page.locator("body").innerText()}`;
    assert.doesNotMatch(words, /\b(node|ring|beacon|knoten)s?\b/i, name);
  }
  for (const [colorScheme, width] of appearances) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: width < 720 ? 844 : 900 });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
    await screenshot(page, `${name}-${width}-${colorScheme}`);
    const where = `${name}, ${colorScheme}, ${width} pixels wide`;
    const overflows = await page.evaluate(() =>
      [document.documentElement, ...document.querySelectorAll("dialog")].some((element) => element.scrollWidth > element.clientWidth),
    );
    assert.ok(!overflows, `${where} scrolls sideways`);
    assert.deepEqual(await violations(page), [], where);
  }
}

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
