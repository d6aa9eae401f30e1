// Amplitude's SDK.

import assert from "node:assert/strict";
import { createInstance, Identify } from "@amplitude/analytics-node";
import { orderProperties } from "../support/scenario.mjs";

export async function sendWithAmplitude({ proxy, source, steps }) {
  const client = createInstance();
  await client.init(source.secret, { serverUrl: `${proxy.url.origin}/2/httpapi`, flushIntervalMillis: 200 }).promise;
  const calls = steps.map(({ time, device, action, url, user }) => {
    const options = { device_id: device.id, user_id: user, time: time.getTime(), ip: device.ip, user_agent: device.userAgent };
    if (action === "page") return client.track("[Amplitude] Page Viewed", { "[Amplitude] Page Location": url }, options);
    if (action === "login") return client.identify(new Identify().set("customer", true), options);
    const { revenue, currency, ...properties } = orderProperties();
    return client.track("Order Completed", properties, { ...options, revenue, currency });
  });
  for (const { code, message } of await Promise.all(calls.map((call) => call.promise))) {
    assert.equal(code, 200, message);
  }
}
