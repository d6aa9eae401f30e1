// Shared links, public dashboards, and the dashboard in a frame of another site.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addMember, addUser, password, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { confirm, copyable, flip, saveField } from "./support/controls.mjs";
import { startSite } from "./support/site.mjs";
import { startStaff, userAgent } from "./support/staff.mjs";
import { any, en, oneOf, pattern } from "./support/text.mjs";
import { alert, checkView, heading, hostileName, hostileText, press } from "./support/views.mjs";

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
    await addVisitor();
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
    await page.getByRole("button", { name: en.sharing.public.confirm }).click();
    const address = await copyable(page, en.sharing.public.address);
    embedCode = await copyable(page, en.sharing.embed.code);
    await checkView(page, "settings-sharing");

    const guest = await chromium.merchant();
    await guest.page.goto(address);
    await assertLiveAndReadOnly(guest.page);
    await checkView(guest.page, "public-dashboard");
    await guest.page.goto(portal.url);
    await assertLiveAndReadOnly(guest.page.frameLocator("iframe"));

    await flip(page, en.sharing.public.label);
    await guest.page.reload();
    await guest.page.frameLocator("iframe").getByText(en.app.notEmbeddable).waitFor();
    await guest.close();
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
        events: [{ name: "pageview", url: `https://${domain}/pricing`, user_agent: userAgent }],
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
