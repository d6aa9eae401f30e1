import assert from "node:assert/strict";
import { test } from "node:test";
import { open } from "./browser.mjs";

test("with data-manual, the page sends its own page views and URLs", () => {
  const page = open("https://example.com/orders/4711", { data: { domain: "example.com", manual: "" } });
  page.go("/orders/4712");
  page.fire("pageshow", { persisted: true });
  assert.equal(page.sent.length, 0);
  page.window.ringtail("pageview", { url: "https://example.com/orders/ID" });
  page.wait(3_000);
  page.window.ringtail("pageview", { url: "https://example.com/done", props: { plan: "pro" } });
  page.wait(2_000);
  page.fire("pagehide");
  assert.deepEqual(
    page.bodies().map((body) => [body.n, new URL(body.u).pathname, body.p, body.e]),
    [
      ["pageview", "/orders/ID", undefined, undefined],
      ["engagement", "/orders/ID", undefined, 3_000],
      ["pageview", "/done", { plan: "pro" }, undefined],
      ["engagement", "/done", { plan: "pro" }, 2_000],
    ],
  );
});

test("the revenue of a page view is not repeated in its engagement event", () => {
  const page = open("https://example.com/", { data: { manual: "" } });
  page.window.ringtail("pageview", { revenue: { currency: "EUR", amount: 10 } });
  page.wait(3_000);
  page.fire("pagehide");
  assert.deepEqual(
    page.bodies().map((body) => [body.n, body.$]),
    [
      ["pageview", { currency: "EUR", amount: 10 }],
      ["engagement", undefined],
    ],
  );
});
