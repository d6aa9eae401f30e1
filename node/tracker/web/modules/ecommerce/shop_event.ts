// Converts the parameters of a GA4 shop event to event options.

import type { EventOptions, Item, Order } from "../../types";

/** GA4 has the same limit. */
const itemsMax = 200;
/** Pages send these events without an action of the visitor, so they do not end a bounce. */
const viewEvents = ["view_item", "view_item_list", "view_cart"];
const actionEvents = [
  "select_item",
  "add_to_wishlist",
  "add_to_cart",
  "remove_from_cart",
  "begin_checkout",
  "add_shipping_info",
  "add_payment_info",
];
/** Only the value of these events is money that changes hands. */
const orderEvents = ["purchase", "refund"];

interface ShopItem extends Pick<Item, "id" | "name" | "price" | "quantity"> {
  item_id?: string | number;
  item_name?: string;
  item_category?: string;
  item_variant?: string;
  currency?: string;
}

export interface ShopParameters extends Pick<Order, "coupon" | "tax" | "shipping"> {
  transaction_id?: string | number;
  value?: number | string;
  currency?: string;
  items?: ShopItem[];
}

export const isShopEvent = (name: unknown): name is string => [...viewEvents, ...actionEvents, ...orderEvents].includes(name as string);

/** Returns `undefined` if the event must not be sent. */
export function toOptions(name: string, parameters: ShopParameters, defaultCurrency?: string): EventOptions | undefined {
  // PHP encodes an array with gaps as an object.
  const items = Object.values(parameters.items || []).filter((item) => item && typeof item === "object");
  if (items.length > itemsMax) console.warn(`Ringtail sends only the first ${itemsMax} items of ${name}`);
  const options: EventOptions = { items: items[0] && items.slice(0, itemsMax).map(toItem) };
  if (viewEvents.includes(name)) options.interactive = false;
  if (!orderEvents.includes(name)) return options;

  options.order_id = present(parameters.transaction_id);
  // The tax and shipping of a refund are the refunded parts, so they must not replace those of the order.
  if (name === "purchase" && options.order_id != null) options.order = toOrder(parameters);
  const amount = present(parameters.value) ?? totalOf(items);
  const currency = parameters.currency || items[0]?.currency || defaultCurrency;
  if (name === "refund") {
    // Without its order, a refund would count as revenue. With an empty value, it could count as a full refund.
    if (options.order_id == null || (parameters.value === "" && !items[0])) {
      console.warn("Ringtail ignored a refund, because its transaction_id or value is empty");
      return undefined;
    }
    // A reloaded page pushes the same refund again.
    options.id = JSON.stringify([options.order_id, amount, options.items]);
  }
  // The node takes the prices of refunded items from their order.
  if (amount == null && (!items[0] || name === "refund")) return options;
  if (amount != null && currency) return { ...options, revenue: { amount, currency } };
  console.warn(`Ringtail cannot count the amount of ${name}, because it lacks a value or a currency`);
  // Without its amount, a partial refund would count as a full one.
  return name === "refund" ? undefined : options;
}

/** Templates render a missing value as `null` or an empty string. */
const present = <T>(value: T | null): T | undefined => (value === "" || value === null ? undefined : value);

function toOrder({ coupon, tax, shipping }: ShopParameters): Order | undefined {
  const order = { coupon: coupon ? String(coupon) : undefined, tax: present(tax), shipping: present(shipping) };
  return Object.values(order).some((value) => value != null) ? order : undefined;
}

const toItem = (item: ShopItem): Item => ({
  id: present(item.item_id ?? item.id),
  name: present(item.item_name ?? item.name),
  category: present(item.item_category),
  variant: present(item.item_variant),
  price: present(item.price),
  quantity: present(item.quantity),
});

/** Returns the value as GA4 defines it, or `undefined` if a price is missing. */
function totalOf(items: ShopItem[]): number | undefined {
  const total = items.map(toItem).reduce((sum, item) => sum + Number(item.price) * Number(item.quantity ?? 1), 0);
  return items[0] && Number.isFinite(total) ? Number(total.toFixed(6)) : undefined;
}
