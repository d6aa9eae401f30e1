// Takes the manual's pictures. `cargo xtask manual --pictures` passes a sign-in link for the shop and the output folder.

import { startChromium } from "../../../../node/interface/dashboard/tests/browser/support/chromium.mjs";

/** The viewport is tall enough for every page, so that nothing needs scrolling. */
const viewport = { width: 1180, height: 2400 };
/** Less than the gap between two cards, in pixels. */
const margin = 11;

const analysis = (path) => ({ path, from: ".analysis-bar", to: ".card.analysis" });

/**
 * Each picture opens `path` below the site's dashboard, and shows the area from the element `from` to the element `to`. Without
 * `from`, it starts at the top of the page.
 */
const pictures = {
  overview: { path: "?period=7d", to: ".card.overview", prepare: (page) => page.getByText("Unusual").waitFor() },
  changes: {
    path: "?period=7d",
    from: ".card.changes",
    to: ".card.changes",
    prepare: (page) => page.getByRole("button", { name: "Details" }).click(),
  },
  lists: { path: "", from: ".panels > :nth-child(2)", to: ".panels > :nth-child(4)" },
  sales: { path: "/-/sales", from: ".card.overview", to: ".panels > :first-child" },
  funnel: analysis("/-/funnels"),
  journeys: analysis("/-/journeys?point=is,event:page,/cart&only=page&before=1&after=3&compare=none"),
  retention: analysis("/-/retention?cohort=first_visit"),
  attribution: analysis("/-/attribution"),
  experiment: analysis("/-/experiments"),
  setup: { path: "/-/setup", from: ".card.box", to: ".card.box + .card.box", prepare: showPublicAddress },
};

/** Replaces the temporary node's address with the one that the manual uses for a public server. */
function showPublicAddress(page) {
  return page.locator(".card.box").first().evaluate((card) => {
    const texts = document.createTreeWalker(card, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) texts.currentNode.data = texts.currentNode.data.replace(location.origin, "https://stats.shop.example");
  });
}

async function areaOf(page, { from, to }) {
  const box = (selector) => page.locator(selector).first().boundingBox();
  const last = await box(to);
  const y = from ? (await box(from)).y - margin : 0;
  return { x: last.x - margin, y, width: last.width + 2 * margin, height: last.y + last.height + margin - y };
}

const [link, folder] = process.argv.slice(2);
const chromium = await startChromium();
try {
  const { page, idle, close } = await chromium.merchant({ viewport, locale: "en-US", timezoneId: "UTC" });
  await page.goto(link);
  await page.locator(".card.overview").waitFor();
  for (const [name, picture] of Object.entries(pictures)) {
    await page.goto(link.split("#")[0] + picture.path);
    await page.locator(picture.to).first().waitFor();
    await idle();
    await picture.prepare?.(page);
    await page.mouse.move(0, 0);
    await idle();
    await page.screenshot({ path: `${folder}/${name}.png`, clip: await areaOf(page, picture) });
    console.log(`${folder}/${name}.png`);
  }
  await close();
} finally {
  await chromium.stop();
}
