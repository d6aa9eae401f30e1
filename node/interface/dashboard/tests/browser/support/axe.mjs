// Automated WCAG AA checks with axe-core.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";

const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const rules = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];

/** The colour schemes and widths in which each view is checked. */
const appearances = [
  ["light", 1280],
  ["dark", 1280],
  ["light", 768],
  ["light", 390],
];

/** Calls `check` with the open page in each appearance. This is much faster than loading the page again for each one. */
export async function forEachAppearance(page, check) {
  for (const [colorScheme, width] of appearances) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    // Resize observers run after the first frame callback, so the layout is final at the second.
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
    await check(`${colorScheme}, ${width} pixels wide`);
  }
}

/** Asserts that the open page has no violations in any appearance. */
export const assertAccessible = (page) =>
  forEachAppearance(page, async (appearance) => assert.deepEqual(await violations(page), [], appearance));

/** Returns one line for each violation on the page. */
export async function violations(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe);
  const found = await page.evaluate((values) => window.axe.run({ runOnly: { type: "tag", values }, resultTypes: ["violations"] }), rules);
  return found.violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.target} ${node.failureSummary}`));
}
