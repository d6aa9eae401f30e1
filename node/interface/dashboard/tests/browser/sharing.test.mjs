// Shared links, public dashboards, and the dashboard in a frame of another site.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addMember, addUser, password, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { confirm, copyable, flip, saveField } from "./support/controls.mjs";
import { cells, listed, openReport, row, tile } from "./support/reports.mjs";
import { startSite } from "./support/site.mjs";
import { startStaff, userAgent } from "./support/staff.mjs";
import { any, en, oneOf, pattern } from "./support/text.mjs";
import { alert, checkView, heading, hostileName, hostileText, press } from "./support/views.mjs";
import { eventually } from "./support/wait.mjs";

const staff = await startStaff();
after(staff.stop);

describe("sharing a dashboard", () => {
  const domain = "shared.test";

  let page, portal, stranger;
  let embedCode = "";
  let visitors = 0;

  const { actions, report, panels } = en.common;
  const editingControls = oneOf(actions.share, actions.menu, report.events, panels.makeGoal(any));
  const addVisitor = () => staff.send(domain, [{ visitor: `visitor ${++visitors}`, path: "/" + hostileText }]);

  before(async () => {
    page = staff.owner.page;
    await staff.addSite(domain);
    // Guests see only groups of at least five visitors.
    while (visitors < 5) await addVisitor();
    const html = () => `<!doctype html><link rel="icon" href="data:,">${embedCode}`;
    [portal, stranger] = await Promise.all([startSite("portal.test", html), startSite("stranger.test", html)]);
  });

  after(async () => {
    await portal?.stop();
    await stranger?.stop();
  });

  /** Asserts that a page or frame shows the dashboard without editing controls, and that it receives live updates. */
  async function assertLiveAndReadOnly(view) {
    await view
      .getByTestId("headline-visitors")
      .filter({ hasText: String(visitors) })
      .waitFor();
    await view.getByTestId("panel-pages").locator("tbody tr").waitFor();
    assert.equal(await view.getByRole("button", { name: editingControls }).count(), 0);
    assert.equal(await view.getByRole("link", { name: oneOf(en.app.nav.settings, en.app.nav.setup) }).count(), 0);
    await addVisitor();
    await view
      .getByTestId("realtime-count")
      .filter({ hasText: String(visitors) })
      .waitFor();
  }

  test("a link with a password opens only with that password, until it is revoked", async () => {
    await staff.owner.open(`/${domain}`);
    await page.getByRole("button", { name: en.common.actions.share, exact: true }).click();
    await page.getByLabel(en.records.links.name).fill(hostileName);
    await page.getByLabel(en.records.links.expiry).selectOption(en.records.links.inDays(7));
    await page.getByLabel(en.records.links.password).fill("amber ladder comet");
    await page.getByRole("button", { name: en.records.links.create }).click();
    const link = await copyable(page, en.records.links.link);
    await page
      .getByRole("listitem")
      .filter({ hasText: en.records.links.protected })
      .filter({ hasText: pattern(en.records.links.expires(any)) })
      .waitFor();
    await checkView(page, "share-dialog");

    const guest = await chromium.merchant();
    await guest.page.goto(link);
    const password = guest.page.getByLabel(en.signIn.password, { exact: true });
    await password.fill("wrong password");
    await password.press("Enter");
    await guest.page.getByRole("alert").waitFor();
    await password.fill("amber ladder comet");
    await password.press("Enter");
    await assertLiveAndReadOnly(guest.page);

    await confirm(page, pattern(en.records.actOn(en.records.revoke, `<img${any}`)), en.records.revoke);
    assert.equal(await page.getByRole("group", { name: en.records.links.link }).count(), 0);
    await guest.page.reload();
    await guest.page.getByLabel(en.signIn.email).waitFor();
    await guest.close();
  });

  test("a shared link is shown in a frame of an allowed site without cookies, and refused elsewhere", async () => {
    await staff.owner.open(`/${domain}/-/settings/sharing`);
    await saveField(page, en.sharing.embed.label, portal.url);
    await page.getByText(en.sharing.embed.needsLink).waitFor();
    await page.getByLabel(en.records.links.name).fill("Portal");
    await page.getByRole("button", { name: en.records.links.create }).click();
    embedCode = await copyable(page, en.records.links.embedCode);

    const guest = await chromium.merchant();
    await guest.page.goto(portal.url);
    const frame = guest.page.frameLocator("iframe");
    await assertLiveAndReadOnly(frame);
    await frame.getByTestId("panel-devices").locator("tr[data-value=Desktop]").click();
    await frame.getByTestId("filter").waitFor();
    assert.ok(new URL(guest.page.frames()[1].url()).searchParams.has("embed"));
    assert.deepEqual(await guest.page.context().cookies(), []);
    assert.deepEqual(guest.problems, []);

    const refusal = guest.page.waitForEvent("console", (message) => message.text().includes("frame-ancestors"));
    await guest.page.goto(stranger.url);
    await refusal;
    assert.equal(await frame.getByTestId("period").count(), 0);
    await guest.close();
  });

  test("a public dashboard needs no sign-in, can be embedded, and can be made private again", async () => {
    await page.getByRole("switch", { name: en.sharing.public.label }).click();
    await page.getByRole("dialog").getByLabel(en.scope.names.sources).uncheck();
    await page.getByRole("button", { name: en.sharing.public.confirm }).click();
    const address = await copyable(page, en.sharing.public.address);
    embedCode = await copyable(page, en.sharing.embed.code);
    await checkView(page, "settings-sharing");

    const guest = await chromium.merchant();
    await guest.page.goto(address);
    await assertLiveAndReadOnly(guest.page);
    assert.equal(await guest.page.getByTestId("panel-sources").count(), 0);
    await checkView(guest.page, "public-dashboard");
    await guest.page.goto(portal.url);
    await assertLiveAndReadOnly(guest.page.frameLocator("iframe"));

    await flip(page, en.sharing.public.label);
    await guest.page.reload();
    await guest.page.frameLocator("iframe").getByText(en.app.notEmbeddable).waitFor();
    await guest.close();
  });
});

