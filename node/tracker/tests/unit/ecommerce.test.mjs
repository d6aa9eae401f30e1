import assert from "node:assert/strict";
import { test } from "node:test";
import { load } from "./browser.mjs";

const wok = { item_id: "W", item_name: "Wok", item_category: "Pans", item_variant: "Red", price: 0.1, quantity: 3, index: 1 };
const order = { transaction_id: "T", value: 24, currency: "USD", items: [wok] };
const purchase = (changes) => ({ event: "purchase", ecommerce: { ...order, ...changes } });
const command = (...words) => ({ ...words, length: words.length });
const summary = (body) =>
  [body.n, body.order_id, body.$?.amount, body.$?.currency, body.items?.length].map((part) => part ?? "-").join(" ");
const openShop = (layer) => load({ ecommerce: "", manual: "" }, { before: (window) => (window.dataLayer = layer) });

for (const [name, messages, ...expected] of [
  ["a Tag Manager purchase is an order", [{ ecommerce: null }, purchase()], "purchase T 24 USD 1"],
  ["a gtag purchase is an order", [command("event", "purchase", order)], "purchase T 24 USD 1"],
  ["the value of a cart is not revenue", [{ event: "add_to_cart", ecommerce: order }], "add_to_cart - - - 1"],
  ["data may precede its event", [{ ecommerce: order }, { event: "purchase" }], "purchase T 24 USD 1"],
  ["null clears the data", [{ ecommerce: order }, { ecommerce: null }, { event: "view_cart" }], "view_cart - - - -"],
  ["a missing value is the sum of the items", [purchase({ value: "" })], "purchase T 0.3 USD 1"],
  ["a free order keeps its value", [purchase({ value: 0 })], "purchase T 0 USD 1"],
  ["gtag sets the default currency", [command("config", "G-1", { currency: "EUR" }), purchase({ currency: null })], "purchase T 24 EUR 1"],
  ["a currency is never guessed", [purchase({ currency: null })], "purchase T - - 1"],
  ["a full refund needs no amount", [command("event", "refund", { transaction_id: "T" })], "refund T - - -"],
  ["a partial refund never becomes a full one", [command("event", "refund", { transaction_id: "T", value: 1 })]],
  ["a refund needs its order", [command("event", "refund", { transaction_id: "", value: 1, currency: "USD" })]],
  ["an empty value is not a full refund", [command("event", "refund", { transaction_id: "T", value: "" })]],
  ["refunded items need no price", [command("event", "refund", { transaction_id: "T", items: [{ item_id: "a" }] })], "refund T - - 1"],
  ["items are limited to 200", [purchase({ items: [null, ...Array(201).fill(wok)] })], "purchase T 24 USD 200"],
  ["other messages are ignored", [null, 7, "text", () => {}, { event: "gtm.js" }, command("set"), command("event", "login")]],
]) {
  test(`${name}, before and after the module loads`, async () => {
    const page = await openShop([...messages]);
    page.window.dataLayer.push(...messages);
    assert.deepEqual(page.bodies().map(summary), [...expected, ...expected]);
  });
}

test("a product view in a renamed layer has its item and is not interactive", async () => {
  const page = await load({ ecommerce: "shopLayer" });
  page.window.shopLayer.push({ event: "view_item", ecommerce: order });
  const [body] = page.bodies("view_item");
  assert.deepEqual(body.items, [{ id: "W", name: "Wok", category: "Pans", variant: "Red", price: 0.1, quantity: 3 }]);
  assert.equal(body.i, false);
});

test("only a purchase sends its coupon, tax and shipping", async () => {
  const details = { coupon: "WELCOME", tax: "1.90", shipping: 0 };
  const page = await openShop([
    purchase(details),
    purchase({ coupon: "", tax: null }),
    command("event", "refund", { ...order, ...details }),
  ]);
  assert.deepEqual(
    page.bodies().map((body) => body.order),
    [details, undefined, undefined],
  );
});

test("another listener receives every message unchanged, even an unreadable one", async () => {
  const received = [];
  const page = await openShop(Object.assign([], { push: (message) => received.push(message) && "result" }));
  const messages = [purchase(), purchase({ value: 1n })];
  for (const message of structuredClone(messages)) assert.equal(page.window.dataLayer.push(message), "result");
  assert.deepEqual(received, messages);
  assert.match(page.logged[0], /could not read/);
});
