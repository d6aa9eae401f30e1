// The code that merchants copy into their own sites.

/** The optional features of the tracker. Each is enabled by the attribute `data-NAME`. */
export const trackerOptions = ["cookie", "ecommerce", "titles", "search", "404", "vitals"] as const;
export type TrackerOption = (typeof trackerOptions)[number];

/** The site that a snippet reports to. */
export interface Target {
  /** The origin that serves the tracker, followed by the base path. */
  origin: string;
  domain: string;
  needsConsent: boolean;
  options?: TrackerOption[];
}

/** Formats each attribute of the script that has no value. */
const flags = ({ needsConsent, options = [] }: Target, format: (name: string) => string): string =>
  [...(needsConsent ? ["consent"] : []), ...options].map((name) => format("data-" + name)).join("");

const escapeHtml = (text: string): string => text.replace(/[&"<>]/g, (character) => `&#${character.charCodeAt(0)};`);

/** Returns a JavaScript string literal that is also safe inside a script element. */
const literal = (text: string): string => JSON.stringify(text).replaceAll("<", "\\u003c");

const scriptUrl = ({ origin }: Target): string => origin + "/js/ringtail.js";

/** Lets a page call `ringtail` before the tracker has loaded. */
const queue = "window.ringtail = window.ringtail || function () { (ringtail.q = ringtail.q || []).push(arguments) };";

export const scriptTag = (target: Target): string =>
  `<script defer data-domain="${escapeHtml(target.domain)}"${flags(target, (name) => " " + name)} src="${scriptUrl(target)}"></script>`;

export const wordPress = (target: Target): string => `add_action('wp_head', function () { ?>
  ${scriptTag(target)}
<?php });`;

export const nextJs = (target: Target): string => `import Script from "next/script";

export default function RootLayout({ children }) {
  return (
    <html lang="en">
      <body>
        {children}
        <Script data-domain="${escapeHtml(target.domain)}"${flags(target, (name) => ` ${name}=""`)} src="${scriptUrl(target)}" />
      </body>
    </html>
  );
}`;

/** Tag Manager removes the data attributes of script tags, so this code creates the element itself. It must be ES5. */
export const tagManager = (target: Target): string => `<script>
  (function () {
    var script = document.createElement("script");
    script.src = ${literal(scriptUrl(target))};
    script.setAttribute("data-domain", ${literal(target.domain)});${flags(target, (name) => `\n    script.setAttribute("${name}", "");`)}
    document.head.appendChild(script);
  })();
</script>`;

export const consentCall = `${queue}
ringtail("consent", true);`;

export const browserSale = `<script>
  ${queue}
  ringtail("purchase", {
    order_id: "1001",
    revenue: { amount: 59.9, currency: "EUR" },
    items: [{ id: "scarf", name: "Scarf", category: "Clothing", price: 29.95, quantity: 2 }],
  });
</script>`;

export const productEvents = `${queue}
const scarf = { id: "scarf", name: "Scarf", category: "Clothing" };
ringtail("view_item", { items: [scarf] });
ringtail("add_to_cart", { items: [scarf] });`;

export const wooCommerceSale = `add_action('woocommerce_thankyou', function ($order_id) {
  $order = wc_get_order($order_id);
  if (!$order || $order->has_status('failed')) return;
  $sale = [
    'order_id' => (string) $order->get_order_number(),
    'revenue' => ['amount' => (float) $order->get_total(), 'currency' => $order->get_currency()],
    'order' => [
      'coupon' => implode(',', $order->get_coupon_codes()) ?: null,
      'discount' => (float) $order->get_total_discount(false),
      'tax' => (float) $order->get_total_tax(),
      'shipping' => (float) $order->get_shipping_total(),
    ],
    'items' => array_map(fn ($item) => [
      'id' => (string) $item->get_product_id(),
      'name' => $item->get_name(),
      'category' => wc_get_product_terms($item->get_product_id(), 'product_cat', ['fields' => 'names'])[0] ?? '',
      'price' => (float) $order->get_item_total($item, true),
      'quantity' => $item->get_quantity(),
    ], array_slice($order->get_items(), 0, 200)),
  ]; ?>
  <script>
    ${queue}
    ringtail("purchase", <?php echo wp_json_encode($sale, JSON_HEX_TAG); ?>);
  </script>
<?php });`;

const waitForCookie = `
  // On the first page, the theme's snippet may not have set its cookie yet.
  for (let tries = 0; tries < 30 && !(await browser.cookie.get("ringtail_id")); tries++) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }`;

/** Shopify's checkout does not load the theme, so a custom pixel sends the shop events. In cookie mode, it reads the tracker's id. */
export const shopifySale = (target: Target): string => `const item = (variant, quantity) => ({
  // Shopify's order export has the same id and name.
  id: variant.sku || variant.product.id,
  name: [variant.product.title, variant.title].filter((title) => title && title !== "Default Title").join(" - "),
  category: variant.product.type,
  price: variant.price.amount,
  quantity,
});
const paidItem = ({ variant, quantity, finalLinePrice, discountAllocations }) => {
  // The final price of a line leaves out discounts on the whole order.
  const discounted = (discountAllocations ?? [])
    .reduce((rest, { amount }) => rest - amount.amount, variant.price.amount * quantity);
  const paid = Math.max(0, Math.min(discounted, finalLinePrice?.amount ?? discounted));
  return { ...item(variant, quantity), price: Number((paid / quantity).toFixed(6)) };
};
const paidItems = ({ lineItems }) => lineItems.filter((line) => line.variant).slice(0, 200).map(paidItem);
const send = async (name, event, fields, path) => {
  const { location: page, referrer } = event.context.document;
  // The address of a checkout contains a secret, and its referrer can be a payment provider.
  const checkoutPath = path ?? (page.pathname.includes("/checkouts/") ? "/checkout" : null);
  fetch(${literal(target.origin + "/api/event")}, {
    method: "POST",
    keepalive: true,
    body: JSON.stringify({
      domain: ${literal(target.domain)},
      name,
      url: page.origin + (checkoutPath ?? page.pathname + page.search),
      referrer: checkoutPath ? undefined : referrer,${target.needsConsent ? "\n      consent: true," : ""}
      visitor: (await browser.cookie.get("ringtail_id")) || undefined,
      ...fields,
    }),
  });
};
analytics.subscribe("product_viewed", async (event) => {${target.options?.includes("cookie") ? waitForCookie : ""}
  send("view_item", event, { items: [item(event.data.productVariant, 1)] });
});
analytics.subscribe("product_added_to_cart", (event) => {
  const line = event.data.cartLine;
  if (line) send("add_to_cart", event, { items: [item(line.merchandise, line.quantity)] });
});
for (const [step, name] of [
  ["checkout_started", "begin_checkout"],
  ["checkout_shipping_info_submitted", "add_shipping_info"],
  ["payment_info_submitted", "add_payment_info"],
]) {
  analytics.subscribe(step, (event) => send(name, event, { items: paidItems(event.data.checkout) }, "/checkout"));
}
analytics.subscribe("checkout_completed", (event) => {
  const { checkout } = event.data;
  const codes = (checkout.discountApplications ?? []).filter(({ type }) => type === "DISCOUNT_CODE");
  send("purchase", event, {
    order_id: checkout.order?.id ?? event.id,
    revenue: { amount: checkout.totalPrice.amount, currency: checkout.totalPrice.currencyCode },
    order: {
      coupon: codes.map(({ title }) => title).join(",") || undefined,
      discount: checkout.discountsAmount?.amount,
      tax: checkout.totalTax?.amount,
      shipping: checkout.shippingLine?.price?.amount,
    },
    items: paidItems(checkout),
  }, "/checkout/thank-you");
});`;

export const serverSale = ({ origin, domain, needsConsent }: Target): string => `curl ${origin}/api/v1/events \\
  -H "Authorization: Bearer YOUR_ACCESS_KEY" \\
  -d '{"site": ${literal(domain)}, "events": [{
    "name": "purchase", "order_id": "1001", "user_id": "customer-7",${needsConsent ? ' "consent": true,' : ""}
    "revenue": {"amount": "59.90", "currency": "EUR"},
    "items": [{"id": "scarf", "name": "Scarf", "price": "29.95", "quantity": 2}]}]}'`;

/** Returns the frame that embeds a dashboard. `address` is the URL of a public dashboard or of a shared link. */
export function embedCode(address: string, domain: string): string {
  const url = new URL(address);
  url.search = "embed";
  return `<iframe src="${escapeHtml(url.href)}" title="${escapeHtml(domain)}" loading="lazy" width="100%" height="1600" style="border: 0"></iframe>`;
}

/** Returns whether only the user's own computer can reach a host. */
export const isLoopback = (hostname: string): boolean => /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
