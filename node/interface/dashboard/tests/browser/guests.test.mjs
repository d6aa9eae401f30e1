// Links with a password, public dashboards and the embedded view.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { addMember, addUser, password, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { startNode } from "./support/node.mjs";
import { startSite } from "./support/site.mjs";
import { alert, checkView, heading, press } from "./support/views.mjs";

describe("guests", () => {
  const user_agent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36";
  let node, host, locked, unlocked;

  before(async () => {
    node = await startNode();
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
      await node.post("/api/v1/events", { site: domain, events: [{ name: "pageview", url: `https://${domain}/pricing`, user_agent }] });
    }
    locked = await node.post("/api/v1/sites/private.test/links", { name: "Bank", password });
    unlocked = await node.post("/api/v1/sites/private.test/links", { name: "Intranet" });
  });

  after(() => Promise.all([node?.kill(), host?.stop()]));

  const report = (scope) => scope.getByTestId("panel-pages").getByText("/pricing");
  const embed = (page, path) => page.goto(`${host.url}/${encodeURIComponent(path)}`);

  async function assertReadOnly(scope) {
    await report(scope).waitFor();
    assert.equal(await scope.getByRole("button", { name: /^(Share|Alerts|New goal)$/ }).count(), 0);
    assert.equal(await scope.getByRole("link", { name: /^(Settings|Setup)$/ }).count(), 0);
  }

  async function unlock(scope, secret = password) {
    await scope.getByLabel("Password").fill(secret);
    await press(scope, "View dashboard");
  }

  test("a link with a password asks for it once", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(locked.url);
    await unlock(page, "not the password");
    await alert(page, "The password is incorrect.");
    await checkView(page, "link-password");
    await page.reload();
    await unlock(page);
    await assertReadOnly(page);
    assert.equal(new URL(page.url()).hash, "");
    await page.reload();
    await page.getByText("Shared link, view only").waitFor();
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
    await heading(page, "Sign in to Ringtail");
    await page.goto(`${node.url}/public.test?period=all`);
    await assertReadOnly(page);
    await page.getByTestId("realtime-count").waitFor();
    await idle();
    await checkView(page, "public-dashboard");
    assert.deepEqual(await page.context().cookies(), []);

    await page.getByRole("link", { name: "Sign in" }).click();
    await submitSignIn(page, "owner@shop.test");
    await page.getByRole("link", { name: "Settings" }).waitFor();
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
    await heading(frame, "This dashboard is not available");
    await embed(page, `/private.test?embed${new URL(locked.url).hash}`);
    await unlock(frame);
    await assertReadOnly(frame);
    await embed(page, `/private.test?embed${new URL(unlocked.url).hash}`);
    await assertReadOnly(frame);
    assert.deepEqual(new Set(await Promise.all(sent)), new Set([null]));
    assert.deepEqual(await page.context().cookies(), cookies);

    await node.delete(`/api/v1/sites/private.test/links/${unlocked.id}`);
    // The view refreshes by itself, so it may notice the revocation before the click.
    const ended = heading(frame, "This dashboard is not available");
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
