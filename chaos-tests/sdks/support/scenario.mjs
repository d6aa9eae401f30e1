// The shop scenario that every SDK sends.
//
// A customer logs in on a phone. Later, the customer follows a newsletter link on a laptop, logs in, and orders two products.
// Another person reads one page. This makes three visitors, who are two users only if both logins were understood.

export const ORDER = {
  id: "order-7204",
  total: 59.5,
  currency: "EUR",
  items: [
    { id: "bell", name: "Brass bell", category: "Parts", price: 12.25, quantity: 2 },
    { id: "lamp", name: "Front lamp", category: "Lights", price: 35, quantity: 1 },
  ],
};

const CUSTOMER = "customer-318";

// The ids have 16 hexadecimal digits, because Matomo accepts no other form.
const PHONE = {
  id: "a1a1a1a1a1a1a1a1",
  ip: "192.0.2.10",
  userAgent:
    "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1",
};
const LAPTOP = {
  id: "b2b2b2b2b2b2b2b2",
  ip: "198.51.100.20",
  userAgent: "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
};
const DESKTOP = {
  id: "c3c3c3c3c3c3c3c3",
  ip: "203.0.113.30",
  userAgent: "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
};

/**
 * Returns the steps in chronological order. `action` is `page`, `login` or `order`, and `user` is set from the login on.
 *
 * The customer's visits are over 30 minutes apart, so they stay separate. No step is an hour old, so no event is late.
 */
export function scenario(domain) {
  const now = Date.now();
  const step = (minutesAgo, device, action, path, user) => ({
    time: new Date(now - minutesAgo * 60_000),
    device,
    action,
    url: `https://${domain}${path}`,
    user,
  });
  return [
    step(50, PHONE, "page", "/account"),
    step(49, PHONE, "login", "/account", CUSTOMER),
    step(9, LAPTOP, "page", "/sale?utm_source=newsletter&utm_medium=email&utm_campaign=autumn"),
    step(8, LAPTOP, "page", "/account"),
    step(7, LAPTOP, "login", "/account", CUSTOMER),
    step(6, LAPTOP, "page", "/basket", CUSTOMER),
    step(5, LAPTOP, "order", "/basket", CUSTOMER),
    step(4, DESKTOP, "page", "/sale"),
  ];
}

/** The order as the properties of Segment's `Order Completed`. Vendors without a convention use the same form. */
export function orderProperties() {
  const products = ORDER.items.map(({ id, ...item }) => ({ product_id: id, ...item }));
  return { order_id: ORDER.id, revenue: ORDER.total, currency: ORDER.currency, products };
}