describe("the scope of a link", () => {
  const domain = "scoped.test";
  const sitePath = `/api/v1/sites/${domain}`;
  const { nav } = en.app;
  let guest, link;

  before(async () => {
    await staff.addSite(domain);
    await staff.node.post(`${sitePath}/goals`, { name: "Purchase", event: "purchase" });
    await staff.node.post(`${sitePath}/segments`, { name: "Blog", filters: [["contains", "event:page", ["/blog"]]] });
    await staff.node.post(`${sitePath}/funnels`, {
      name: "Checkout",
      steps: [
        ["is", "event:page", ["/wok"]],
        ["is", "event:name", ["purchase"]],
      ],
    });
    const sale = {
      name: "purchase",
      revenue: { amount: 15, currency: "EUR" },
      items: [{ name: "Wok", price: 15 }],
      props: { product: "Wok" },
    };
    const eventsOf = (at) =>
      at < 6 ? [{ path: "/wok" }, { ...sale, path: "/wok", order_id: `order-${at}` }] : [{ path: at < 13 ? "/blog" : "/rare" }];
    await staff.send(
      domain,
      Array.from({ length: 14 }, (_, at) => eventsOf(at).map((event) => ({ ...event, visitor: `visitor-${at}` }))).flat(),
    );
    guest = await chromium.merchant();
  });

  after(() => guest?.close());

  const panels = () => guest.page.locator(".panel").evaluateAll((all) => all.map((panel) => panel.dataset.testid.replace("panel-", "")));
  const setScope = (scope) => staff.node.api("PUT", `${sitePath}/links/${link.id}/scope`, scope);
  const open = (path = "") => guest.page.goto(`${staff.node.url}/${domain}${path}`);

  /** Opens each page that the guest is offered, and asserts that no request has failed. */
  async function assertPages(expected) {
    const tabs = guest.page.locator(".appbar-tabs a");
    await eventually(() => tabs.allInnerTexts(), expected);
    for (const name of expected.toReversed()) {
      await guest.idle();
      await openReport(guest.page, name);
    }
    await guest.idle();
    assert.deepEqual(guest.problems, []);
  }

  test("the default scope shows sales, and hides small groups", async () => {
    const { page } = guest;
    link = await staff.node.post(`${sitePath}/links`, { name: "Agency" });
    await page.goto(link.url);
    await tile(page, "net_revenue", "€90.00");
    assert.deepEqual(await listed(page, "pages"), [
      ["/blog", 7],
      ["/wok", 6],
    ]);
    await page.getByText(en.common.guests.smallGroups).waitFor();
    await checkView(page, "guest-overview");
    await page.getByTestId("goal").selectOption("Purchase");
    await cells(row(page, "devices", "Desktop"), { buyers: "6" });
    await press(page, en.common.panels.search(en.common.panels.pages));
    await page.getByRole("searchbox").fill("WO");
    await eventually(() => listed(page, "pages"), [["/wok", 6]]);
    await row(page, "goals", "Purchase").getByRole("button").click();
    await tile(page, "visitors", "6");
    await assertPages([nav.dashboard, nav.sales, nav.audience, nav.content, nav.explore]);

    await openReport(page, nav.sales);
    await row(page, "products", "Wok").getByRole("button").click();
    await tile(page, "item_revenue", "€90.00");
    await guest.idle();
    await open("?f=is,event:page,/rare&f=is_not,visit:os,Mac&f=is,event:props:product,Wok");
    await page.getByText(en.common.guests.tooFew).waitFor();
    await page.getByTestId("filter").getByRole("button").first().click();
    await page.getByRole("searchbox").fill("blo");
    await page.getByRole("radio", { name: "/blog" }).check();
    await checkView(page, "guest-filter");
    await press(page, en.common.filter.apply);
    await tile(page, "visitors", "7");
    await guest.idle();
    assert.deepEqual(guest.problems, []);
  });

  test("an editor limits the link to a segment and some reports, without sales", async () => {
    const { page } = staff.owner;
    await staff.owner.open(`/${domain}/-/settings/sharing`);
    await press(page, en.records.actOn(en.scope.change, "Agency"));
    const dialog = page.getByRole("dialog");
    await dialog.getByRole("combobox").selectOption(en.scope.segmentNamed("Blog"));
    for (const name of ["sources", "goals", "audience", "funnels"]) await dialog.getByLabel(en.scope.names[name]).uncheck();
    await dialog.getByRole("switch", { name: en.scope.hideSales }).check();
    assert.ok(await dialog.getByLabel(en.scope.names.realtime).isDisabled());
    await checkView(page, "link-scope");
    await press(dialog, en.app.save);
    await page.getByRole("listitem").getByText(en.scope.withoutSales).waitFor();

    await open("/-/sales");
    guest.problems.length = 0;
    await heading(guest.page, en.app.notShared);
    await assertPages([nav.dashboard, nav.content, nav.explore]);
    await tile(guest.page, "visitors", "7");
    await guest.page.getByText(en.common.guests.segment("Blog")).waitFor();
    assert.deepEqual(await panels(), ["devices", "pages", "places"]);
    await checkView(guest.page, "guest-segment");
  });

  test("a scope with every report, or with none, causes no refused request", async () => {
    await setScope({ reports: Object.keys(en.scope.names) });
    await open();
    await assertPages([nav.dashboard, nav.sales, nav.audience, nav.content, nav.explore]);
    await row(guest.page, "products", "Wok").waitFor();
    await guest.reset();
    await setScope({ reports: [] });
    await open();
    await assertPages([nav.dashboard, nav.sales]);
    await tile(guest.page, "net_revenue", "€90.00");
    assert.deepEqual(await panels(), []);
  });

  test("a new link gets the chosen scope", async () => {
    const { page } = staff.owner;
    await page.getByLabel(en.records.links.name).fill("Search team");
    await page.getByText(en.scope.title).click();
    await page.getByLabel(en.scope.names.search_terms).check();
    await page.getByText(en.scope.sensitive).waitFor();
    await press(page, en.records.links.create);
    await page.getByRole("listitem").getByText(en.scope.reportCount(13, 14)).waitFor();
  });

  test("editors are warned of a link from an older version until they limit it", async () => {
    const { page } = staff.owner;
    // This version cannot create such a link, so the responses are changed until a scope is saved.
    let isOld = true;
    const rewrite = (path, change) =>
      page.route(`**${path}`, async (route) =>
        isOld ? route.fulfill({ json: change(await (await route.fetch()).json()) }) : route.continue(),
      );
    await rewrite(sitePath, (site) => ({ ...site, has_unlimited_guests: true }));
    await rewrite(`${sitePath}/links`, ({ links }) => ({ links: links.with(0, { ...links[0], scope: undefined }) }));
    await staff.owner.open(`/${domain}`);
    await page.getByRole("link", { name: en.common.guests.review }).click();
    await page.getByText(en.scope.unlimitedHint).waitFor();
    await checkView(page, "link-unlimited");
    isOld = false;
    await confirm(page, en.records.actOn(en.scope.limit, "Agency"), en.app.save);
    await page.getByText(en.scope.unlimitedHint).waitFor({ state: "detached" });
    await openReport(page, nav.dashboard);
    await tile(page, "visitors", "14");
    assert.equal(await page.getByText(en.common.guests.unlimited).count(), 0);
    await staff.owner.reset();
  });
});

