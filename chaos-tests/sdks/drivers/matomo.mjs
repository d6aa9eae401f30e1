// Matomo's SDK. It sends one event in a query string, and several in a bulk request.

import assert from "node:assert/strict";
import MatomoTracker from "matomo-tracker";
import { ORDER } from "../support/scenario.mjs";

const PARAMETERS = {
  page: { action_name: "Shop" },
  login: { e_c: "Account", e_a: "Login" },
  order: {
    idgoal: 0,
    ec_id: ORDER.id,
    revenue: ORDER.total,
    ec_items: JSON.stringify(ORDER.items.map((item) => [item.id, item.name, item.category, item.price, item.quantity])),
  },
};

export async function sendWithMatomo({ proxy, source, steps }) {
  const errors = [];
  const tracker = new MatomoTracker(source.public_id, `${proxy.url.origin}/matomo.php`);
  tracker.on("error", (error) => errors.push(error));
  const [first, ...others] = steps.map(({ time, device, action, url, user }) => ({
    token_auth: source.secret,
    url,
    _id: device.id,
    uid: user,
    cip: device.ip,
    ua: device.userAgent,
    cdt: Math.floor(time / 1000),
    ...PARAMETERS[action],
  }));
  // This call has no callback.
  tracker.track(first);
  await proxy.nextExchange();
  const response = JSON.parse(await new Promise((resolve) => tracker.trackBulk(others, resolve)));
  assert.deepEqual([response.status, response.tracked, response.invalid], ["success", others.length, 0]);
  assert.deepEqual(errors, []);
}
