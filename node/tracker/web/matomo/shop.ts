// Matomo's calls for carts, orders and product views.

import { isPresent, itemsMax, optional, type SourceBeacon } from "../adapter";
import type { Item, Revenue } from "../types";

/** Matomo has no currency. The node replaces this code with the site's reporting currency. */
export const revenueOf = (amount: unknown): Revenue | undefined =>
  isPresent(optional(amount)) ? { amount: amount as number, currency: "XXX" } : undefined;

/** Matomo allows several categories, of which the first is kept. */
function toItem(...[sku, name, category, price, quantity]: unknown[]): Item {
  const text = (value: unknown): string | undefined => optional(value)?.toString();
  return {
    id: text(sku),
    name: text(name),
    category: text([category].flat()[0]),
    price: text(price),
    quantity: Number(quantity) || undefined,
  };
}

/** Returns the methods, and a function that sends the product of `setEcommerceView` after its page view. */
export function createShop(send: (name: string, fields: Partial<SourceBeacon>) => void) {
  const cart = new Map<string, Item>();
  let viewed: Item | undefined;
  const items = (): Item[] | undefined => (cart.size ? [...cart.values()].slice(0, itemsMax) : undefined);

  const methods = {
    addEcommerceItem(...values: unknown[]): void {
      const item = toItem(...values);
      if (item.id) cart.set(String(item.id), item);
    },
    removeEcommerceItem: (sku: unknown) => void cart.delete(String(sku)),
    clearEcommerceCart: () => cart.clear(),
    setEcommerceView(...values: unknown[]): void {
      viewed = toItem(...values);
    },
    trackEcommerceCartUpdate(total: unknown): void {
      // Shops also report a cart that was emptied.
      if (cart.size || Number(total)) send("add_to_cart", { items: items() });
    },
    trackEcommerceOrder(orderId: unknown, total: unknown): void {
      send("purchase", { order_id: isPresent(orderId) ? String(orderId) : undefined, $: revenueOf(total), items: items() });
      cart.clear();
    },
  };
  const sendViewedItem = (): void => {
    // A category page names no product.
    if (viewed?.id || viewed?.name) send("view_item", { items: [viewed], i: false });
    viewed = undefined;
  };
  return [methods, sendViewedItem] as const;
}
