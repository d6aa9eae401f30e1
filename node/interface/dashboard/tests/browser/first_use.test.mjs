// A service with open sign-up: from the operator's link and the sign-up page to the first counted visit.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { brotliCompressSync, constants } from "node:zlib";
import { addUser, password, signIn, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { startDns } from "./support/dns.mjs";
import { freePort, startNode } from "./support/node.mjs";
import { startSite } from "./support/site.mjs";
import { startSmtp } from "./support/smtp.mjs";
import { userAgent } from "./support/staff.mjs";
import { en, prose } from "./support/text.mjs";
import { alert, checkView, copyField, heading, press } from "./support/views.mjs";

describe("first use", () => {
  let node, smtp, dns;

  before(async () => {
    smtp = await startSmtp();
    dns = await startDns();
    node = await startNode({ port: await freePort(), settings: { ...smtp.settings, ...dns.settings, RINGTAIL_SIGN_UP: "open" } });
  });

  after(() => Promise.all([node?.kill(), smtp?.stop(), dns?.stop()]));

  test("the printed link creates the operator's account once", async () => {
    const { page, close } = await chromium.merchant();
    await page.goto(node.url);
    await page.getByText(prose(en.signIn.firstAccount)).waitFor();
    await checkView(page, "sign-in-key");

    await page.goto(node.setupUrl);
    await page.getByLabel(en.signIn.email).fill("operator@stats.test");
    await page.getByLabel(en.signIn.password).fill("password1");
    await press(page, en.link.submit.setup);
    await alert(page, en.errors.codes.weak_password);
    await checkView(page, "link-setup");
    await page.getByLabel(en.signIn.password).fill(password);
    await press(page, en.link.submit.setup);
    await heading(page, en.home.welcome);
    assert.equal(page.url(), `${node.url}/`);
    await checkView(page, "home-first-use");
    assert.equal((await node.api("GET", "/api/v1/users")).users[0].operator, true);

    await page.goto(node.setupUrl);
    await heading(page, en.link.invalidTitle);
    await checkView(page, "link-invalid");
    await close();
  });

  test("a merchant gets from the sign-up page to the first counted visit", async (t) => {
    const email = "owner@first-shop.test";
    const { page, problems, close } = await chromium.merchant({ timezoneId: "America/Chicago" });
    let clicks = 0;
    await page.exposeFunction("countClick", () => clicks++);
    await page.addInitScript(() => addEventListener("click", () => window.countClick(), true));
    const started = performance.now();

    await page.goto(`${node.url}/-/sign-up`);
    await page.getByLabel(en.signIn.email).fill(email);
    await press(page, en.link.signUp.submit);
    await heading(page, en.link.sentTitle);
    const link = await smtp.nextLink(email);
    await page.goto(link);
    await page.getByLabel(en.signIn.password).fill(password);
    await press(page, en.link.submit.sign_up);
    await page.getByLabel(en.home.address).fill("https://www.First-Shop.test:8443/products/scarf?utm_source=mail");
    await press(page, en.app.nav.addSite);
    await page.waitForURL(`${node.url}/first-shop.test/-/setup`);

    const snippet = await page.locator("code", { hasText: "<script" }).first().innerText();
    const shop = await startSite("first-shop.test", () => `<!doctype html><html><head>${snippet}</head><body>Shop</body></html>`);
    t.after(shop.stop);
    const visitor = await chromium.visitor();
    await (await visitor.newPage()).goto(shop.url);
    await page.getByRole("link", { name: en.setup.check.openDashboard }).click();
    await page.getByTestId("realtime-count").getByText("1", { exact: true }).waitFor();
    t.diagnostic(`${clicks} clicks, one mailed link, three typed fields and ${((performance.now() - started) / 1_000).toFixed(1)} s`);

    assert.equal((await node.api("GET", "/api/v1/sites/first-shop.test")).timezone, "America/Chicago");
    assert.deepEqual((await node.query({ site_id: "first-shop.test", metrics: ["visitors"], date_range: "day" })).results[0].metrics, [1]);
    const unexpected = problems.filter((problem) => !problem.includes("401"));
    assert.deepEqual(unexpected, [], "only the check for a session fails");
    await page.goto(link);
    await heading(page, en.link.invalidTitle);
    await Promise.all([visitor.close(), close()]);
  });

  test("a mailed link resets a password once, and the form does not reveal whether an account exists", async () => {
    const email = "forgetful@shop.test";
    await addUser(node, email);
    const { page, close } = await chromium.merchant();
    await page.goto(node.url);
    await heading(page, en.signIn.title);
    await checkView(page, "sign-in");
    await page.getByRole("link", { name: en.signIn.signUp }).click();
    await heading(page, en.link.signUp.title);
    await checkView(page, "sign-up");
    await page.goBack();
    await page.getByRole("link", { name: en.signIn.forgot }).click();
    await heading(page, en.link.reset.title);
    for (const address of ["unknown@shop.test", email]) {
      await page.getByLabel(en.signIn.email).fill(address);
      await press(page, en.link.reset.submit);
      await page.getByText(en.link.reset.sent(address)).waitFor();
      if (address !== email) await press(page, en.link.otherAddress);
    }
    await checkView(page, "forgot-password-sent");

    const link = await smtp.nextLink(email);
    await page.goto(link);
    await page.getByLabel(en.signIn.newPassword).fill("another quiet harbour 12");
    await checkView(page, "link-reset");
    await press(page, en.link.submit.reset);
    await heading(page, en.home.welcome);
    await page.context().clearCookies();
    await page.goto(link);
    await heading(page, en.link.invalidTitle);
    await page.getByRole("link", { name: en.signIn.submit }).click();
    await submitSignIn(page, email);
    await alert(page, en.errors.codes.wrong_password);
    await submitSignIn(page, email, "another quiet harbour 12");
    await heading(page, en.home.welcome);
    await close();
  });

  test("an international address becomes a domain, and invalid or known addresses are explained", async () => {
    await addUser(node, "books@shop.test");
    const { page, close } = await chromium.merchant();
    await signIn(page, node, "books@shop.test");
    const add = async (address) => {
      await page.goto(`${node.url}/-/sites/new`);
      await page.getByLabel(en.home.address).fill(address);
      await press(page, en.app.nav.addSite);
    };
    await add("javascript:alert(1)");
    await alert(page, en.home.invalidAddress);
    await add("bücher.test/neu");
    await page.waitForURL(`${node.url}/xn--bcher-kva.test/-/setup`);
    await add("http://www.bücher.test");
    await page.getByText(en.home.exists("xn--bcher-kva.test")).waitFor();
    await checkView(page, "new-site");
    await close();
  });

  test("a DNS record proves a domain that another team has added", async () => {
    const [earlier, owner] = [await chromium.merchant(), await chromium.merchant()];
    const { page } = owner;
    await Promise.all(["earlier@shop.test", "owner@claimed.test"].map((email) => addUser(node, email)));
    const earlierApi = await signIn(earlier.page, node, "earlier@shop.test");
    await earlierApi("POST", "/api/v1/sites", { domain: "claimed.test" });
    const ownerApi = await signIn(page, node, "owner@claimed.test");

    await page.goto(node.url);
    await page.getByLabel(en.home.address).fill("claimed.test");
    await press(page, en.app.nav.addSite);
    await press(page, en.home.proof.verify);
    await alert(page, en.errors.codes.domain_not_proved);
    await checkView(page, "new-site-proof");
    await dns.publish({ [await copyField(page, en.home.proof.dns)]: await copyField(page, en.home.proof.code) });
    await press(page, en.home.proof.verify);
    await page.waitForURL(`${node.url}/claimed.test/-/setup`);
    assert.equal((await ownerApi("GET", "/api/v1/sites/claimed.test")).role, "owner");
    assert.match((await earlierApi("GET", "/api/v1/sites")).sites[0].domain, /\.invalid$/);
    await Promise.all([earlier.close(), owner.close()]);
  });

  /** Opens a page for a new user who owns a site. */
  async function openAsOwner(t, domain) {
    await addUser(node, `owner@${domain}`);
    const { page, close } = await chromium.merchant();
    t.after(close);
    const api = await signIn(page, node, `owner@${domain}`);
    await api("POST", "/api/v1/sites", { domain });
    return { page, api };
  }

  test("an owner proves the domain of an existing site, which reserves its subdomains", async (t) => {
    const { page, api } = await openAsOwner(t, "proved.test");
    await page.goto(`${node.url}/proved.test/-/settings`);
    await press(page, en.general.proof.start);
    await dns.publish({ [await copyField(page, en.home.proof.dns)]: await copyField(page, en.home.proof.code) });
    await checkView(page, "settings-proof");
    await press(page, en.general.proof.verify);
    await page.getByText(en.general.proof.proved("proved.test")).waitFor();
    await signIn(page, node, "earlier@shop.test");
    await assert.rejects(api("POST", "/api/v1/sites", { domain: "checkout.proved.test" }), /domain_taken/);
  });

  test("a recipient outside of the team confirms the address", async (t) => {
    const { page, api } = await openAsOwner(t, "mailing.test");
    const email = "reader@bank.test";
    await api("POST", "/api/v1/sites/mailing.test/reports", { name: "Weekly", every: "week", mail: [email] });
    await page.goto(`${node.url}/mailing.test/-/settings/alerts`);
    await page.getByText(en.records.alerts.unconfirmed(email)).waitFor();
    await page.goto(await smtp.nextLink(email));
    await heading(page, en.link.titles.recipient);
    await checkView(page, "link-recipient");
    await press(page, en.link.submit.recipient);
    await page.getByText(en.link.confirmations.recipient.done(email)).waitFor();
    assert.equal((await api("GET", "/api/v1/sites/mailing.test/reports")).reports[0].unconfirmed, undefined);
  });

  test("a user changes the address through a mailed link", async (t) => {
    const { page } = await openAsOwner(t, "moving.test");
    const email = "new@moving.test";
    await page.goto(`${node.url}/-/account`);
    await press(page, en.account.email.change);
    await page.getByLabel(en.account.email.label).fill(email);
    await page.getByLabel(en.account.currentPassword).fill(password);
    await press(page, en.account.email.send);
    await page.getByText(en.account.email.sent(email)).waitFor();
    await checkView(page, "account-email");
    await page.goto(await smtp.nextLink(email));
    await press(page, en.link.submit.email_change);
    await page.getByText(en.link.confirmations.email_change.done(email)).waitFor();
    await page.getByRole("link", { name: en.app.signIn }).click();
    await submitSignIn(page, email);
    await page.getByRole("link", { name: "moving.test" }).waitFor();
  });

  test("a copied invitation sends a new user to the sign-up page, which confirms the address", async () => {
    const team = await node.post("/api/v1/teams", { name: "Shop" });
    const { url } = await node.post(`/api/v1/teams/${team.id}/invitations`, { role: "owner" });
    const { page, close } = await chromium.merchant();
    await page.goto(url);
    await page.getByText(en.link.openAgain).waitFor();
    await page.getByRole("link", { name: en.signIn.signUp }).click();
    await heading(page, en.link.signUp.title);
    await page.getByLabel(en.signIn.email).fill("invited@shop.test");
    await press(page, en.link.signUp.submit);
    await page.goto(await smtp.nextLink("invited@shop.test"));
    await page.getByLabel(en.signIn.password).fill(password);
    await checkView(page, "link-sign-up");
    await press(page, en.link.submit.sign_up);
    await heading(page, en.app.nav.addSite);
    await page.goto(url);
    await press(page, en.link.accept);
    await page.waitForURL(`${node.url}/`);
    assert.equal((await node.api("GET", `/api/v1/teams/${team.id}/members`)).members[0].email, "invited@shop.test");
    await close();
  });

  /**
   * Returns the number of bytes that a release build sends for a resource. An unoptimized build compresses with a lower Brotli quality, so
   * the file is compressed again with the quality of `ringtail-embed`.
   */
  async function releaseSize({ name, encodedBodySize }) {
    const response = await fetch(name, { headers: { "Accept-Encoding": "br" } });
    const content = await response.arrayBuffer();
    if (response.headers.get("Content-Encoding") !== "br") return encodedBodySize;
    assert.equal(encodedBodySize, Number(response.headers.get("Content-Length")), `the browser got another encoding of ${name}`);
    return brotliCompressSync(content, { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }).length;
  }

  test("each first view transfers at most 120 kB", async (t) => {
    await addUser(node, "size@shop.test");
    const setup = await chromium.merchant();
    await (await signIn(setup.page, node, "size@shop.test"))("POST", "/api/v1/sites", { domain: "size.test" });
    const signedIn = { storageState: await setup.page.context().storageState() };
    await setup.close();
    const event = {
      name: "pageview",
      url: "https://size.test/",
      referrer: "https://www.google.com/",
      ip: "81.2.69.142",
      user_agent: userAgent,
    };
    await node.post("/api/v1/events", { site: "size.test", events: [event] });

    for (const [name, path, options, selectors] of [
      ["sign-in", "/", {}, ["form"]],
      ["home", "/", signedIn, ["table"]],
      // In a tall window, the map and the flags also load.
      ["dashboard", "/size.test?period=day", { ...signedIn, viewport: { width: 1280, height: 2400 } }, ["canvas", ".map svg", ".is-flag"]],
    ]) {
      const { page, idle, close } = await chromium.merchant(options);
      await page.goto(node.url + path);
      for (const selector of selectors) await page.locator(selector).first().waitFor();
      await idle();
      const entries = await page.evaluate(() =>
        [...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")].map((entry) => entry.toJSON()),
      );
      let bytes = 0;
      for (const entry of entries.filter(({ name }) => !name.includes("/api/"))) bytes += await releaseSize(entry);
      t.diagnostic(`${name}: ${(bytes / 1_000).toFixed(1)} kB`);
      assert.ok(bytes > 10_000 && bytes <= 120_000, `${name} transfers ${bytes} bytes`);
      await close();
    }
  });
});
