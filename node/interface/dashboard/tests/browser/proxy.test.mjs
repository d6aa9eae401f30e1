// The node behind nginx: below a path, behind Basic authentication, and behind a bare `proxy_pass`.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, describe, test } from "node:test";
import { addUser, chooseFromMenu, password, submitSignIn } from "./support/accounts.mjs";
import { chromium } from "./support/browser.mjs";
import { copyable } from "./support/controls.mjs";
import { basicAuthentication, proxyLogin, startNginx } from "./support/nginx.mjs";
import { freePort, startNode } from "./support/node.mjs";
import { startProvider } from "./support/oidc.mjs";
import { openReport, tile } from "./support/reports.mjs";
import { en } from "./support/text.mjs";
import { heading, press } from "./support/views.mjs";
import { waitMsMax } from "./support/wait.mjs";

const email = "operator@firm.test";

/** Starts a node whose public URL has the path `base`. Browsers send no `Sec-Fetch-Site` to its host. */
async function startService(base) {
  const port = await freePort();
  const origin = `http://firm.test:${port}`;
  const url = origin + base;
  const provider = await startProvider([url]);
  const node = await startNode({ settings: { ...provider.settings, RINGTAIL_PUBLIC_URL: url } });
  await addUser(node, email, { operator: true });
  return { node, port, origin, url, stop: () => Promise.all([node.kill(), provider.stop()]) };
}

/** Uses each part that depends on the proxy. `location` forwards to the node, and `login` is the proxy's user. */
async function useThroughProxy(t, { node, port, origin, url }, { domain, location, login }) {
  await node.post("/api/v1/sites", { domain });
  await node.api("PATCH", `/api/v1/sites/${domain}`, { embed_origins: [origin] });
  const link = await node.post(`/api/v1/sites/${domain}/links`, { name: "Portal" });
  const snippet = `<script defer data-domain="${domain}" src="${url}/js/ringtail.js"></script>`;
  const frame = `<iframe width="1200" height="800" src="${link.url.replace("#", "?embed#")}"></iframe>`;
  const nginx = await startNginx(
    port,
    `default_type text/html; ${location}
    location = /shop { return 200 '${snippet}'; }
    location = /portal { return 200 '${frame}'; }`,
  );
  t.after(nginx.stop);
  const open = async () => {
    const browser = await chromium.merchant({ httpCredentials: login });
    t.after(browser.close);
    return browser;
  };

  const { page, requested, problems, idle } = await open();
  await page.goto(`${url}/${domain}/-/setup`);
  await submitSignIn(page, email);
  await page.getByText(snippet).waitFor();
  problems.length = 0;
  const guest = (await open()).page;
  await guest.goto(link.url);
  await guest.getByTestId("realtime-count").getByText("0").waitFor();
  const shop = await guest.context().newPage();
  await shop.addInitScript(() => Object.defineProperty(navigator, "webdriver", { value: false }));
  await shop.goto(`${origin}/shop`);
  await guest.getByTestId("realtime-count").getByText("1").waitFor();

  await openReport(page, en.app.nav.dashboard);
  await tile(page, "visitors", "1");
  assert.equal(page.url(), `${url}/${domain}`);
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, en.common.report.events)]);
  assert.match(await readFile(await download.path(), "utf8"), /\/shop/);
  await idle();
  assert.deepEqual(problems, []);
  assert.deepEqual(
    requested.filter((address) => address.startsWith("http") && !address.startsWith(url + "/")),
    [],
  );

  // The frame must neither use nor replace the operator's session.
  const cookies = await page.context().cookies();
  await page.goto(`${origin}/portal`);
  await tile(page.frameLocator("iframe"), "visitors", "1");
  await page.frameLocator("iframe").getByText(en.common.guests.smallGroups).waitFor();
  assert.deepEqual(await page.context().cookies(), cookies);

  const server = Object.assign(new URL(url), { hostname: "127.0.0.1" }, login);
  assert.match(JSON.stringify(await node.cliAt(server.href, "link", "list", "--site", domain)), /Portal/);
  return page;
}

describe("a public URL with a path", () => {
  let service;

  before(async () => {
    service = await startService("/stats");
  });

  after(() => service?.stop());

  test("a proxy that removes the path serves everything, including single sign-on and account links", async (t) => {
    const { node, url } = service;
    const page = await useThroughProxy(t, service, { domain: "stripped.test", location: `location /stats/ { proxy_pass ${node.url}/; }` });
    await node.api("PATCH", "/api/v1/sites/stripped.test", { public: true });
    await page.goto(`${url}/stripped.test/-/settings/sharing`);
    assert.equal(await copyable(page, en.sharing.public.address), `${url}/stripped.test`);
    await chooseFromMenu(page, en.app.signOut);
    await page.waitForURL(`${url}/-/sign-in`);

    await page.goto(`${url}/-/teams`);
    await page.getByRole("link", { name: en.signIn.sso("Example ID") }).click();
    await page.getByLabel("User").fill(email);
    await press(page, "Continue");
    await heading(page, en.team.yours);
    assert.equal(page.url(), `${url}/-/teams`);

    const user = await addUser(node, "colleague@firm.test");
    await page.goto((await node.post(`/api/v1/users/${user.id}/password-link`)).url);
    await page.getByLabel(en.signIn.newPassword).fill(password + " again");
    await press(page, en.link.submit.reset);
    await heading(page, en.home.welcome);
    assert.equal(page.url(), `${url}/`);
  });

  test("a proxy that keeps the path and asks for a password serves everything", async (t) => {
    const location = `location /stats/ { ${basicAuthentication} proxy_pass ${service.node.url}; }`;
    await useThroughProxy(t, service, { domain: "protected.test", location, login: proxyLogin });
    assert.equal((await fetch(`http://127.0.0.1:${service.port}/stats/`)).status, 401);
  });

  test("the node can still be opened directly", async (t) => {
    const { node } = service;
    const { page, close } = await chromium.merchant();
    t.after(close);
    await page.goto(`${node.url}/-/admin/users#token=${node.token}`);
    await page.getByText(email).waitFor();
    assert.equal(page.url(), `${node.url}/stats/-/admin/users`);
    await page.goto(`${node.url}/stats`);
    await page.getByRole("link", { name: "protected.test" }).waitFor();
  });
});

test("a bare proxy_pass serves everything, and does not delay a subscription", async (t) => {
  const service = await startService("");
  t.after(service.stop);
  await useThroughProxy(t, service, { domain: "bare.test", location: `location / { proxy_pass ${service.node.url}; }` });
  const { body } = await fetch(`http://127.0.0.1:${service.port}/api/v1/subscribe?site=bare.test`, {
    headers: { Authorization: `Bearer ${service.node.token}` },
    signal: AbortSignal.timeout(waitMsMax),
  });
  let received = "";
  for await (const text of body.pipeThrough(new TextDecoderStream())) {
    received += text;
    if (received.includes("/shop")) break;
  }
  assert.match(received, /^\{.*"page":"\/shop"/s);
});
