var e=e=>e.replace(/[&"<>]/g,e=>`&#${e.charCodeAt(0)};`),t=e=>JSON.stringify(e).replaceAll(`<`,`\\u003c`),n=({origin:e})=>e+`/js/ringtail.js`,r=`window.ringtail = window.ringtail || function () { (ringtail.q = ringtail.q || []).push(arguments) };`,i=t=>`<script defer data-domain="${e(t.domain)}"${t.needsConsent?` data-consent`:``} src="${n(t)}"><\/script>`,a=e=>`add_action('wp_head', function () { ?>
  ${i(e)}
<?php });`,o=t=>`import Script from "next/script";

export default function RootLayout({ children }) {
  return (
    <html lang="en">
      <body>
        {children}
        <Script data-domain="${e(t.domain)}"${t.needsConsent?` data-consent=""`:``} src="${n(t)}" />
      </body>
    </html>
  );
}`,s=e=>`<script>
  (function () {
    var script = document.createElement("script");
    script.src = ${t(n(e))};
    script.setAttribute("data-domain", ${t(e.domain)});${e.needsConsent?`
    script.setAttribute("data-consent", "");`:``}
    document.head.appendChild(script);
  })();
<\/script>`,c=`${r}
ringtail("consent", true);`,l=`<script>
  ${r}
  ringtail("Purchase", { revenue: { amount: 59.9, currency: "EUR" }, props: { product: "Scarf" } });
<\/script>`,u=`add_action('woocommerce_thankyou', function ($order_id) {
  $order = wc_get_order($order_id);
  if (!$order || $order->has_status('failed') || $order->get_meta('_ringtail_sent')) return;
  $order->update_meta_data('_ringtail_sent', '1');
  $order->save();
  $revenue = ['amount' => (float) $order->get_total(), 'currency' => $order->get_currency()]; ?>
  <script>
    ${r}
    ringtail("Purchase", { revenue: <?php echo wp_json_encode($revenue); ?> });
  <\/script>
<?php });`,d=e=>`analytics.subscribe("checkout_completed", (event) => {
  const { order, totalPrice } = event.data.checkout;
  fetch(${t(e.origin+`/api/event`)}, {
    method: "POST",
    keepalive: true,
    body: JSON.stringify({
      domain: ${t(e.domain)},
      name: "Purchase",
      id: order?.id ?? event.id,
      url: event.context.document.location.origin + "/checkout/thank-you",
      revenue: { amount: totalPrice.amount, currency: totalPrice.currencyCode },${e.needsConsent?`
      consent: true,`:``}
    }),
  });
});`,f=({origin:e,domain:n,needsConsent:r})=>`curl ${e}/api/v1/events \\
  -H "Authorization: Bearer YOUR_ACCESS_KEY" \\
  -d '{"site": ${t(n)}, "events": [{
    "id": "1001", "name": "Purchase", "visitor": "customer-7",${r?` "consent": true,`:``}
    "url": ${t(`https://${n}/checkout`)},
    "revenue": {"amount": "59.90", "currency": "EUR"}}]}'`;function p(t,n){let r=new URL(t);return r.search=`embed`,`<iframe src="${e(r.href)}" title="${e(n)}" loading="lazy" width="100%" height="1600" style="border: 0"></iframe>`}var m=e=>/^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(e);export{o as a,d as c,a as d,m as i,s as l,c as n,i as o,p as r,f as s,l as t,u};