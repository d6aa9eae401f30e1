import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./browser.mjs";

const titlesOf = (page) => page.bodies("pageview").map((body) => body.title);

test("a route gets its own title, whenever the router sets it", async () => {
  for (const consent of ["true", ""]) {
    const page = await load({ titles: "", consent });
    page.go("/late");
    await page.elapse(100);
    page.setTitle("Late");
    page.go("/same");
    page.window.ringtail("signup");
    page.window.ringtail("consent", true);
    await page.elapse(500);
    assert.deepEqual(titlesOf(page), ["Home", "Late", "Late"]);
    assert.equal(page.bodies().at(-1).n, "signup");
  }
});

test("a view that waits for its title is sent on leaving, but not after a denial", async () => {
  for (const isGiven of [true, false]) {
    const page = await load({ titles: "" });
    page.go("/next");
    page.window.ringtail("consent", isGiven);
    page.fire("pagehide");
    assert.equal(titlesOf(page).length, isGiven ? 2 : 1);
  }
});

test("explicit titles and search terms take precedence", async () => {
  const page = await load({ titles: "", search: "", manual: "" });
  page.window.ringtail("pageview", { url: "https://example.com/a?q=private", title: "Order", search_term: "" });
  assert.deepEqual([titlesOf(page), page.bodies()[0].search_term], [["Order"], ""]);
});

test("the search term comes from the configured parameters", async () => {
  for (const [data, address, term] of [
    [{ search: "" }, "?q=&s=+cr%C3%AApe+pan", "crêpe pan"],
    [{ search: "" }, "?page=2", undefined],
    [{ search: "find, k" }, "?q=a&k=100%", "100%"],
    [{ search: "", hash: "" }, "#/search?q=wok", "wok"],
  ]) {
    assert.equal((await load(data, { url: "https://example.com/" + address })).bodies()[0].search_term, term);
  }
});

test("each search of a single-page app counts once, after typing has stopped", async () => {
  const page = await load({ search: "" });
  page.go("/search?q=wok");
  page.go("/search?q=wok&page=2");
  await page.elapse(2_000);
  for (const term of ["p", "pa", "pan"]) page.window.history.replaceState(null, "", "?q=" + term);
  await page.elapse(2_000);
  page.go("/search?q=lid");
  page.go("/lid");
  const searches = page.bodies().filter((body) => body.search_term);
  assert.deepEqual(
    searches.map((body) => `${body.n} ${body.search_term}`),
    ["pageview wok", "search pan", "search lid"],
  );
});

test("an error template reports its page once, when it becomes visible", async () => {
  assert.deepEqual((await load({ 404: "" })).bodies("404"), []);
  const page = await load({ 404: "true" }, { visible: false });
  assert.equal(page.sent.length, 0);
  page.show(true);
  page.go("/found");
  assert.deepEqual(
    page.bodies("404").map((body) => [body.u, body.i]),
    [["https://example.com/", false]],
  );
});
