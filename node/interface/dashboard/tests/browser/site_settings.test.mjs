// The settings of a site, as its owner, an editor and a viewer use them.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { addUser, signIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { card, chooseAction, confirm, copyable, flip, saveField } from "./support/controls.mjs";
import { startSmtp } from "./support/smtp.mjs";
import { startStaff } from "./support/staff.mjs";
import { any, de, en, oneOf, pattern, startsWith } from "./support/text.mjs";
import { checkView, hostileName, hostileText } from "./support/views.mjs";
import { eventually } from "./support/wait.mjs";

describe("the settings of a site", () => {
  const domain = "settings.test";
  const path = `/api/v1/sites/${domain}`;

  let staff, smtp, page;

  before(async () => {
    smtp = await startSmtp();
    const settings = { ...smtp.settings, RINGTAIL_WEBHOOK_NETWORKS: "[127.0.0.1]", RINGTAIL_ALERT_CHECK_SECONDS: "1" };
    staff = await startStaff({ roles: ["editor", "viewer"], settings });
    page = staff.owner.page;
    await staff.addSite(domain);
    await staff.send(domain, [
      { visitor: "a", path: "/shoes" },
      { visitor: "a", name: "Purchase", revenue: { amount: 20, currency: "EUR" } },
      { visitor: "b" },
    ]);
    await staff.owner.open(`/${domain}/-/settings`);
  });

  after(async () => {
    await staff?.stop();
    await smtp?.stop();
  });

  const navigation = (page) => page.getByRole("navigation", { name: en.sections.title });
  const go = (name, on = page) => navigation(on).getByRole("link", { name, exact: true }).click();
  const button = (name, on = page) => on.getByRole("button", { name, exact: true });
  const dialog = () => page.getByRole("dialog").last();
  const item = (text) => page.getByRole("listitem").filter({ hasText: text });
  const hostile = (verb) => startsWith(en.records.actOn(verb, `<img${any}`));

  async function assertStored(expected) {
    const site = await staff.node.api("GET", path);
    assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, site[name]])), expected);
  }

  test("each role sees only what it may use", async () => {
    const sections = async (page) => {
      await navigation(page).waitFor();
      return navigation(page).getByRole("link").allTextContents();
    };
    const all = await sections(page);
    const { editor, viewer } = staff;
    await editor.open(`/${domain}/-/settings`);
    const editable = await sections(editor.page);
    assert.deepEqual(
      all.filter((name) => !editable.includes(name)),
      [en.sections.names.sources, en.sections.names.keys, en.sections.names.ownership],
    );
    assert.equal(await editor.page.getByLabel(en.general.aliases.label).isEditable(), false);
    assert.equal(await button(en.general.domain.change, editor.page).count(), 0);
    await go(en.sections.names.sharing, editor.page);
    assert.ok(await editor.page.getByRole("switch").isDisabled());
    await go(en.sections.names.privacy, editor.page);
    await card(editor.page, en.privacy.retention.title).getByText(en.sections.forOwners).waitFor();
    assert.equal(await card(editor.page, en.privacy.erasure.title).count(), 0);
    await flip(editor.page, en.privacy.doNotTrack.label);
    await assertStored({ obey_do_not_track: true });
    await go(en.sections.names.members, editor.page);
    await editor.page.getByText(en.siteMembers.role(en.app.roles.editor)).waitFor();
    assert.equal(await card(editor.page, en.members.members).count(), 0);
    assert.deepEqual(editor.problems, []);
    await editor.open(`/${domain}/-/settings/keys`);
    await editor.page.getByText(en.sections.unavailable).waitFor();

    await viewer.open(`/${domain}`);
    await viewer.page.getByTestId("headline-sales").waitFor();
    await viewer.idle();
    assert.equal(
      await viewer.page
        .getByRole("button", { name: oneOf(en.common.actions.share, en.common.report.events, en.common.panels.makeGoal(any)) })
        .count(),
      0,
    );
    assert.deepEqual(viewer.problems, []);
    await viewer.open(`/${domain}/-/settings`);
    await viewer.page.getByText(en.app.forEditors).waitFor();
  });

  test("aliases, pausing and the time zone are stored", async () => {
    await saveField(page, en.general.aliases.label, "second.test\nthird.test, second.test");
    await flip(page, en.general.pause.label);
    await assertStored({ aliases: ["second.test", "third.test"], paused: true });
    await flip(page, en.general.pause.label);
    await checkView(page, "settings-general");

    await page.getByLabel(en.general.zone.label).selectOption("Europe/Berlin");
    await card(page, en.general.zone.title).getByRole("button", { name: en.app.save }).click();
    await card(page, en.general.zone.title).getByText(en.app.saved).waitFor();
    await page.getByText(pattern(en.general.zone.changing(any, any))).waitFor({ state: "detached" });
    await assertStored({ timezone: "Europe/Berlin", paused: false });
  });

  test("tracking settings are stored", async () => {
    await go(en.sections.names.tracking);
    await flip(page, en.tracking.salesNeedKey.label);
    await assertStored({ sales_need_key: true });
    await saveField(page, en.tracking.timeout.label, "45");
    await page.getByLabel(en.tracking.parameters.label).fill("colour");
    await flip(page, en.tracking.keepSource.label);
    assert.equal(
      await page.getByLabel(en.tracking.parameters.label).inputValue(),
      "colour",
      "saving one setting keeps the input of another",
    );
    await saveField(page, en.tracking.parameters.label, "colour\nsize");
    await saveField(page, en.tracking.propertyKeys.label, "product");
    await flip(page, en.tracking.checkOrigin.label);
    await saveField(page, en.tracking.allowedHosts.label, "pay.test");
    await assertStored({
      visit_timeout_minutes: 45,
      keep_source: true,
      allowed_query_parameters: ["colour", "size"],
      property_keys: ["product"],
      check_origin: true,
      allowed_origins: ["pay.test"],
    });
    await checkView(page, "settings-tracking");
  });

  test("exclusions are stored, and an invalid entry is reported", async () => {
    await go(en.sections.names.exclusions);
    const addresses = card(page, en.exclusions.addresses.title);
    await page.getByLabel(en.exclusions.addresses.label).fill(hostileText);
    await addresses.getByRole("button", { name: en.app.save }).click();
    await addresses.getByRole("alert").waitFor();
    await checkView(page, "settings-exclusions");
    await page.getByLabel(en.exclusions.addresses.label).fill("192.0.2.0/24");
    await button(en.exclusions.addresses.addOwn).click();
    await page.waitForFunction(() => document.querySelector("textarea").value.endsWith("\n127.0.0.1"));
    await saveField(page, en.exclusions.addresses.label, "192.0.2.0/24");
    for (const country of ["France", "Japan"]) {
      await page.getByLabel(en.exclusions.countries.label, { exact: true }).selectOption(country);
      await button(en.exclusions.countries.add).click();
      await item(country).waitFor();
    }
    await button(en.records.actOn(en.records.remove, "France")).click();
    await item("France").waitFor({ state: "detached" });
    await saveField(page, en.exclusions.pages.label, "/admin/**\n/a,b");
    await saveField(page, en.exclusions.hosts.label, "staging.settings.test");
    await saveField(page, en.exclusions.ignored.label, "bank.test");
    await saveField(page, en.exclusions.counted.label, "paypal.com");
    await assertStored({
      excluded_addresses: ["192.0.2.0/24"],
      excluded_countries: ["JP"],
      excluded_paths: ["/admin/**", "/a,b"],
      excluded_hosts: ["staging.settings.test"],
      ignored_referrers: ["bank.test"],
      counted_referrers: ["paypal.com"],
    });
  });

  test("goals, segments and notes can be created and removed, and their names stay text", async () => {
    await go(en.sections.names.goals);
    await button(en.records.goals.add).click();
    await dialog().getByLabel(en.records.goals.targets.event, { exact: true }).fill("Purchase");
    await dialog().getByLabel(en.records.optionalName).fill(hostileName);
    await button(en.records.goals.create).click();
    await card(page, en.goals.goals).getByText(hostileText).waitFor();

    await button(en.goals.newSegment).click();
    await dialog().getByLabel(en.common.segment.label).fill(hostileName);
    await button(en.goals.addFilter).click();
    await dialog().getByLabel(en.common.filter.by).selectOption("event:page");
    await dialog().getByRole("checkbox", { name: "/shoes" }).check();
    await button(en.common.filter.apply).click();
    await checkView(page, "settings-segment");
    await dialog().getByRole("button", { name: en.app.save }).click();
    await item(en.common.filter.sentence("is", en.common.dimensions["event:page"], "/shoes")).waitFor();

    await button(en.records.notes.new).click();
    await dialog().getByLabel(en.records.notes.text).fill(hostileName);
    await dialog().getByLabel(en.records.notes.link).fill("javascript:alert(1)");
    await button(en.records.notes.add).click();
    await dialog().getByRole("alert").waitFor();
    await dialog().getByLabel(en.records.notes.link).fill("https://settings.test/sale");
    await button(en.records.notes.add).click();
    await card(page, en.records.notes.title).getByRole("link", { name: "https://settings.test/sale" }).waitFor();
    await checkView(page, "settings-goals");

    await staff.viewer.open(`/${domain}?f=is,segment,${(await staff.node.api("GET", `${path}/segments`)).segments[0].id}`);
    await staff.viewer.page.getByTestId("panel-goals").getByText(hostileText).waitFor();
    await checkView(staff.viewer.page, "dashboard-hostile");

    await page.getByRole("button", { name: hostile(en.goals.edit) }).click();
    await dialog().getByLabel(en.common.segment.label).fill("Shoes");
    await page.keyboard.press("Enter");
    await item("Shoes").filter({ hasNotText: hostileText }).waitFor();
    for (const [name, kind, empty] of [
      [en.goals.goals, "goals", en.goals.noGoals],
      [en.records.notes.title, "annotations", en.records.notes.none],
    ]) {
      await card(page, name).getByRole("button", { name: en.records.remove }).click();
      await dialog().getByRole("button", { name: en.records.remove }).click();
      await card(page, name).getByText(empty).waitFor();
      assert.deepEqual((await staff.node.api("GET", `${path}/${kind}`))[kind], []);
    }
  });

  test("an alert can be tested and muted, and an email report is sent", async (context) => {
    const receiver = createServer(async (request, response) => {
      receiver.emit("posted", await json(request));
      response.end();
    });
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    context.after(() => receiver.close().closeAllConnections());

    await go(en.sections.names.alerts);
    await button(en.alerts.new.alerts).click();
    await dialog().getByLabel(en.records.optionalName).fill(hostileName);
    await dialog().getByLabel(en.common.metrics.label).selectOption(en.common.metrics.sales);
    await dialog().getByLabel(en.alerts.segment).selectOption("Shoes");
    await dialog().getByLabel(en.records.alerts.webhook).fill(`http://127.0.0.1:${receiver.address().port}/hook`);
    await dialog().getByText(en.records.moreOptions).click();
    await dialog().getByLabel(en.records.alerts.percent).fill("35");
    await dialog().getByLabel(en.records.alerts.currency).fill("eur");
    await checkView(page, "settings-new-alert");
    await button(en.records.alerts.add).click();
    const posted = once(receiver, "posted");
    await page.getByRole("button", { name: hostile(en.records.alerts.test) }).click();
    assert.equal((await posted)[0].is_test, true);
    await page.getByText(en.records.alerts.testSent).waitFor();
    await page.getByText(en.records.alerts.details).click();
    await button(en.records.alerts.muteForDay).click();
    await page.getByText(pattern(en.records.alerts.mutedUntil(any))).waitFor();
    const [alert] = (await staff.node.api("GET", `${path}/alerts`)).alerts;
    assert.deepEqual([alert.metric, alert.change_percent_min, alert.currency, alert.state], ["total_revenue", 35, "EUR", "muted"]);
    assert.match(JSON.stringify(alert.filters), /\/shoes/);
    assert.equal(await copyable(page, en.records.alerts.secret), alert.webhook_secret);

    await button(en.alerts.new.reports).click();
    await dialog().getByLabel(en.records.alerts.mail).fill("boss@staff.test");
    await button(en.records.alerts.add).click();
    assert.match((await smtp.next("boss@staff.test")).text, /settings\.test/);
    await card(page, en.alerts.reports)
      .getByText(startsWith(en.records.alerts.sent(any)))
      .waitFor();
    await checkView(page, "settings-alerts");
    await confirm(page, en.records.actOn(en.records.remove, en.records.alerts.kinds.week), en.records.remove);
    await page.getByText(en.alerts.noReports).waitFor();
  });

  test("a key is shown once, works until it is revoked, and a long list is paged", async () => {
    await go(en.sections.names.keys);
    await button(en.keys.new).click();
    await dialog().getByLabel(en.keys.name).fill(hostileName);
    await dialog().getByLabel(en.keys.scope).selectOption(en.keys.scopes.read);
    await dialog().getByLabel(en.records.links.expiry).selectOption(en.records.links.inDays(30));
    await button(en.keys.create).click();
    const secret = await copyable(page, en.keys.secret);
    const status = async () => (await fetch(staff.node.url + path, { headers: { Authorization: `Bearer ${secret}` } })).status;
    assert.equal(await status(), 200);
    await item(hostileText)
      .filter({ hasText: pattern(en.records.links.expires(any)) })
      .waitFor();
    await checkView(page, "settings-keys");
    await confirm(page, hostile(en.records.revoke), en.records.revoke);
    await item(hostileText).filter({ hasText: en.keys.revoked }).waitFor();
    assert.equal(await status(), 401);

    await Promise.all(
      Array.from({ length: 26 }, (_, at) => staff.node.post("/api/v1/keys", { site: domain, scope: "write", name: `Till ${at}` })),
    );
    await page.reload();
    await button(en.app.showMore).click();
    await item("Till").nth(25).waitFor();
    assert.ok(!(await page.content()).includes(secret));
  });

  test("privacy settings are stored, and a shorter retention needs confirmation", async () => {
    await go(en.sections.names.privacy);
    await flip(page, en.privacy.consent.label);
    const { mask_urls } = await staff.node.api("GET", path);
    await flip(page, en.privacy.mask.label);
    await page.getByLabel(en.privacy.retention.label).fill("400");
    await page.keyboard.press("Enter");
    await dialog().getByText(en.privacy.retention.warning).waitFor();
    await assertStored({ require_consent: true, mask_urls: !mask_urls, archive_days: 0 });
    await button(en.privacy.retention.confirm).click();
    await page.getByText(en.privacy.retention.current(400)).waitFor();
    await checkView(page, "settings-privacy");
    await saveField(page, en.privacy.retention.label, "");
    await assertStored({ archive_days: 0 });
  });

  test("visits that an old retention keeps are deleted only after their own confirmation", async () => {
    const { keptVisits, retention } = en.privacy;
    await staff.node.api("PATCH", path, { archive_days: 400 });
    await staff.owner.open(`/${domain}/-/settings/privacy`);
    await page.getByText(retention.current(400)).waitFor();
    assert.equal(await page.getByText(keptVisits.notice).count(), 0);

    // Only an upgrade turns the setting on, so it is added to the responses.
    const patches = [];
    await page.route(`**${path}`, async (route) => {
      if (route.request().method() === "PATCH") patches.push(route.request().postDataJSON());
      const response = await route.fetch();
      await route.fulfill({
        response,
        json: { ...(await response.json()), keep_visits: !patches.some((patch) => "keep_visits" in patch) },
      });
    });
    try {
      await staff.node.api("PATCH", `${path}/quota`, { retention_days: 300 });
      await page.reload();
      await page.getByText(retention.current(300)).waitFor();
      await staff.owner.idle();
      assert.equal(await page.getByText(keptVisits.notice).count(), 0, "the shorter retention of the quota deletes the visits");
      await staff.node.api("PATCH", `${path}/quota`, { retention_days: null });

      await page.reload();
      await page.getByText(keptVisits.notice).waitFor();
      await checkView(page, "settings-kept-visits");
      await saveField(page, retention.label, "500");
      await page.getByText(keptVisits.current(500)).waitFor();
      await button(keptVisits.button).click();
      await dialog().getByText(keptVisits.warning).waitFor();
      assert.deepEqual(patches, [{ archive_days: 500 }]);
      await button(keptVisits.confirm).click();
      await page.getByText(retention.current(500)).waitFor();
      assert.equal(await page.getByText(keptVisits.notice).count(), 0);
      assert.deepEqual(patches, [{ archive_days: 500 }, { keep_visits: false }]);
    } finally {
      await page.unrouteAll({ behavior: "ignoreErrors" });
      await staff.node.api("PATCH", path, { archive_days: 0 });
    }
  });

  test("the usage shows the share of the monthly limit", async () => {
    await staff.node.api("PATCH", `${path}/quota`, { events_per_month: 10 });
    await go(en.sections.names.usage);
    await page.getByText(en.usage.share("30%", 10)).waitFor();
    await page.getByRole("row", { name: `${en.usage.limits.events_per_month} 10` }).waitFor();
    await checkView(page, "settings-usage");
    await page.getByLabel(en.usage.month, { exact: true }).selectOption({ index: 1 });
    await page.getByTestId("usage-events").filter({ hasText: /^0$/ }).waitFor();
  });

  test("every section fits a phone in German", async () => {
    await page.evaluate(() => localStorage.setItem("ringtail.language", "de"));
    await page.setViewportSize({ width: 390, height: process.env.SCREENSHOTS ? 1700 : 844 });
    await page.reload();
    const links = page.getByRole("navigation", { name: de.sections.title }).getByRole("link");
    await links.first().waitFor();
    for (const link of [...(await links.all()), page.getByRole("link", { name: de.app.nav.setup })]) {
      const name = (await link.getAttribute("href")).split("/").at(-1);
      await link.click();
      await page.locator(".box").first().waitFor();
      await staff.owner.idle();
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), name);
      if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/german-${name}.png` });
    }
    await page.evaluate(() => localStorage.removeItem("ringtail.language"));
    await page.setViewportSize({ width: 1280, height: 900 });
  });

  test("members are listed, and an editor and a viewer can leave", async () => {
    await staff.owner.open(`/${domain}/-/settings/members`);
    await card(page, en.members.members).getByText(staff.editor.email).waitFor();
    assert.equal(await button(en.records.leave.confirm).count(), 0, "a member of the team leaves the team instead");
    await checkView(page, "settings-members");
    const { editor, viewer } = staff;
    await editor.open(`/${domain}/-/settings/members`);
    await confirm(editor.page, en.records.leave.confirm, en.records.leave.confirm);
    await viewer.open(`/${domain}`);
    await chooseAction(viewer.page, en.common.actions.leave);
    await viewer.page.getByRole("dialog").getByRole("button", { name: en.records.leave.confirm }).click();
    await viewer.page.waitForURL(staff.node.url + "/");
    assert.deepEqual((await staff.node.api("GET", `${path}/members`)).members, []);
  });

  test("an operator can move a site to any team, and mail a transfer invitation", async () => {
    await staff.viewer.api("POST", "/api/v1/teams", { name: "Agency" });
    await staff.node.post("/api/v1/sites", { domain: "teamless.test" });
    const { page, close } = await chromium.merchant();
    await page.goto(`${staff.node.url}/teamless.test/-/settings/ownership#token=${staff.node.token}`);
    await page.getByLabel(en.ownership.teams.search).fill("agen");
    await page.getByRole("listitem").filter({ hasText: staff.owner.email }).waitFor({ state: "detached" });
    await page.waitForFunction(() => !document.querySelector(".is-loading"));
    await confirm(page, en.records.actOn(en.ownership.teams.move, "Agency"), en.ownership.teams.confirm);
    assert.equal((await staff.viewer.api("GET", "/api/v1/sites/teamless.test")).role, "owner");
    await button(en.ownership.person.start, page).click();
    await page.getByLabel(en.ownership.person.email).fill(staff.editor.email);
    await button(en.ownership.person.send, page).click();
    await page.getByText(en.ownership.person.sent(staff.editor.email)).waitFor();
    const token = new URL(await smtp.nextLink(staff.editor.email)).hash.slice(1);
    assert.equal((await staff.node.post("/api/v1/account-links/inspect", { token })).offer.transfer, true);
    await close();
  });

  test("a site can be renamed, moved to another team, handed to another person and deleted", async () => {
    await staff.owner.api("POST", "/api/v1/teams", { name: hostileName });
    await staff.addSite("old.test");
    await staff.owner.open("/old.test/-/settings");
    await button(en.general.domain.change).click();
    await dialog().getByLabel(en.general.domain.label).fill("new.test");
    await page.keyboard.press("Enter");
    await page.waitForURL("**/new.test/-/settings");
    assert.equal(await page.getByLabel(en.general.aliases.label).inputValue(), "old.test");

    await go(en.sections.names.ownership);
    const { team } = await staff.node.api("GET", "/api/v1/sites/new.test");
    await confirm(page, pattern(en.records.actOn(en.ownership.teams.move, any)), en.ownership.teams.confirm);
    await page.getByText(pattern(en.ownership.teams.moved(any))).waitFor();
    assert.notEqual((await staff.node.api("GET", "/api/v1/sites/new.test")).team.id, team.id);
    await button(en.ownership.person.start).click();
    await dialog().getByLabel(en.ownership.person.email).waitFor();
    await button(en.ownership.person.createLink).click();
    const link = await copyable(page, en.ownership.person.link);
    await checkView(page, "settings-ownership");
    await staff.editor.api("POST", "/api/v1/account/invitations", { token: new URL(link).hash.slice(1) });
    await page.reload();
    await page.getByText(en.app.noSuchSite("new.test")).waitFor();

    const heir = staff.editor.page;
    await staff.editor.open("/new.test/-/settings/ownership");
    await button(en.ownership.delete.title, heir).click();
    assert.ok(await button(en.ownership.delete.confirm, heir).isDisabled());
    await heir.getByLabel(en.app.typeToConfirm("new.test")).fill("new.test");
    await button(en.ownership.delete.confirm, heir).click();
    await heir.waitForURL(staff.node.url + "/");
    await assert.rejects(staff.node.api("GET", "/api/v1/sites/new.test"), /404/);
    await card(heir, en.home.deleted.title).getByText("new.test", { exact: true }).waitFor();
  });

  describe("the deletion of a user's only site", () => {
    const domain = "only.test";
    const path = `/api/v1/sites/${domain}`;
    const text = en.home.deleted;

    let user, page, api, site;

    before(async () => {
      await addUser(staff.node, "single@staff.test");
      user = await chromium.merchant({ timezoneId: "UTC" });
      page = user.page;
      api = await signIn(page, staff.node, "single@staff.test");
      site = await api("POST", "/api/v1/sites", { domain });
      await staff.send(domain, [{ visitor: "a" }, { visitor: "b" }]);
      await eventually(() => staff.total(domain, "pageviews"), 2);
    });

    after(() => user?.close());

    const deletedSites = async () => (await api("GET", "/api/v1/deleted-sites")).sites;
    const deletedCard = () => card(page, text.title);

    /** Opens a dialog that asks for the domain, checks its warning, and confirms it. */
    async function confirmWithDomain(opener, { warning, confirm }) {
      await button(opener, page).click();
      const dialog = page.getByRole("dialog");
      await dialog.getByText(warning).waitFor();
      assert.ok(await button(confirm, dialog).isDisabled());
      await dialog.getByLabel(en.app.typeToConfirm(domain)).fill(domain);
      await button(confirm, dialog).click();
      await dialog.waitFor({ state: "detached" });
    }

    async function deleteSite() {
      await page.goto(`${staff.node.url}/${domain}/-/settings/ownership`);
      await confirmWithDomain(en.ownership.delete.title, en.ownership.delete);
    }

    test("the first-use page lists the site with the date of its erasure", async () => {
      await deleteSite();
      await page.getByRole("heading", { name: en.home.welcome }).waitFor();
      await assert.rejects(staff.node.api("GET", path), /404/);
      const [deleted, ...others] = await deletedSites();
      assert.deepEqual([deleted.id, deleted.domain, others], [site.id, domain, []]);
      const erased = new Date(deleted.restorable_until);
      assert.equal(erased - new Date(deleted.deleted), 7 * 86_400_000);
      // The abbreviations of months differ between versions of ICU.
      const date = `${erased.getUTCDate()} ${any} ${erased.getUTCFullYear()}${any}${erased.toISOString().slice(11, 16)}`;
      await deletedCard()
        .getByRole("listitem")
        .filter({ hasText: domain })
        .getByText(pattern(text.erasedOn(date)))
        .waitFor();
      await checkView(page, "home-deleted-sites");
    });

    test("another user sees no deleted sites, and a read key does not request them", async () => {
      await staff.viewer.open("/");
      await staff.viewer.page.getByRole("link", { name: "teamless.test" }).waitFor();
      await staff.viewer.idle();
      assert.equal(await card(staff.viewer.page, text.title).count(), 0);

      const { secret } = await staff.node.cli("key", "add", "--scope", "read");
      const reader = await chromium.merchant();
      await reader.page.goto(`${staff.node.url}/#token=${secret}`);
      await reader.page.getByRole("link", { name: "teamless.test" }).waitFor();
      await reader.idle();
      assert.equal(await reader.page.getByRole("alert").count(), 0);
      assert.deepEqual(
        reader.requested.filter((url) => url.includes("/api/v1/deleted-sites")),
        [],
      );
      await reader.close();
    });

    test("the site is restored with its history once its domain is available", async () => {
      await staff.node.post("/api/v1/sites", { domain });
      await button(text.restoreSite(domain), page).click();
      await deletedCard().getByRole("alert").getByText(text.domainTaken(domain)).waitFor();
      await staff.node.post(`${path}/delete-restorably`, {});

      await button(text.restoreSite(domain), page).click();
      await page.getByRole("link", { name: domain }).waitFor();
      await user.idle();
      assert.equal(await deletedCard().count(), 0);
      assert.deepEqual(await deletedSites(), []);
      assert.equal((await api("GET", path)).id, site.id);
      assert.equal(await staff.total(domain, "pageviews"), 2);
    });

    test("a site that is deleted now can no longer be restored", async () => {
      await deleteSite();
      await confirmWithDomain(text.purgeSite(domain), text);
      await deletedCard().waitFor({ state: "detached" });
      assert.deepEqual(await deletedSites(), []);
      await assert.rejects(api("POST", `/api/v1/deleted-sites/${site.id}/restore`), /returned 404/);
    });

    test("before an upgrade is complete, a permanent deletion needs its own confirmation", async () => {
      const { id } = await api("POST", "/api/v1/sites", { domain });
      const error = "the command requires feature level 8 on all nodes, but the ring is at 7; upgrade all nodes first";
      await page.route(/\/delete-restorably$/, (route) => route.fulfill({ status: 409, json: { error, kind: "conflict" } }));
      await deleteSite();
      await page.getByRole("alert").getByText(en.ownership.delete.needsUpgrade).waitFor();
      assert.equal((await api("GET", path)).id, id);
      await checkView(page, "settings-permanent-deletion");

      await confirmWithDomain(en.ownership.deletePermanently.button, en.ownership.deletePermanently);
      await page.waitForURL(staff.node.url + "/");
      await assert.rejects(staff.node.api("GET", path), /404/);
      assert.deepEqual(await deletedSites(), []);
    });
  });
});
