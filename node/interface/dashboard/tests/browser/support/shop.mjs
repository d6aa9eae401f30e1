// A small shop whose pages embed the tracker.
import { startSite } from "./site.mjs";

export async function startShop(shopDomain, nodeUrl) {
  const page = (title) => `<!doctype html>
<html lang="en">
<head><meta charset="utf-8"><title>${title}</title>
<script>window.ringtail = window.ringtail || function () { (ringtail.q = ringtail.q || []).push(arguments); };</script>
<script defer data-domain="${shopDomain}" src="${nodeUrl}/js/ringtail.js"></script>
<link rel="icon" href="data:,"></head>
<body><h1>${title}</h1><a href="/about">About</a>
<button onclick="history.pushState(null, '', '/basket')">Basket</button>
<button onclick="ringtail('Purchase', {revenue: {amount: 59.9, currency: 'EUR'}, props: {product: 'Scarf'}})">Buy</button></body></html>`;
  return startSite(shopDomain, (path) => page(path === "/" ? "Shop" : path.slice(1)));
}
