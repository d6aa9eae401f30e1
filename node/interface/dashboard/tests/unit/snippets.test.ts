import { expect, test } from "vitest";
import { shopifySale, type TrackerOption } from "../../web/model/snippets";

const money = (amount: number) => ({ amount, currencyCode: "USD" });
const variant = { price: money(40), product: { id: "9", title: "Wok", type: "Pans" } };
const referrer = "https://www.google.com/";
const checkout = { order: { id: "55" }, totalPrice: money(70), lineItems: [{ variant, quantity: 2 }] };

/** Runs the pixel for one event, and returns the body of its request. The cookie is missing when it is first read. */
function publish(name: string, path: string, data: object, options: TrackerOption[] = []): Promise<Record<string, unknown>> {
  const event = { data, context: { document: { location: new URL(path, "https://shop.test"), referrer } } };
  const analytics = { subscribe: (wanted: string, run: (event: object) => void) => wanted === name && run(event) };
  let reads = 0;
  const browser = { cookie: { get: async () => (reads++ > 0 ? "visitor-1" : "") } };
  const pixel = new Function(
    "analytics",
    "browser",
    "fetch",
    shopifySale({ origin: "", domain: "shop.test", needsConsent: false, options }),
  );
  return new Promise((resolve) => pixel(analytics, browser, (_: string, { body }: { body: string }) => resolve(JSON.parse(body))));
}

test("a product view keeps its query and referrer, and waits for the cookie", async () => {
  const body = await publish("product_viewed", "/wok?utm_source=ad", { productVariant: variant }, ["cookie"]);
  expect(body).toMatchObject({ url: "https://shop.test/wok?utm_source=ad", referrer, visitor: "visitor-1" });
});

test.each([
  ["product_viewed", "view_item"],
  ["checkout_started", "begin_checkout"],
  ["checkout_shipping_info_submitted", "add_shipping_info"],
  ["payment_info_submitted", "add_payment_info"],
  ["checkout_completed", "purchase"],
])("%s in a checkout becomes %s without the address and the referrer", async (step, name) => {
  const body = await publish(step, "/checkouts/cn/secret?key=secret", { checkout, productVariant: variant });
  expect(body.name).toBe(name);
  expect(JSON.stringify(body)).not.toMatch(/secret|google/);
});

test.each([
  ["no discount", {}, 40],
  ["a final price", { finalLinePrice: money(60) }, 30],
  ["its own discount", { finalLinePrice: money(60), discountAllocations: [{ amount: money(20) }] }, 30],
  ["a part of the order's discount", { finalLinePrice: money(80), discountAllocations: [{ amount: money(20) }] }, 30],
])("a line with %s has the paid price", async (_, line, price) => {
  const body = await publish("checkout_completed", "/", { checkout: { ...checkout, lineItems: [{ variant, quantity: 2, ...line }] } });
  expect(body.items).toMatchObject([{ price, quantity: 2 }]);
});

test("an order has its coupon, discount, tax and shipping", async () => {
  const discountApplications = [
    { type: "AUTOMATIC", title: "Winter" },
    { type: "DISCOUNT_CODE", title: "WELCOME" },
  ];
  const details = { discountApplications, discountsAmount: money(20), totalTax: money(6), shippingLine: { price: money(4) } };
  const body = await publish("checkout_completed", "/", { checkout: { ...checkout, ...details } });
  expect(body.order).toEqual({ coupon: "WELCOME", discount: 20, tax: 6, shipping: 4 });
});

test("the pixel names a product as Shopify's order export does", () => {
  const pixel = shopifySale({ origin: "", domain: "shop.test", needsConsent: false });
  const item = new Function("analytics", `${pixel}\nreturn item;`)({ subscribe: () => undefined });
  const variant = { price: { amount: 40 }, product: { id: "9", title: "Wok" } };
  expect(item({ ...variant, sku: "WOK-L", title: "Large" }, 1)).toMatchObject({ id: "WOK-L", name: "Wok - Large" });
  expect(item({ ...variant, sku: null, title: "Default Title" }, 1)).toMatchObject({ id: "9", name: "Wok" });
});
