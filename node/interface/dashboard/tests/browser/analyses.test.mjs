// The pages of the Explore tab, for a shop whose numbers are known.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { card } from "./support/controls.mjs";
import { node } from "./support/default_node.mjs";
import { importEvents, noonClock } from "./support/past_events.mjs";
import { openReport } from "./support/reports.mjs";
import { userAgent } from "./support/staff.mjs";
import { any, de, en, pattern } from "./support/text.mjs";
import { checkView, confirm, hostileName, hostileText, press } from "./support/views.mjs";

const domain = "analyses.test";
const phone = "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36";
const arabic = "مرحبا بالعالم";
const { timezone, timeAt } = noonClock();

/**
 * 40 people come from Google. The first 20 use a desktop, see one variant and open the cart, and 10 of them buy. The others use a phone and
 * see the control. On the next day, 4 buyers return from another source and buy again.
 */
function eventsOf(person) {
  const isDesktop = person < 20;
  const visit = (age, events) =>
    events.map((event, at) => ({
      visitor: `person-${person}`,
      user_agent: isDesktop ? userAgent : phone,
      time: timeAt(age, at * 60),
      ...event,
    }));
  const order = (id) => ({ name: "purchase", order_id: `${id}-${person}`, revenue: { amount: 50, currency: "EUR" } });
  const first = [{ referrer: "https://www.google.com/", props: { variant: isDesktop ? hostileName : "control" } }];
  if (isDesktop) first.push({ path: "/cart" }, person < 10 ? order(1) : { name: person < 17 ? hostileName : arabic });
  const second = [{ path: "/?utm_source=" + encodeURIComponent(hostileName) }, { path: "/cart" }, order(2)];
  return [...visit(3, first), ...(person < 4 ? visit(2, second) : [])];
}

