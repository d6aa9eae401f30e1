var e=[`cookie`,`ecommerce`,`titles`,`search`,`404`,`vitals`],t=({needsConsent:e,options:t=[]},n)=>[...e?[`consent`]:[],...t].map(e=>n(`data-`+e)).join(``),n=e=>e.replace(/[&"<>]/g,e=>`&#${e.charCodeAt(0)};`),r=e=>JSON.stringify(e).replaceAll(`<`,`\\u003c`),i=({origin:e})=>e+`/js/ringtail.js`,a=`window.ringtail = window.ringtail || function () { (ringtail.q = ringtail.q || []).push(arguments) };`,o=e=>`<script defer data-domain="${n(e.domain)}"${t(e,e=>` `+e)} src="${i(e)}"><\/script>`,s=e=>`add_action('wp_head', function () { ?>
  ${o(e)}
<?php });`,c=e=>`import Script from "next/script";

export default function RootLayout({ children }) {
  return (
    <html lang="en">
      <body>
        {children}
        <Script data-domain="${n(e.domain)}"${t(e,e=>` ${e}=""`)} src="${i(e)}" />
      </body>
    </html>
  );
}`,l=e=>`<script>
  (function () {
    var script = document.createElement("script");
    script.src = ${r(i(e))};
    script.setAttribute("data-domain", ${r(e.domain)});${t(e,e=>`\n    script.setAttribute("${e}", "");`)}
    document.head.appendChild(script);
  })();
<\/script>`,u=`${a}
ringtail("consent", true);`,d=`<script>
  ${a}
  ringtail("purchase", {
    order_id: "1001",
    revenue: { amount: 59.9, currency: "EUR" },
    items: [{ id: "scarf", name: "Scarf", category: "Clothing", price: 29.95, quantity: 2 }],
  });
<\/script>`,f=`${a}
const scarf = { id: "scarf", name: "Scarf", category: "Clothing" };
ringtail("view_item", { items: [scarf] });
ringtail("add_to_cart", { items: [scarf] });`,p=`add_action('woocommerce_thankyou', function ($order_id) {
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
    ${a}
    ringtail("purchase", <?php echo wp_json_encode($sale, JSON_HEX_TAG); ?>);
  <\/script>
<?php });`,m=`
  // On the first page, the theme's snippet may not have set its cookie yet.
  for (let tries = 0; tries < 30 && !(await browser.cookie.get("ringtail_id")); tries++) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }`,h=e=>`const item = (variant, quantity) => ({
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
  fetch(${r(e.origin+`/api/event`)}, {
    method: "POST",
    keepalive: true,
    body: JSON.stringify({
      domain: ${r(e.domain)},
      name,
      url: page.origin + (checkoutPath ?? page.pathname + page.search),
      referrer: checkoutPath ? undefined : referrer,${e.needsConsent?`
      consent: true,`:``}
      visitor: (await browser.cookie.get("ringtail_id")) || undefined,
      ...fields,
    }),
  });
};
analytics.subscribe("product_viewed", async (event) => {${e.options?.includes(`cookie`)?m:``}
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
});`,g=({origin:e,domain:t,needsConsent:n})=>`curl ${e}/api/v1/events \\
  -H "Authorization: Bearer YOUR_ACCESS_KEY" \\
  -d '{"site": ${r(t)}, "events": [{
    "name": "purchase", "order_id": "1001", "user_id": "customer-7",${n?` "consent": true,`:``}
    "revenue": {"amount": "59.90", "currency": "EUR"},
    "items": [{"id": "scarf", "name": "Scarf", "price": "29.95", "quantity": 2}]}]}'`;function _(e,t){let r=new URL(e);return r.search=`embed`,`<iframe src="${n(r.href)}" title="${n(t)}" loading="lazy" width="100%" height="1600" style="border: 0"></iframe>`}var v=e=>/^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(e);export{c as a,g as c,e as d,p as f,v as i,h as l,u as n,f as o,s as p,_ as r,o as s,d as t,l as u};