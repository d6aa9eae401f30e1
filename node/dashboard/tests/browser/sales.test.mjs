// A shop that sells in two currencies: what its owner reads after a click, and where there is little room.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { looks, violations } from "./support/axe.mjs";
import { startChromium } from "./support/chromium.mjs";
import { startNode } from "./support/node.mjs";

const domain = "shop.test";
const user_agent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36";
const minuteMs = 60_000;

/** What somebody looks at, then buys, one minute after the other. */
const visits = [
  { pages: ["/shoes", "/checkout"], buys: [["Shoes", 102, "EUR"]] },
  { pages: ["/shoes", "/scarf", "/checkout"], buys: [["Shoes", 19.79, "USD"], ["Scarf", 30, "EUR"]] }, // biome-ignore format: a line for each visit
  { pages: ["/shoes"], buys: [] },
  { pages: ["/scarf", "/checkout"], buys: [["Scarf", 30, "EUR"]] },
];

let node, chromium;

before(async () => {
  node = await startNode();
  await node.cli("site", "add", domain, "--timezone", "UTC");
  const start = Date.now() - 10 * minuteMs;
  const events = visits.flatMap(({ pages, buys }, visitor) => {
    const event = (at, path, more) => ({
      url: `https://${domain}${path}`,
      time: new Date(start + at * minuteMs).toISOString(),
      visitor: `visitor ${visitor}`,
      user_agent,
      ...more,
    });
    return [
      ...pages.map((path, at) => event(at, path, { name: "pageview" })),
      ...buys.map(([product, amount, currency], at) =>
        event(pages.length + at, "/thanks", { name: "Purchase", props: { product }, revenue: { amount, currency } }),
      ),
    ];
  });
  const { accepted } = await node.post("/api/v1/events", { site: domain, events });
  assert.equal(accepted, events.length);
  await node.post(`/api/v1/sites/${domain}/goals`, { name: "Purchase", event: "Purchase" });
  chromium = await startChromium();
});

after(async () => {
  await chromium?.stop();
  if (node) assert.equal(await node.stop(), 0);
});

async function open(path = "?period=all", options = {}) {
  const merchant = await chromium.merchant(options);
  await merchant.page.goto(`${node.url}/${domain}${path}#token=${node.token}`);
  return merchant;
}

const headline = (page, metric) => page.getByTestId("headline-" + metric);
const row = (page, panel, value) => page.getByTestId("panel-" + panel).locator(`tr[data-value="${value}"]`);
const cell = (page, panel, value, column) => row(page, panel, value).locator(`[data-column=${column}]`);
/** Amounts hold spaces at which no line breaks. */
const becomes = (locator, text) =>
  locator.filter({ hasText: new RegExp(`^${text.replace(/[$+.]/g, "\\$&").replaceAll(" ", "\\s")}$`) }).waitFor();

test("a click on a page keeps the buyers that its row tells of, and what they paid", async () => {
  const { page, problems, close } = await open();
  await becomes(cell(page, "pages", "/shoes", "buyers"), "2");
  await row(page, "pages", "/shoes").click();
  await becomes(headline(page, "visitors"), "3");
  await becomes(headline(page, "pageviews"), "3");
  await becomes(headline(page, "buyers"), "2");
  await becomes(headline(page, "conversion"), "66.7%");
  await becomes(headline(page, "sales"), "€132 + $20");
  await becomes(cell(page, "devices", "Desktop", "buyers"), "2");
  await becomes(cell(page, "devices", "Desktop", "sales"), "€132 + $20");
  await becomes(cell(page, "goals", "Purchase", "visitors"), "2");

  await page.getByTestId("panel-goals").getByLabel("Properties").selectOption({ label: "product" });
  await becomes(cell(page, "goals", "Scarf", "sales"), "€30.00");
  await row(page, "goals", "Scarf").click();
  await page.getByTestId("filter").filter({ hasText: "Visits with property product Scarf" }).waitFor();
  await becomes(headline(page, "visitors"), "1");
  assert.deepEqual(problems, []);
  await close();
});

test("a click on a product shows its own sales", async () => {
  const { page, close } = await open();
  await page.getByTestId("panel-goals").getByLabel("Properties").selectOption({ label: "product" });
  await becomes(cell(page, "goals", "Scarf", "sales"), "€60.00");
  await row(page, "goals", "Scarf").click();
  await becomes(headline(page, "buyers"), "2");
  await becomes(headline(page, "sales"), "€60.00");
  await close();
});

test("the line of sales says its currency, and can be drawn in each", async () => {
  const { page, close } = await open("?period=all&metric=sales");
  const currency = page.getByTestId("currency");
  /** All hours together: they may lie on both sides of a full one. */
  const drawn = (symbol, cents) =>
    page.waitForFunction(
      ([symbol, cents]) => {
        const amounts = [...document.querySelectorAll(".chart td")].map(({ textContent }) => textContent.split(symbol)[1] ?? 0);
        return Math.round(amounts.reduce((sum, amount) => sum + Number(amount), 0) * 100) === cents;
      },
      [symbol, cents],
    );
  await drawn("€", 16_200);
  assert.equal(await currency.inputValue(), "EUR");
  await currency.selectOption("USD");
  await drawn("$", 1_979);
  await page.waitForURL(/currency=USD/);
  await page.getByRole("tab", { name: "Visitors" }).click();
  await currency.waitFor({ state: "detached" });
  await close();
});