describe("guests", () => {
  let node, host, locked, unlocked;

  before(async () => {
    node = staff.node;
    // The host page is on the same site as the node, so the browser would send the cookie if the frame asked for it.
    host = await startSite(
      "127.0.0.1",
      (path) => `<iframe title="Reports" width="1200" height="800" src="${node.url}${decodeURIComponent(path.slice(1))}"></iframe>`,
    );
    await Promise.all(["owner@shop.test", "stranger@shop.test"].map((email) => addUser(node, email)));
    for (const domain of ["public.test", "private.test"]) {
      await node.post("/api/v1/sites", { domain });
      await node.api("PATCH", `/api/v1/sites/${domain}`, { public: domain === "public.test", embed_origins: [host.url] });
      await addMember(node, `/api/v1/sites/${domain}`, "owner@shop.test", "owner");
      await node.post("/api/v1/events", {
        site: domain,
        events: [..."abcde"].map((id) => ({
          name: "pageview",
          url: `https://${domain}/pricing`,
          user_agent: userAgent,
          visitor: `visitor-${id}`,
        })),
      });
    }
    locked = await node.post("/api/v1/sites/private.test/links", { name: "Bank", password });
    unlocked = await node.post("/api/v1/sites/private.test/links", { name: "Intranet" });
  });

  after(() => host?.stop());

  const report = (scope) => scope.getByTestId("panel-pages").getByText("/pricing");
  const embed = (page, path) => page.goto(`${host.url}/${encodeURIComponent(path)}`);

  async function assertReadOnly(scope) {
    await report(scope).waitFor();
    assert.equal(
      await scope.getByRole("button", { name: oneOf(en.common.actions.share, en.common.actions.alerts, en.common.actions.goal) }).count(),
      0,
    );
    assert.equal(await scope.getByRole("link", { name: oneOf(en.app.nav.settings, en.app.nav.setup) }).count(), 0);
  }

  async function unlock(scope, secret = password) {
    await scope.getByLabel(en.signIn.password).fill(secret);
    await press(scope, en.signIn.unlock);
  }

  test("a link with a password asks for it once", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(locked.url);
    await unlock(page, "not the password");
    await alert(page, en.errors.wrongPassword);
    await checkView(page, "link-password");
    await page.reload();
    await unlock(page);
    await assertReadOnly(page);
    assert.equal(new URL(page.url()).hash, "");
    await page.reload();
    await page.getByText(en.app.shared).waitFor();
    await close();
  });

  test("a signed-in stranger views a public site and a protected link, and stays signed in", async () => {
    const { page, close } = await chromium.merchant();
    const api = await signIn(page, node, "stranger@shop.test");
    await page.goto(`${node.url}/public.test`);
    await assertReadOnly(page);
    await page.goto(locked.url);
    await unlock(page);
    await heading(page, "private.test");
    await assertReadOnly(page);
    assert.equal((await api("GET", "/api/v1/session")).user.email, "stranger@shop.test");
    await close();
  });

  test("a public dashboard needs no cookie, and its owner can sign in from it", async () => {
    const { page, idle, close } = await chromium.merchant();
    await page.goto(`${node.url}/private.test`);
    await heading(page, en.signIn.title);
    await page.goto(`${node.url}/public.test?period=all`);
    await assertReadOnly(page);
    await page.getByTestId("realtime-count").waitFor();
    await idle();
    await checkView(page, "public-dashboard");
    assert.deepEqual(await page.context().cookies(), []);

    await page.getByRole("link", { name: en.app.signIn }).click();
    await submitSignIn(page, "owner@shop.test");
    await page.getByRole("link", { name: en.app.nav.settings }).waitFor();
    assert.equal(page.url(), `${node.url}/public.test?period=all`);
    await close();
  });

  test("the embedded view is read-only and ignores the cookie of a signed-in owner", async () => {
    const { page, close } = await chromium.merchant();
    await signIn(page, node, "owner@shop.test");
    const cookies = await page.context().cookies();
    const sent = [];
    page.on("response", (response) => response.url().includes("/api/") && sent.push(response.request().headerValue("cookie")));
    const frame = page.frameLocator("iframe");

    await embed(page, "/public.test?embed");
    await assertReadOnly(frame);
    assert.equal(await frame.locator(".appbar").count(), 0);
    await report(frame).click();
    await frame.getByTestId("filter").waitFor();
    assert.match(page.frames()[1].url(), /\/public\.test\?embed&f=/);

    await embed(page, "/private.test?embed");
    await heading(frame, en.app.notEmbeddable);
    await embed(page, `/private.test?embed${new URL(locked.url).hash}`);
    await unlock(frame);
    await assertReadOnly(frame);
    await embed(page, `/private.test?embed${new URL(unlocked.url).hash}`);
    await assertReadOnly(frame);
    assert.deepEqual(new Set(await Promise.all(sent)), new Set([null]));
    assert.deepEqual(await page.context().cookies(), cookies);

    await node.delete(`/api/v1/sites/private.test/links/${unlocked.id}`);
    // The view refreshes by itself, so it may notice the revocation before the click.
    const ended = heading(frame, en.app.notEmbeddable);
    await Promise.any([report(frame).click(), ended]);
    await ended;
    await close();
  });

  test("only the embedded view can be framed, and only by the named origins", async (t) => {
    const other = await startSite("127.0.0.1", () => `<iframe src="${node.url}/public.test?embed"></iframe>`);
    t.after(other.stop);
    const { page, close } = await chromium.merchant();
    for (const url of [other.url, `${host.url}/${encodeURIComponent("/public.test")}`]) {
      const refusal = page.waitForEvent("console", (message) => message.text().includes("frame-ancestors"));
      await page.goto(url);
      await refusal;
    }
    await close();
  });
});
