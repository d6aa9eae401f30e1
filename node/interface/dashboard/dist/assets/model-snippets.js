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
<?php });`,m=e=>`const item = (variant, quantity) => ({
  id: variant.product.id,
  name: variant.product.title,
  category: variant.product.type,
  price: variant.price.amount,
  quantity,
});
const send = async (name, event, fields, path) => {
  const { origin, pathname } = event.context.document.location;
  fetch(${r(e.origin+`/api/event`)}, {
    method: "POST",
    keepalive: true,
    body: JSON.stringify({
      domain: ${r(e.domain)},
      name,
      url: origin + (path ?? pathname),${e.needsConsent?`
      consent: true,`:``}
      visitor: (await browser.cookie.get("ringtail_id")) || undefined,
      ...fields,
    }),
  });
};
analytics.subscribe("product_viewed", (event) => {
  send("view_item", event, { items: [item(event.data.productVariant, 1)] });
});
analytics.subscribe("product_added_to_cart", (event) => {
  const line = event.data.cartLine;
  if (line) send("add_to_cart", event, { items: [item(line.merchandise, line.quantity)] });
});
analytics.subscribe("checkout_completed", (event) => {
  const { order, totalPrice, lineItems } = event.data.checkout;
  const lines = lineItems.filter((line) => line.variant).slice(0, 200);
  send("purchase", event, {
    order_id: order?.id ?? event.id,
    revenue: { amount: totalPrice.amount, currency: totalPrice.currencyCode },
    items: lines.map((line) => item(line.variant, line.quantity)),
  }, "/checkout/thank-you");
});`,h=({origin:e,domain:t,needsConsent:n})=>`curl ${e}/api/v1/events \\
  -H "Authorization: Bearer YOUR_ACCESS_KEY" \\
  -d '{"site": ${r(t)}, "events": [{
    "name": "purchase", "order_id": "1001", "user_id": "customer-7",${n?` "consent": true,`:``}
    "revenue": {"amount": "59.90", "currency": "EUR"},
    "items": [{"id": "scarf", "name": "Scarf", "price": "29.95", "quantity": 2}]}]}'`;function g(e,t){let r=new URL(e);return r.search=`embed`,`<iframe src="${n(r.href)}" title="${n(t)}" loading="lazy" width="100%" height="1600" style="border: 0"></iframe>`}var _=e=>/^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(e);export{c as a,h as c,e as d,p as f,_ as i,m as l,u as n,f as o,s as p,g as r,o as s,d as t,l as u};