for (const width of [1280, 768, 390]) {
  test(`amounts of two currencies stay in their card, ${width} pixels wide`, async () => {
    const { page, close } = await open("?period=all&metric=sales", { viewport: { width, height: 900 } });
    await becomes(cell(page, "devices", "Desktop", "sales"), "€162 + $20");
    await becomes(headline(page, "sales"), "€162 + $20");
    const [content, overflowing] = await page.evaluate(() => [
      document.documentElement.scrollWidth,
      [...document.querySelectorAll("[data-column=sales], [data-testid=headline-sales]")]
        .filter((element) => element.scrollWidth > element.clientWidth)
        .map((element) => element.textContent),
    ]);
    assert.ok(content <= width, `${content} px of content in ${width} px`);
    assert.deepEqual(overflowing, []);
    await close();
  });
}

for (const [colorScheme, width] of looks) {
  test(`sales, filters and the window of a segment are accessible, ${colorScheme}, ${width} pixels wide`, async () => {
    const look = { viewport: { width, height: 900 }, colorScheme, reducedMotion: "reduce" };
    const { page, close } = await open("?period=all&f=is,event:page,/shoes&f=is,visit:device,Desktop", look);
    await becomes(cell(page, "devices", "Desktop", "sales"), "€132 + $20");
    await page.waitForFunction(() => !document.querySelector(".is-loading"));
    assert.deepEqual(await violations(page), []);
    await page.getByTestId("save-segment").click();
    await page.getByLabel("Name").waitFor();
    assert.deepEqual(await violations(page), []);
    await close();
  });
}

test("events are saved as a table, with a sign while that takes long", async () => {
  const { page, problems, close } = await open();
  await page.route(/\/events\?/, async (route) => {
    await page.locator(".download").getByRole("progressbar").waitFor();
    await route.continue();
  });
  const saved = page.waitForEvent("download");
  await page.getByRole("button", { name: "All events as CSV" }).click();
  const file = await saved;
  assert.equal(file.suggestedFilename(), `${domain} events all.csv`);
  const [head, ...lines] = (await readFile(await file.path(), "utf8")).trimEnd().split("\r\n");
  assert.match(head, /^\ufefftime,name,page,/);
  assert.equal(lines.length, visits.flatMap(({ pages, buys }) => [...pages, ...buys]).length);
  assert.deepEqual(problems, []);
  await close();
});

test("a footnote tells the events that a filter cannot look at", async () => {
  const site = "robot.test";
  await node.cli("site", "add", site, "--timezone", "UTC");
  // Within one minute, so that no hour ends between them.
  const start = (Math.floor(Date.now() / minuteMs) - 1) * minuteMs;
  for (const [afterMs, count] of [1_000, 3].entries()) {
    const view = { name: "pageview", url: `https://${site}/a`, time: start + afterMs, visitor: "robot", user_agent };
    await node.post("/api/v1/events", { site, events: Array(count).fill(view) });
  }
  const { page, close } = await chromium.merchant();
  await page.goto(`${node.url}/${site}?period=all&f=is,event:page,/a#token=${node.token}`);
  await page.getByTestId("unlisted").getByText("leave out 3 events").waitFor();
  await close();
});

test("the window of a filter opens on its first field", async () => {
  const { page, close } = await open();
  await page.getByTestId("add-filter").click();
  await page.getByTestId("filter-form").waitFor();
  assert.equal(await page.evaluate(() => document.activeElement.labels?.[0]?.querySelector("span").textContent), "By");
  await close();
});

test("a German page refuses in German", async () => {
  await node.post(`/api/v1/sites/${domain}/segments`, { name: "Schuhe", filters: [["is", "event:page", ["/shoes"]]] });
  const { page, close } = await open("?period=all&f=is,event:page,/scarf", { locale: "de-DE" });
  await page.getByTestId("save-segment").click();
  await page.getByLabel("Name").fill("Schuhe");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByRole("alert").getByText("Das gibt es schon").waitFor();
  await page.goto(`${node.url}/${domain}?period=all&f=is,segment,99`);
  await page.getByTestId("failure").getByText("Dieses Segment gibt es nicht mehr").waitFor();
  await close();
});

test("a segment whose capitals count is not unfolded into filters for which they do not", async () => {
  await node.post(`/api/v1/sites/${domain}/segments`, { name: "Capitals", filters: [["contains", "event:page", ["SHOES"]]] });
  const { page, close } = await open();
  await page.getByTestId("segments").selectOption("Capitals");
  await becomes(headline(page, "visitors"), "0");
  await page.getByRole("button", { name: "Change the filter" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Show its filters" }).count(), 0);
  await close();
});
