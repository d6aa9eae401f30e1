import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./browser.mjs";

const cookie = { cookie: "" };
const linked = { cookie: "pay.example, www.other.example" };

/** Sends an event and returns its visitor. */
function visitorOf(page) {
  page.window.ringtail("probe");
  return page.bodies("probe").at(-1).visitor;
}

test("the cookie is shared below the public suffix, but only with pages in cookie mode", async () => {
  const page = await load(cookie, { url: "https://www.shop.co.uk/" });
  const next = { url: "https://cart.shop.co.uk/", cookies: page.cookies };
  const visitor = visitorOf(page);
  assert.deepEqual(
    page.cookies.stored.map(({ line }) => line),
    [`ringtail_id=${visitor}; Max-Age=31536000; Path=/; SameSite=Lax; Domain=shop.co.uk; Secure`],
  );
  assert.equal(visitorOf(await load(cookie, next)), visitor);
  assert.equal(visitorOf(await load({}, next)), undefined);
});

test("without cookies, events have no visitor", async () => {
  const forbid = () => {
    throw new Error("SecurityError");
  };
  for (const access of [() => "", forbid])
    assert.equal(visitorOf(await load(cookie, { cookies: { read: access, write: access } })), undefined);
});

test("an ignored browser gets no cookie", async () => {
  assert.deepEqual((await load(cookie, { storage: { ringtail_ignore: "true" } })).cookies.stored, []);
});

for (const [user, call, isNew] of [
  [null, ["identify", null], false],
  [null, ["identify", "ann"], false],
  ["guest", ["identify", "ann"], false],
  [7, ["identify", "7"], false],
  ["ann", ["identify", "bob"], true],
  ["ann", ["identify", null], true],
]) {
  test(`after user ${user}, ${JSON.stringify(call)} on the next page ${isNew ? "starts a new" : "keeps the"} visitor`, async () => {
    const first = await load(cookie);
    first.window.ringtail("identify", user);
    const visitor = visitorOf(first);
    const before = (window) => (window.ringtail = { q: [call] });
    const page = await load({ ...cookie, consent: "" }, { cookies: first.cookies, before });
    page.window.ringtail("consent", true);
    assert.ok(visitorOf(page));
    assert.equal(visitorOf(page) !== visitor, isNew);
    for (const body of page.bodies("identify")) assert.equal(body.visitor, visitorOf(page));
    page.fire("pagehide");
    assert.equal(page.bodies("engagement")[0].visitor, page.bodies("pageview")[0].visitor);
  });
}

test("a denial that precedes the module deletes the cookies", async () => {
  const page = await load(cookie);
  page.window.ringtail("identify", "ann@example.com");
  assert.match(page.window.document.cookie, /ringtail_user=\w{1,7}$/);
  await load({ ...cookie, consent: "false" }, { cookies: page.cookies });
  assert.deepEqual(page.cookies.stored, []);
});

test("only URLs on other listed domains get the parameter, and only with consent", async () => {
  const page = await load(linked);
  const { link } = page.window.ringtail;
  for (const url of ["https://a.pay.example/", "https://other.example/"]) assert.match(link(url), /\?_ringtail=/);
  for (const url of ["/a", "https://a.example.com/", "https://notpay.example/", "ftp://pay.example/", "http://"])
    assert.equal(link(url), url);
  const pending = await load({ ...linked, consent: "" }, { cookies: page.cookies });
  assert.equal(pending.window.ringtail.link("https://pay.example/"), "https://pay.example/");
});

test("the parameter is always removed, and is accepted only if it is fresh and from this browser", async () => {
  const first = await load(linked);
  const target = "https://pay.example/?a=b%20c&d#e";
  const url = first.window.ringtail.link(target);
  const later = first.window.Date.now() + 120_000;
  for (const [name, options] of Object.entries({
    valid: { referrer: "https://example.com/" },
    expired: { before: (window) => (window.Date.now = () => later) },
    "another browser": { before: (window) => (window.navigator.userAgent = "Other") },
    shared: { referrer: "https://chat.example/" },
    damaged: { url: url.replace("_ringtail=", "_ringtail=%;") },
  })) {
    const page = await load(linked, { url, ...options });
    assert.equal(visitorOf(page) === visitorOf(first), name === "valid", name);
    assert.equal(page.window.location.href, target, name);
    assert.equal(page.bodies()[0].u + "#e", target, name);
    assert.equal(page.bodies()[0].r, name === "shared" ? options.referrer : undefined, name);
  }
});
