// PostHog's SDK. Version 5 uses the older capture protocol, and version 6 the newer one.

import assert from "node:assert/strict";
import { PostHog } from "posthog-node";
import { PostHog as PostHog5 } from "posthog-node-5";
import { orderProperties } from "../support/scenario.mjs";

export const sendWithPostHog5 = (options) => send(PostHog5, options);
export const sendWithPostHog6 = (options) => send(PostHog, options);

async function send(Client, { proxy, source, steps }) {
  const errors = [];
  const client = new Client(source.secret, { host: proxy.url.origin });
  client.on("error", (error) => errors.push(error));
  for (const { time, device, action, url, user } of steps) {
    // After the login, the events no longer name the device.
    const message = { distinctId: user ?? device.id, timestamp: time };
    const context = { $current_url: url, $ip: device.ip, $raw_user_agent: device.userAgent };
    // This marks an anonymous event. Without it, the device's id counts as a user of its own.
    if (!user) context.$process_person_profile = false;
    if (action === "page") client.capture({ ...message, event: "$pageview", properties: context });
    if (action === "login") client.identify({ distinctId: user, properties: { $anon_distinct_id: device.id } });
    if (action === "order") client.capture({ ...message, event: "Order Completed", properties: { ...context, ...orderProperties() } });
  }
  await client.shutdown();
  assert.deepEqual(errors, []);
}