describe("the analyses of a shop", () => {
  let merchant, page;
  const open = (name, on = page) => on.locator(".analysis-bar").getByRole("link", { name }).click();
  const step = (number) => page.getByRole("group", { name: en.funnels.step(number) });
  const choose = (name, label) => page.getByRole("combobox", { name, exact: true }).selectOption({ label });

  async function shows(locator, expected) {
    // An idle page can still be between two requests, so this waits for the text itself.
    for (const [at, hasText] of expected.entries()) await locator.nth(at).filter({ hasText }).waitFor();
    await merchant.idle();
    assert.deepEqual(await locator.allTextContents(), expected);
  }
  const numbers = (name) => page.locator("tbody tr", { hasText: name }).first().locator(".explain");

  /** Opens a number and checks how many visits are behind it. */
  async function explains(button, visits) {
    const [response] = await Promise.all([page.waitForResponse("**/api/v2/visits"), button.click()]);
    assert.equal((await response.json()).total_visits, visits);
    await confirm(page, en.app.close);
  }

  async function csv() {
    const [download] = await Promise.all([page.waitForEvent("download"), press(page, "CSV")]);
    return readFile(await download.path(), "utf8");
  }

  before(async () => {
    await node.post("/api/v1/sites", { domain, timezone });
    await node.post(`/api/v1/sites/${domain}/goals`, { name: "Order", event: "purchase" });
    const events = Array.from({ length: 40 }, (_, person) => eventsOf(person))
      .flat()
      .sort((a, b) => a.time.localeCompare(b.time));
    await importEvents(node, domain, events);
    merchant = await chromium.merchant();
    page = merchant.page;
    await page.goto(`${node.url}/${domain}?period=7d#token=${node.token}`);
    await openReport(page, en.app.nav.explore);
  });

  after(() => merchant?.close());

  test("the suggested funnel shows where people drop out", async () => {
    await shows(page.locator(".funnel-count strong"), ["40", "20", "10"]);
    await shows(page.locator(".funnel-drop li b"), ["20", "7", "3"]);
    await shows(page.locator(".funnel-time"), Array(2).fill("1m 00s to the next step"));
    await shows(numbers("Desktop"), ["50.0%", "20", "20", "10"]);
    await explains(page.getByRole("button", { name: pattern(en.funnels.dropped(10, any)) }), 10);
    for (const [at, visits] of [20, 7, 3].entries()) await explains(page.locator(".funnel-drop li .explain").nth(at), visits);
    await explains(page.locator(".funnel-time .explain").first(), 20);
    await page.getByRole("slider").fill("2");
    await explains(page.locator(".trend-legend .explain"), 0);
    await page.getByRole("slider").fill("4");
    await page.getByRole("slider").press("ArrowLeft");
    assert.match(await page.getByRole("slider").getAttribute("aria-valuetext"), pattern(`${en.funnels.completed}: 25.0%`));
    await explains(page.locator(".trend-legend .explain"), 10);
    assert.match(await csv(), /\/cart,20,/);
    await checkView(page, "funnel");
  });

  test("a funnel is edited, saved, renamed and deleted", async () => {
    await press(page, en.funnels.edit);
    await press(step(3), en.common.filter.remove);
    await press(page, en.funnels.add);
    await step(3).getByLabel(en.funnels.kind).selectOption("event:name");
    await step(3).getByLabel(en.common.filter.value).focus();
    await step(3).locator(`option[value="${arabic}"]`).waitFor({ state: "attached" });
    await step(3).getByLabel(en.common.filter.value).fill(hostileName);
    await press(step(3), en.funnels.up);
    await choose(en.funnels.within, "1 hour");
    await checkView(page, "funnel-editor");
    await confirm(page, en.common.filter.apply);
    await choose(en.common.period.comparison, en.common.period.comparisons.none);
    await page.reload();
    await shows(page.locator(".funnel-count strong"), ["40", "7", "0"]);
    const stored = async () => (await node.api("GET", `/api/v1/sites/${domain}/funnels`)).funnels.map((it) => [it.name, it.within_seconds]);
    for (const [button, name] of [
      [en.app.save, "Checkout"],
      [en.funnels.rename, hostileText],
    ]) {
      await press(page, button);
      await page.getByLabel(en.common.segment.label).fill(name);
      await confirm(page, en.app.save);
      assert.deepEqual(await stored(), [[name, 3_600]]);
    }
    await open(en.app.nav.funnels);
    await shows(page.locator(".funnel-count strong"), ["40", "7", "0"]);
    await checkView(page, "funnel-saved");
    await press(page, en.common.segment.delete);
    await confirm(page, en.common.segment.delete);
    assert.deepEqual(await stored(), []);
  });

  test("a step has several conditions, and keeps those that the editor cannot change", async () => {
    const steps = [
      ["is", "event:page", ["/", "/home"]],
      ["is", "event:page", ["/cart"]],
    ];
    await page.goto(`${node.url}/${domain}/-/funnels?period=7d&compare=none&steps=${JSON.stringify(steps)}`);
    await press(page, en.funnels.edit);
    await step(1)
      .getByText(en.common.filter.sentence("is", en.common.dimensions["event:page"], `/${en.common.filter.or}/home`))
      .waitFor();
    await press(step(1), en.funnels.addCondition);
    await step(1).getByLabel(en.funnels.kind).selectOption("event:props:variant");
    await step(1).getByLabel(en.common.filter.value).fill("control");
    await confirm(page, en.common.filter.apply);
    await shows(page.locator(".funnel-count strong"), ["20", "0"]);
    await press(page, en.funnels.edit);
    assert.equal(await step(1).getByLabel(en.common.filter.value).inputValue(), "control");
    await checkView(page, "funnel-conditions");
    await step(1).getByLabel(en.funnels.removeCondition).last().click();
    await confirm(page, en.common.filter.apply);
    assert.deepEqual(JSON.parse(new URL(page.url()).searchParams.get("steps")), steps);
  });

  test("journeys are centred on a selected step", async () => {
    await open(en.app.nav.journeys);
    await shows(page.locator(".flow .explain"), ["44", "24", "14", "7", "3"]);
    await checkView(page, "journeys");
    await press(page, en.journeys.centre(arabic));
    await shows(page.locator(".flow h3"), [en.journeys.depth(-2), en.journeys.depth(-1), en.journeys.point]);
    await explains(page.locator(".flow .explain").first(), 3);
  });

  test("retention says whether buyers and visitors return", async () => {
    await open(en.app.nav.retention);
    await page.getByText(en.retention.buyers("40.0%", 4, 10)).waitFor();
    await page.getByText(en.retention.spent("€70.00")).waitFor();
    await shows(numbers("Google"), ["10", "40.0%", "40.0%", "€70.00"]);
    await explains(numbers("Google").nth(2), 4);
    await explains(numbers(en.analyses.total).nth(3), 10);
    await explains(card(page, en.retention.titles.first_order).getByRole("button", { name: "40.0%" }).first(), 4);
    await checkView(page, "retention");
    await choose(en.retention.basis, en.retention.bases.first_visit);
    await page.getByText(en.retention.visitors("10.0%", en.retention.following.day)).waitFor();
  });

  test("the attribution models divide the repeat orders differently", async () => {
    await open(en.app.nav.attribution);
    await shows(numbers("Google"), ["€700", "€500", "€500", "€600"]);
    await explains(numbers(hostileText).nth(1), 4);
    await checkView(page, "attribution");
    await choose(en.attribution.lookback, "1 day");
    await shows(numbers("Google"), Array(4).fill("€500"));
  });

  test("segments are compared side by side", async () => {
    await open(en.app.nav.compare);
    await choose(en.compare.add, en.compare.all);
    await shows(numbers(en.common.metrics.visitors), ["20", "20", "40"]);
    await shows(numbers(en.common.metrics.conversion), ["0%", "50.0%", "25.0%"]);
    await explains(numbers(en.common.metrics.net_revenue).nth(1), 14);
    await page.getByRole("slider").fill("4");
    await explains(page.locator(".trend-legend .explain").nth(1), 4);
    assert.match(await csv(), /goal_conversion_rate.*net_revenue[\s\S]*Desktop,20,24,.*,10,50(\.0+)?,700/);
    await checkView(page, "compare");
  });

  test("an A/B test names its winner", async () => {
    await open(en.app.nav.experiments);
    await shows(page.locator(".variant-rate"), [
      `0% ${en.experiments.range("0%", "16.1%")}`,
      `50.0% ${en.experiments.range("29.9%", "70.1%")}`,
    ]);
    await page.getByText(pattern(en.experiments.wins(`${any}<img src=x${any}`, any, 1))).waitFor();
    await explains(page.getByRole("button", { name: en.experiments.converted(10) }), 10);
    await checkView(page, "experiment");
  });

  test("filters apply, invalid segments are ignored, and invalid steps are reported", async () => {
    await page.goto(`${node.url}/${domain}/-/compare?segment=is,nothing,x`);
    await shows(numbers(en.common.metrics.visitors), ["20", "20"]);
    await page.goto(`${node.url}/${domain}/-/funnels?f=is,visit:device,Mobile`);
    await shows(page.locator(".funnel-count strong"), ["20", "0", "0"]);
    await open(en.app.nav.attribution);
    await page.getByText(en.attribution.empty).waitFor();
    await page.goto(`${node.url}/${domain}/-/funnels?steps=[1,2]`);
    await page
      .getByRole("alert")
      .getByText(/filter/)
      .waitFor();
  });

  test("a shared link shows saved funnels and retention on a phone in German, but no visits", async (t) => {
    const { steps } = await node.post("/api/v2/funnel/suggestion", { site_id: domain, date_range: "all" });
    const saved = await node.post(`/api/v1/sites/${domain}/funnels`, { name: "Shared", steps });
    const link = await node.post(`/api/v1/sites/${domain}/links`, { name: "Agency" });
    const guest = await chromium.merchant({ locale: "de-DE", viewport: { width: 390, height: 844 } });
    t.after(guest.close);
    await guest.page.goto(`${node.url}/${domain}/-/funnels?funnel=${saved.id}${new URL(link.url, node.url).hash}`);
    const expected = {
      funnels: pattern(de.funnels.summary(10, 40, any)),
      retention: pattern(de.retention.buyers(any, 4, 10)),
    };
    for (const [name, text] of Object.entries(expected)) {
      await open(de.app.nav[name], guest.page);
      await guest.page.locator(".analysis").getByText(text).first().waitFor();
      assert.equal(await guest.page.locator(".explain, [role=alert], a[href*='/-/visits']").count(), 0, name);
      assert.equal(await guest.page.evaluate(() => document.documentElement.scrollWidth), 390, name);
    }
    assert.deepEqual(await guest.page.locator(".analysis-bar a").allInnerTexts(), [de.app.nav.funnels, de.app.nav.retention]);
    assert.deepEqual(guest.problems, []);
  });
});
