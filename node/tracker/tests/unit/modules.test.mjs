import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./browser.mjs";

const never = () => new Promise(() => {});

test("only the requested modules load, from the script's folder", async () => {
  assert.deepEqual((await load({ hash: "", outbound: "", downloads: "", consent: "", manual: "", local: "" })).imported, []);
  assert.deepEqual((await load({ titles: "", cookieconsent: "ignore" })).imported, ["https://stats.example.org/js/ringtail.titles.js"]);
});

test("events wait for a module, and keep their order and content", async () => {
  let arrive;
  const page = await load({ cookie: "" }, { download: () => new Promise((resolve) => (arrive = resolve)) });
  const items = [];
  for (let id = 0; id < 50; id++) {
    items[0] = { id };
    page.window.ringtail("view_item", { items });
  }
  assert.equal(page.sent.length, 0);
  arrive();
  await page.elapse(10_000);
  assert.deepEqual(
    page.bodies().map((body) => body.items?.[0].id),
    [undefined, ...Array(50).keys()],
  );
  for (const body of page.bodies()) assert.equal(body.visitor, page.cookies.stored[0].value);
});

for (const [name, download, act] of [
  ["a module fails", () => Promise.reject(new Error("blocked")), () => {}],
  ["a module stalls", never, (page) => page.elapse(5_000)],
  ["the visitor leaves before a module arrives", never, (page) => page.fire("pagehide")],
  ["the tab is hidden before a module arrives", never, (page) => page.show(false)],
]) {
  test(`if ${name}, the page counts and a known visitor keeps the ID`, async () => {
    const known = await load({ cookie: "" });
    for (const [cookies, visitor] of [[known.cookies, known.cookies.stored[0].value], []]) {
      const page = await load({ cookie: "" }, { cookies, download });
      await act(page);
      assert.deepEqual(
        page.bodies("pageview").map((body) => body.visitor),
        [visitor],
      );
    }
  });
}

test("the time limit for modules does not override consent", async () => {
  const page = await load({ cookie: "", consent: "" }, { download: never });
  await page.elapse(10_000);
  page.fire("pagehide");
  assert.equal(page.sent.length, 0);
});
