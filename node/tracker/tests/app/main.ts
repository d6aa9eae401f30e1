// The Vite app into which the browser tests install the package.
import { consent, type Item, identify, init, track } from "ringtail-tracker";

identify("ann");
try {
  // @ts-expect-error The endpoint is required.
  init({});
} catch (error) {
  document.querySelector("output")!.textContent = String(error);
}
// Frameworks may run the setup twice.
for (let run = 0; run < 2; run++)
  init({ api: document.body.dataset.api!, requireConsent: true, cookie: true, vitals: true, ecommerce: false });

document.querySelector("button")!.onclick = () => {
  const items: Item[] = [{ name: "Wok", price: 24 }];
  consent(true);
  track("purchase", { order_id: 1, items, revenue: { amount: 24, currency: "USD" } });
};

// @ts-expect-error Revenue needs a currency.
export const mistake = () => track("purchase", { revenue: { amount: 24 } });
