// The code that merchants copy into their own sites.

/** The site that a snippet reports to. */
export interface Target {
  /** The origin that serves the tracker. */
  origin: string;
  domain: string;
  needsConsent: boolean;
}

const escapeHtml = (text: string): string => text.replace(/[&"<>]/g, (character) => `&#${character.charCodeAt(0)};`);

/** Returns a JavaScript string literal that is also safe inside a script element. */
const literal = (text: string): string => JSON.stringify(text).replaceAll("<", "\\u003c");

const scriptUrl = ({ origin }: Target): string => origin + "/js/ringtail.js";

/** Lets a page call `ringtail` before the tracker has loaded. */
const queue = "window.ringtail = window.ringtail || function () { (ringtail.q = ringtail.q || []).push(arguments) };";

export const scriptTag = (target: Target): string =>
  `<script defer data-domain="${escapeHtml(target.domain)}"${target.needsConsent ? " data-consent" : ""} src="${scriptUrl(target)}"></script>`;

export const wordPress = (target: Target): string => `add_action('wp_head', function () { ?>
  ${scriptTag(target)}
<?php });`;

export const nextJs = (target: Target): string => `import Script from "next/script";

export default function RootLayout({ children }) {
  return (
    <html lang="en">
      <body>
        {children}
        <Script data-domain="${escapeHtml(target.domain)}"${target.needsConsent ? ' data-consent=""' : ""} src="${scriptUrl(target)}" />
      </body>
    </html>
  );
}`;

/** Tag Manager removes the data attributes of script tags, so this code creates the element itself. It must be ES5. */
export const tagManager = (target: Target): string => `<script>
  (function () {
    var script = document.createElement("script");
    script.src = ${literal(scriptUrl(target))};
    script.setAttribute("data-domain", ${literal(target.domain)});${target.needsConsent ? '\n    script.setAttribute("data-consent", "");' : ""}
    document.head.appendChild(script);
  })();
</script>`;

export const consentCall = `${queue}
ringtail("consent", true);`;

export const browserSale = `<script>
  ${queue}
  ringtail("Purchase", { revenue: { amount: 59.9, currency: "EUR" }, props: { product: "Scarf" } });
</script>`;

/** The order is marked, because the tracker would count it again when the page is reloaded. */
export const wooCommerceSale = `add_action('woocommerce_thankyou', function ($order_id) {
  $order = wc_get_order($order_id);
  if (!$order || $order->has_status('failed') || $order->get_meta('_ringtail_sent')) return;
  $order->update_meta_data('_ringtail_sent', '1');
  $order->save();
  $revenue = ['amount' => (float) $order->get_total(), 'currency' => $order->get_currency()]; ?>
  <script>
    ${queue}
    ringtail("Purchase", { revenue: <?php echo wp_json_encode($revenue); ?> });
  </script>
<?php });`;

/** Shopify's checkout does not load the theme, so a custom pixel sends the sale. */
export const shopifySale = (target: Target): string => `analytics.subscribe("checkout_completed", (event) => {
  const { order, totalPrice } = event.data.checkout;
  fetch(${literal(target.origin + "/api/event")}, {
    method: "POST",
    keepalive: true,
    body: JSON.stringify({
      domain: ${literal(target.domain)},
      name: "Purchase",
      id: order?.id ?? event.id,
      url: event.context.document.location.origin + "/checkout/thank-you",
      revenue: { amount: totalPrice.amount, currency: totalPrice.currencyCode },${target.needsConsent ? "\n      consent: true," : ""}
    }),
  });
});`;

export const serverSale = ({ origin, domain, needsConsent }: Target): string => `curl ${origin}/api/v1/events \\
  -H "Authorization: Bearer YOUR_ACCESS_KEY" \\
  -d '{"site": ${literal(domain)}, "events": [{
    "id": "1001", "name": "Purchase", "visitor": "customer-7",${needsConsent ? ' "consent": true,' : ""}
    "url": ${literal(`https://${domain}/checkout`)},
    "revenue": {"amount": "59.90", "currency": "EUR"}}]}'`;

/** Returns the frame that embeds a dashboard. `address` is the URL of a public dashboard or of a shared link. */
export function embedCode(address: string, domain: string): string {
  const url = new URL(address);
  url.search = "embed";
  return `<iframe src="${escapeHtml(url.href)}" title="${escapeHtml(domain)}" loading="lazy" width="100%" height="1600" style="border: 0"></iframe>`;
}

/** Returns whether only the user's own computer can reach a host. */
export const isLoopback = (hostname: string): boolean => /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
