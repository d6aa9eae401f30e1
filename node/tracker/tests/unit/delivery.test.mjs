import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "./browser.mjs";

const key = "ringtail_queue";
const ids = (page) => page.sent.map((request) => request.body.id);

test("a failed request is retried with the same ID until it succeeds", async () => {
  const outcomes = [new Error("offline"), 503, 429, 202];
  const page = open("https://example.com/", { respond: (_body, n) => outcomes[n - 1] });
  await page.elapse(10 * 60_000);
  assert.equal(page.sent.length, 4);
  assert.equal(new Set(ids(page)).size, 1);
  // HAProxy retries a beacon only if its ID has this format.
  assert.match(ids(page)[0], /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-8[0-9a-f]{3}-[0-9a-f]{12}$/);
  assert.equal(page.storage[key], undefined, "nothing is left behind");
  assert.equal(page.waitingTimers(), 0);
});

test("a rejected event is not retried", async () => {
  const page = open("https://example.com/", { respond: () => 400 });
  await page.elapse(10 * 60_000);
  assert.equal(page.sent.length, 1);
});

test("attempts are bounded", async () => {
  const page = open("https://example.com/", { respond: () => 500 });
  await page.elapse(60 * 60_000);
  assert.equal(page.sent.length, 5);
  assert.equal(page.storage[key], undefined);
  assert.equal(page.waitingTimers(), 0);
});

test("nothing is stored in the browser while sending works", async () => {
  const storage = {};
  const page = open("https://example.com/", { storage });
  page.window.ringtail("signup");
  await page.elapse(60_000);
  assert.deepEqual(Object.keys(storage), []);
});

test("the next page sends the unsent events of the previous page with the same IDs", async () => {
  const storage = {};
  const first = open("https://example.com/a", { storage, respond: () => new Error("offline") });
  first.window.ringtail("signup");
  await first.settle();
  assert.equal(JSON.parse(storage[key]).length, 2);

  const second = open("https://example.com/b", { storage });
  await second.elapse(60_000);
  assert.deepEqual(new Set(ids(second).slice(0, 2)), new Set(ids(first)));
  assert.equal(storage[key], undefined);
});

test("the retry queue is limited in size and age", async () => {
  const storage = {};
  const page = open("https://example.com/", { storage, respond: () => new Error("offline") });
  for (let n = 0; n < 50; n++) page.window.ringtail("event " + n);
  await page.settle();
  const waiting = JSON.parse(storage[key]);
  assert.equal(waiting.length, 20);
  assert.equal(JSON.parse(waiting.at(-1)[0]).n, "event 49", "the newest are kept");

  storage[key] = JSON.stringify(waiting.map(([body, attempts, since]) => [body, attempts, since - 31 * 60_000]));
  const later = open("https://example.com/later", { storage });
  await later.elapse(60_000);
  assert.deepEqual(
    later.bodies().map((body) => body.n),
    ["pageview"],
    "an expired event would be counted in the wrong visit",
  );
});

test("queued events are sent as soon as the browser is online again", async () => {
  let isOnline = false;
  const page = open("https://example.com/", { respond: () => (isOnline ? 202 : new Error("offline")) });
  await page.settle();
  isOnline = true;
  page.fire("online");
  await page.settle();
  assert.equal(page.sent.length, 2);
  assert.equal(page.storage[key], undefined);
});

test("blocked or corrupt storage loses no event", async () => {
  const outcomes = [new Error("offline"), 202];
  const forbidden = open("https://example.com/", { storage: null, respond: (_body, n) => outcomes[n - 1] });
  await forbidden.elapse(60_000);
  assert.equal(forbidden.sent.length, 2);
  for (const value of ["{", "null", "7", '"x"']) {
    const damaged = open("https://example.com/", { storage: { [key]: value } });
    await damaged.elapse(60_000);
    assert.equal(damaged.sent.length, 1, `stored ${value}`);
  }
});

test("the callback is called once on failure", async () => {
  const results = [];
  const page = open("https://example.com/", { respond: (body) => (body.n === "signup" ? new Error("offline") : 202) });
  page.window.ringtail("signup", { callback: (result) => results.push(result) });
  await page.elapse(60_000);
  assert.equal(results.length, 1);
  assert.match(String(results[0].error), /offline/);
});

const withMicrotasks = (window) => (window.queueMicrotask = queueMicrotask);
const names = (page) => page.bodies().map((body) => (Array.isArray(body) ? body.map((event) => event.n) : body.n));

test("events that occur together share a request, unless they are large or many", async () => {
  const page = open("https://example.com/", { before: withMicrotasks });
  page.window.ringtail("large", { props: { text: "x".repeat(2_000) } });
  for (const name of "abcdefghij") page.window.ringtail(name);
  await page.settle();
  assert.deepEqual(names(page), ["pageview", "large", [..."abcdefghi"], "j"]);
  assert.ok(page.sent.every(({ request }) => request.keepalive));
});

for (const [status, reported] of [
  [400, 202],
  [503, 503],
]) {
  test(`the events of a list that gets ${status} are sent singly with the same IDs`, async () => {
    const results = [];
    const page = open("https://example.com/", { before: withMicrotasks, respond: (body) => (Array.isArray(body) ? status : 202) });
    page.window.ringtail("signup", { callback: (result) => results.push(result.status) });
    await page.elapse(60_000);
    const [list, ...singles] = page.bodies();
    assert.deepEqual(singles, list);
    assert.deepEqual(results, [reported]);
    assert.equal(page.storage[key], undefined);
  });
}

test("a rejected list is not resent after consent was withdrawn", async () => {
  const page = open("https://example.com/", { before: withMicrotasks, respond: () => 400 });
  page.window.ringtail("signup");
  page.window.ringtail("consent", false);
  assert.deepEqual(names(page), [["pageview", "signup"]]);
  await page.elapse(60_000);
  assert.equal(page.sent.length, 1);
});
