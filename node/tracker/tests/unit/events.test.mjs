import assert from "node:assert/strict";
import { test } from "node:test";
import { load, open } from "./browser.mjs";

test("a custom event carries props, revenue and interactivity", async () => {
  const page = open("https://example.com/checkout");
  let result;
  page.window.ringtail("purchase", {
    props: { plan: "large", seats: 3 },
    revenue: { currency: "EUR", amount: "12.50" },
    interactive: false,
    callback: (outcome) => (result = outcome),
  });
  const [body] = page.bodies("purchase");
  assert.deepEqual(body.p, { plan: "large", seats: 3 });
  assert.deepEqual(body.$, { currency: "EUR", amount: "12.50" });
  assert.equal(body.i, false);
  await page.settle();
  assert.deepEqual({ ...result }, { status: 202 });
});

test("calls made before the script loads are sent in order after the page view", () => {
  const page = open("https://example.com/", {
    before: (window) => {
      window.ringtail = (...call) => {
        window.ringtail.q ??= [];
        window.ringtail.q.push(call);
      };
      window.ringtail("first", { props: { a: "1" } });
      window.ringtail("second");
    },
  });
  assert.deepEqual(
    page.bodies().map((body) => body.n),
    ["pageview", "first", "second"],
  );
  assert.deepEqual(page.bodies("first")[0].p, { a: "1" });
});

test("link clicks are tracked only if enabled, and without the query string", () => {
  const silent = open("https://example.com/");
  silent.click("https://elsewhere.example/x");
  silent.click("/files/report.pdf");
  assert.equal(silent.sent.length, 1);

  const page = open("https://example.com/", { data: { domain: "example.com", outbound: "", downloads: "" } });
  page.click("https://elsewhere.example/x?token=secret");
  page.click("/files/report.pdf?signature=secret");
  page.click("/about");
  page.click("mailto:someone@example.com");
  page.click("https://elsewhere.example/", { button: 2 });
  assert.deepEqual(
    page
      .bodies()
      .slice(1)
      .map((body) => [body.n, body.p.url]),
    [
      ["Outbound Link: Click", "https://elsewhere.example/x"],
      ["File Download", "https://example.com/files/report.pdf"],
    ],
  );
});

test("the file types of downloads are configurable", () => {
  const page = open("https://example.com/", { data: { domain: "example.com", downloads: "epub, mobi" } });
  page.click("/book.epub");
  page.click("/book.pdf");
  assert.deepEqual(
    page.bodies("File Download").map((body) => body.p.url),
    ["https://example.com/book.epub"],
  );
});

test("null options are accepted", () => {
  const page = open("https://example.com/");
  page.window.ringtail("signup", null);
  assert.equal(page.bodies("signup").length, 1);
});

test("order fields are sent once, and unknown options are not sent", () => {
  const page = open("https://example.com/", { data: { manual: "" } });
  const fields = { id: "a", order_id: 7, items: [{ id: "wok", price: 24 }], title: "Thanks", search_term: "wok" };
  const revenue = { amount: 24, currency: "USD", rate: 0.9 };
  page.window.ringtail("pageview", { ...fields, revenue, email: "ann@example.com" });
  page.fire("pagehide");
  const [view, { id, ...engagement }] = page.bodies();
  const common = { u: "https://example.com/", d: "example.com", w: 1440, l: "de-DE" };
  assert.deepEqual(view, { ...common, ...fields, n: "pageview", $: revenue });
  assert.deepEqual(engagement, { ...common, n: "engagement", sd: 25, e: 0 });
  assert.notEqual(id, "a");
});

test("keepalive is used only if the body fits its limit in bytes", () => {
  const page = open("https://example.com/", { data: { manual: "" } });
  for (const letter of ["a", "鍋"]) page.window.ringtail("purchase", { items: Array(200).fill({ name: letter.repeat(120) }) });
  assert.deepEqual(
    page.sent.map(({ request }) => request.keepalive),
    [true, false],
  );
});

test("the identified user is sent until logout, and nothing is stored", () => {
  for (const logout of [
    ["identify", null],
    ["identify", ""],
  ]) {
    const page = open("https://example.com/", { data: { manual: "" } });
    for (const call of [["identify", "ann"], ["a"], ["b", { user_id: 7 }], logout, ["c"]]) page.window.ringtail(...call);
    assert.deepEqual(
      page.bodies().map((body) => `${body.n} ${body.user_id}`),
      ["identify ann", "a ann", "b 7", "c undefined"],
    );
    assert.deepEqual([page.cookies.stored, page.storage], [[], {}]);
  }
});

test("with options or without an argument, identify is a custom event", () => {
  const page = open("https://example.com/");
  page.window.ringtail("identify", { props: { form: "a" } });
  page.window.ringtail("identify");
  assert.deepEqual(
    page.bodies("identify").map((body) => body.p),
    [{ form: "a" }, undefined],
  );
});

test("an event states its presence and the fields of its order only if the page does", async () => {
  const page = await load({ manual: "" });
  page.window.ringtail("purchase", { order_id: "1", order: { coupon: "WELCOME" }, presence: "remote" });
  page.window.ringtail("view_item");
  assert.deepEqual(
    page.bodies().map(({ order, presence, i }) => [order, presence, i]),
    [
      [{ coupon: "WELCOME" }, "remote", undefined],
      [undefined, undefined, undefined],
    ],
  );
});
