// Segment's and RudderStack's SDKs, which have the same calls.

import assert from "node:assert/strict";
import RudderAnalytics from "@rudderstack/rudder-sdk-node";
import { Analytics } from "@segment/analytics-node";
import { orderProperties } from "../support/scenario.mjs";

export async function sendWithSegment({ proxy, source, steps }) {
  const errors = [];
  const client = new Analytics({ writeKey: source.secret, host: proxy.url.origin });
  client.on("error", (error) => errors.push(error));
  enqueue(client, steps);
  await client.closeAndFlush();
  assert.deepEqual(errors, []);
}

export async function sendWithRudderStack({ proxy, source, steps }) {
  const errors = [];
  const client = new RudderAnalytics(source.secret, { dataPlaneUrl: proxy.url.origin, errorHandler: (error) => errors.push(error) });
  enqueue(client, steps);
  await client.flush();
  assert.deepEqual(errors, []);
}

function enqueue(client, steps) {
  for (const { time, device, action, url, user } of steps) {
    const message = { anonymousId: device.id, userId: user, timestamp: time, context: { ip: device.ip, userAgent: device.userAgent } };
    if (action === "page") client.page({ ...message, name: "Shop", properties: { url } });
    if (action === "login") client.identify(message);
    if (action === "order") client.track({ ...message, event: "Order Completed", properties: orderProperties() });
  }
}
