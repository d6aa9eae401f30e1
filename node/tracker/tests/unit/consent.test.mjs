import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "./browser.mjs";

const consentRequired = { domain: "example.com", consent: "" };
const sentEvents = (page) => page.bodies().map((body) => [body.n, new URL(body.u).pathname, body.consent]);

test("with data-consent, nothing is sent or stored before the visitor decides", async () => {
  const storage = {};
  const page = open("https://example.com/a", { data: consentRequired, storage });
  page.window.ringtail("signup");
  page.go("/b");
  page.wait(5_000);
  page.show(false);
  await page.elapse(60_000);
  assert.equal(page.sent.length, 0);
  assert.deepEqual(Object.keys(storage), []);
});

test("held events are sent with the consent flag after consent is given", () => {
  const page = open("https://example.com/a", { data: consentRequired });
  page.window.ringtail("signup");
  page.go("/b");
  page.window.ringtail("consent", true);
  page.window.ringtail("purchase");
  assert.deepEqual(
    sentEvents(page).filter(([name]) => name !== "engagement"),
    [
      ["pageview", "/a", true],
      ["signup", "/a", true],
      ["pageview", "/b", true],
      ["purchase", "/b", true],
    ],
  );
  page.window.ringtail("consent", true);
  assert.equal(page.bodies("pageview").length, 2, "repeating the decision changes nothing");
});

test("only the newest 20 held events are kept", () => {
  const page = open("https://example.com/", { data: consentRequired });
  for (let n = 0; n < 50; n++) page.window.ringtail("event " + n);
  page.window.ringtail("consent", true);
  assert.equal(page.sent.length, 20);
  assert.equal(page.bodies().at(-1).n, "event 49");
});

test("after consent is denied, neither new nor held events are sent", async () => {
  const page = open("https://example.com/a", { data: consentRequired });
  page.window.ringtail("consent", false);
  let result;
  page.window.ringtail("signup", { callback: (answer) => (result = answer) });
  page.go("/b");
  page.wait(5_000);
  page.show(false);
  await page.elapse(60_000);
  assert.equal(page.sent.length, 0);
  assert.equal(result.ignored, "no consent");
});

test("consent after a denial counts the current page once", () => {
  for (const path of ["/a", "/b"]) {
    const page = open("https://example.com/a", { data: consentRequired });
    page.window.ringtail("consent", false);
    page.go(path);
    page.window.ringtail("consent", true);
    page.window.ringtail("consent", false);
    page.window.ringtail("consent", true);
    assert.deepEqual(sentEvents(page), [["pageview", path, true]]);
  }
});

test("withdrawing consent stops tracking and clears the storage", async () => {
  const storage = {};
  const page = open("https://example.com/a", { storage, respond: () => new Error("offline") });
  await page.settle();
  assert.ok(storage.ringtail_queue);
  page.window.ringtail("consent", false);
  assert.deepEqual(Object.keys(storage), []);
  page.go("/b");
  page.window.ringtail("signup");
  assert.equal(page.sent.length, 1);
  page.window.ringtail("consent", true);
  assert.deepEqual(sentEvents(page).at(-1), ["pageview", "/b", true]);
});

test("a request in flight is not retried after consent is withdrawn", async () => {
  for (const outcome of [new Error("offline"), 503]) {
    const page = open("https://example.com/a", { respond: () => outcome });
    page.window.ringtail("consent", false);
    await page.elapse(10 * 60_000);
    page.fire("online");
    assert.equal(page.sent.length, 1);
    assert.deepEqual(Object.keys(page.storage), []);
  }
});

test("unsent events from an earlier page also wait for consent", async () => {
  const second = async (consent) => {
    const storage = {};
    await open("https://example.com/a", { storage, respond: () => new Error("offline") }).settle();
    const page = open("https://example.com/b", { storage, data: { domain: "example.com", consent } });
    await page.elapse(60_000);
    return page;
  };
  const asking = await second("");
  assert.equal(asking.sent.length, 0);
  asking.window.ringtail("consent", true);
  assert.deepEqual(
    sentEvents(asking).map(([, path]) => path),
    ["/a", "/b"],
  );
  const refused = await second("false");
  assert.equal(refused.sent.length, 0);
  assert.deepEqual(Object.keys(refused.storage), []);
});

test("consent can be given in the attribute or before the script loads", () => {
  assert.deepEqual(sentEvents(open("https://example.com/", { data: { consent: "true" } })), [["pageview", "/", true]]);
  assert.equal(open("https://example.com/", { data: { consent: "false" } }).sent.length, 0);
  const before = (answer) => (window) => {
    window.ringtail = { q: [["signup"], ["consent", answer]] };
  };
  const agreed = open("https://example.com/", { before: before(true) });
  assert.deepEqual(sentEvents(agreed), [
    ["pageview", "/", true],
    ["signup", "/", true],
  ]);
  assert.equal(open("https://example.com/", { before: before(false) }).sent.length, 0);
});

test("a custom event can be named consent", () => {
  const page = open("https://example.com/", { before: (window) => (window.ringtail = { q: [["consent"]] }) });
  page.window.ringtail("consent", { props: { form: "newsletter" } });
  assert.deepEqual(
    page.bodies("consent").map((body) => body.p),
    [undefined, { form: "newsletter" }],
  );
});
