// Snowplow's SDK, with the schemas of its e-commerce plugin.

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { buildPageView, buildSelfDescribingEvent, buildStructEvent, newTracker } from "@snowplow/node-tracker";
import { ORDER } from "../support/scenario.mjs";

export async function sendWithSnowplow({ proxy, source, steps }) {
  const outcomes = new EventEmitter();
  const emitter = {
    endpoint: proxy.url.hostname,
    port: Number(proxy.url.port),
    protocol: "http",
    bufferSize: 100,
    onRequestSuccess: (events) => outcomes.emit("outcome", { delivered: events.length }),
    onRequestFailure: ({ status, willRetry }) => outcomes.emit("outcome", { status, willRetry }),
  };
  const tracker = newTracker({ namespace: "shop", appId: source.public_id }, emitter);
  for (const { time, device, action, url, user } of steps) {
    tracker.setDomainUserId(device.id);
    tracker.setUserId(user);
    tracker.setIpAddress(device.ip);
    tracker.setUseragent(device.userAgent);
    if (action === "page") tracker.track(buildPageView({ pageUrl: url }), [], time.getTime());
    if (action === "login") tracker.track(buildStructEvent({ category: "Account", action: "Login" }), [], time.getTime());
    if (action === "order") tracker.track(...transaction(), time.getTime());
  }
  const flush = async () => {
    tracker.flush();
    return (await once(outcomes, "outcome"))[0];
  };
  let outcome = await flush();
  // The SDK has no timer, so a failed batch waits for the next flush.
  if (outcome.willRetry) outcome = await flush();
  assert.deepEqual(outcome, { delivered: steps.length });
}

/** Returns the order's event and its contexts. */
function transaction() {
  const entity = (name, version, data) => ({ schema: `iglu:com.snowplowanalytics.snowplow.ecommerce/${name}/jsonschema/${version}`, data });
  const { id, total, currency, items } = ORDER;
  return [
    buildSelfDescribingEvent({ event: entity("snowplow_ecommerce_action", "1-0-2", { type: "transaction" }) }),
    [
      entity("transaction", "1-0-0", { transaction_id: id, revenue: total, currency, payment_method: "invoice" }),
      ...items.map((item) => entity("product", "1-0-0", { ...item, currency })),
    ],
  ];
}
