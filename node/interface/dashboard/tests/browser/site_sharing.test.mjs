// Shared links, the public dashboard, and the dashboard in a frame of another site.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { chromium } from "./support/browser.mjs";
import { confirm, copyable, flip, saveField } from "./support/controls.mjs";
import { startSite } from "./support/site.mjs";
import { startStaff } from "./support/staff.mjs";
import { checkView, hostileName, hostileText } from "./support/views.mjs";

describe("sharing a dashboard", () => {
  const domain = "shared.test";

  let staff, page, portal, stranger;
  let embedCode = "";
  let visitors = 0;

  const addVisitor = () => staff.send(domain, [{ visitor: `visitor ${++visitors}`, path: "/" + hostileText }]);

  before(async () => {
    staff = await startStaff();
    page = staff.owner.page;
    await staff.addSite(domain);
    await addVisitor();
    const html = () => `<!doctype html><link rel="icon" href="data:,">${embedCode}`;
    [portal, stranger] = await Promise.all([startSite("portal.test", html), startSite("stranger.test", html)]);
  });

  after(async () => {
    await staff?.stop();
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
    assert.equal(await view.getByRole("button", { name: /Share|More actions|All events|a goal$/ }).count(), 0);
    assert.equal(await view.getByRole("link", { name: /Settings|Setup/ }).count(), 0);
    await addVisitor();
    await view
      .getByTestId("realtime-count")
      .filter({ hasText: String(visitors) })
      .waitFor();
  }

  test("a link with a password opens only with that password, until it is revoked", async () => {
    await staff.owner.open(`/${domain}`);
    await page.getByRole("button", { name: "Share", exact: true }).click();
    await page.getByLabel("Who is it for?").fill(hostileName);
    await page.getByLabel("Expires").selectOption("In 7 days");
    await page.getByLabel("Password (optional)").fill("amber ladder comet");
    await page.getByRole("button", { name: "Create link" }).click();
    const link = await copyable(page, "New link");
    await page.getByRole("listitem").filter({ hasText: "Password" }).filter({ hasText: "Expires on" }).waitFor();
    await checkView(page, "share-dialog");

    const guest = await chromium.merchant();
    await guest.page.goto(link);
    const password = guest.page.getByLabel("Password", { exact: true });
    await password.fill("wrong password");
    await password.press("Enter");
    await guest.page.getByRole("alert").waitFor();
    await password.fill("amber ladder comet");
    await password.press("Enter");
    await assertLiveAndReadOnly(guest.page);

    await confirm(page, /^Revoke “<img/, "Revoke");
    assert.equal(await page.getByRole("group", { name: "New link" }).count(), 0);
    await guest.page.reload();
    await guest.page.getByLabel("Email address").waitFor();
    await guest.close();
  });

  test("a shared link is shown in a frame of an allowed site without cookies, and refused elsewhere", async () => {
    await staff.owner.open(`/${domain}/-/settings/sharing`);
    await saveField(page, "Sites that may embed the dashboard", portal.url);
    await page.getByText("Create a shared link above").waitFor();
    await page.getByLabel("Who is it for?").fill("Portal");
    await page.getByRole("button", { name: "Create link" }).click();
    embedCode = await copyable(page, "Embed code");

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
    await page.getByRole("switch", { name: "Make the dashboard public" }).click();
    await page.getByRole("button", { name: "Make public" }).click();
    const address = await copyable(page, "Public address");
    embedCode = await copyable(page, "Embed code for the public dashboard");
    await checkView(page, "settings-sharing");

    const guest = await chromium.merchant();
    await guest.page.goto(address);
    await assertLiveAndReadOnly(guest.page);
    await checkView(guest.page, "public-dashboard");
    await guest.page.goto(portal.url);
    await assertLiveAndReadOnly(guest.page.frameLocator("iframe"));

    await flip(page, "Make the dashboard public");
    await guest.page.reload();
    await guest.page.frameLocator("iframe").getByText("This dashboard is not available").waitFor();
    await guest.close();
  });
});
