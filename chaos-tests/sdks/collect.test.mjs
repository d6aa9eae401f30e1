// Sends the scenario with one SDK for each protocol, and compares the reports with exact numbers.

import "./support/isolation.mjs";

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { sendWithAmplitude } from "./drivers/amplitude.mjs";
import { sendWithGtag } from "./drivers/gtag.mjs";
import { sendWithMatomo } from "./drivers/matomo.mjs";
import { sendWithGa4mp } from "./drivers/measurement_protocol.mjs";
import { sendWithMixpanel } from "./drivers/mixpanel.mjs";
import { sendWithPostHog5, sendWithPostHog6 } from "./drivers/posthog.mjs";
import { sendWithRudderStack, sendWithSegment } from "./drivers/segment.mjs";
import { sendWithSnowplow } from "./drivers/snowplow.mjs";
import { sendWithUmami } from "./drivers/umami.mjs";
import { TestNode } from "./support/node.mjs";
import { RecordingProxy } from "./support/proxy.mjs";
import { scenario } from "./support/scenario.mjs";

const TIME_LIMIT = { timeout: 120_000 };
/** Selects the batch that receives a 503. It is part of a page view, which only its event id can deduplicate. */
const RETRY_MARKER = "utm_campaign";

/**
 * The SDKs and their sources.
 *
 * - `retries`: The SDK resends a request after a 503.
 * - `hasLoginEvent`: The login is a counted event, and not only a link between a visitor and a user.
 * - `lacksUserAgent`: The SDK does not send the person's user agent.
 * - `settings`: The site settings that the protocol requires.
 */
const SDKS = [
  { name: "gtag", send: sendWithGtag, source: { vendor: "ga4", public_id: "G-BROWSER001" }, hasLoginEvent: true },
  {
    name: "ga4mp",
    send: sendWithGa4mp,
    source: { vendor: "ga4", public_id: "G-SERVER0001", secret: "MeasurementApiSecret01" },
    hasLoginEvent: true,
    lacksUserAgent: true,
  },
  {
    name: "segment",
    send: sendWithSegment,
    source: { vendor: "segment", public_id: "SegmentBrowserWriteKey0000000001", secret: "SegmentServerWriteKey00000000001" },
    retries: true,
  },
  {
    name: "rudderstack",
    send: sendWithRudderStack,
    source: { vendor: "segment", public_id: "RudderBrowserWriteKey000001", secret: "RudderServerWriteKey0000001" },
    retries: true,
  },
  {
    name: "posthog-5",
    send: sendWithPostHog5,
    source: { vendor: "posthog", public_id: "phc_BrowserProjectToken05", secret: "phc_ServerProjectToken05" },
    retries: true,
  },
  {
    name: "posthog-6",
    send: sendWithPostHog6,
    source: { vendor: "posthog", public_id: "phc_BrowserProjectToken06", secret: "phc_ServerProjectToken06" },
    retries: true,
  },
  {
    name: "amplitude",
    send: sendWithAmplitude,
    source: { vendor: "amplitude", public_id: "a0".repeat(16), secret: "a1".repeat(16) },
    retries: true,
  },
  {
    name: "mixpanel",
    send: sendWithMixpanel,
    source: { vendor: "mixpanel", public_id: "b0".repeat(16), secret: "b1".repeat(16) },
    hasLoginEvent: true,
    lacksUserAgent: true,
  },
  { name: "snowplow", send: sendWithSnowplow, source: { vendor: "snowplow", public_id: "bike-shop" }, retries: true, hasLoginEvent: true },
  {
    name: "matomo",
    send: sendWithMatomo,
    source: { vendor: "matomo", public_id: "7", secret: "c1".repeat(16) },
    settings: { currency: "EUR" },
    hasLoginEvent: true,
  },
  { name: "umami", send: sendWithUmami, source: { vendor: "umami", public_id: "5f0c1c9e-7d55-4b0a-9a3e-2b6f1d8c4e70" } },
];

const node = new TestNode();
before(() => node.start(), TIME_LIMIT);
after(() => node.stop());

for (const sdk of SDKS) {
  test(`${sdk.name} sends the scenario${sdk.retries ? ", and its retry counts once" : ""}`, TIME_LIMIT, async (context) => {
    const domain = `${sdk.name}.example`;
    await node.createSite(domain, sdk.source);
    if (sdk.settings) await node.call("PATCH", `/api/v1/sites/${domain}`, sdk.settings);
    const exchanges = await sendScenario(context, sdk, domain);

    assertAllAccepted(exchanges);
    if (sdk.retries) {
      // No request follows the repeated batch, so that batch also has the order.
      const hasMarker = exchanges.map(({ body }) => body.includes(RETRY_MARKER));
      assert.deepEqual(hasMarker.slice(hasMarker.indexOf(true)), [true, true], "the last batch must arrive exactly twice");
    }
    assert.deepEqual((await node.call("GET", `/api/v1/sites/${domain}/check`)).ignored, []);
    await assertReports(sdk, domain);
  });
}

test("the assertions fail for a wrong source id, although the SDK reports no error", TIME_LIMIT, async (context) => {
  const domain = "wrong-source.example";
  await node.createSite(domain, { vendor: "ga4", public_id: "G-CORRECT001" });
  const sdk = { send: sendWithGtag, source: { public_id: "G-MISTYPED01" }, hasLoginEvent: true };
  const exchanges = await sendScenario(context, sdk, domain);

  assert.throws(() => assertAllAccepted(exchanges), /status 401/);
  await assert.rejects(assertReports(sdk, domain), assert.AssertionError);
});

/** Sends the scenario and returns the SDK's requests. The node responds after it has applied the events, so reports include them. */
async function sendScenario(context, sdk, domain) {
  const proxy = new RecordingProxy(node.url, sdk.retries && RETRY_MARKER);
  await proxy.start();
  context.after(() => proxy.stop());
  await sdk.send({ proxy, source: sdk.source, steps: scenario(domain), signal: context.signal });
  return proxy.exchanges;
}

/** Fails if the node refused a request, dropped an event or left out a field. */
function assertAllAccepted(exchanges) {
  for (const { method, url, body, status, headers } of exchanges) {
    const losses = [headers["x-ringtail-dropped"], headers["x-ringtail-left-out"]].filter(Boolean);
    assert.ok(status < 300 && losses.length === 0, `status ${status}, lost [${losses}]: ${method} ${url}\n${body}`);
  }
}

async function assertReports(sdk, domain) {
  const check = async (dimensions, metrics, ...expected) => {
    const actual = await node.report(domain, dimensions, metrics);
    const message = `[${metrics}] by [${dimensions}] is ${JSON.stringify(actual)}, expected ${JSON.stringify(expected)}`;
    assert.deepEqual(actual, expected, message);
  };
  await check([], ["visitors", "users", "visits"], [3, 2, 3]);
  await check([], ["pageviews", "events", "total_revenue"], [5, sdk.hasLoginEvent ? 8 : 6, "59.5 EUR"]);
  await check(["event:hostname", "event:page"], ["pageviews"], [domain, "/account", 2], [domain, "/basket", 1], [domain, "/sale", 2]);
  await check(
    ["visit:utm_source", "visit:utm_medium", "visit:utm_campaign"],
    ["visits", "pageviews"],
    ["(not set)", "(not set)", "(not set)", 2, 2],
    ["newsletter", "email", "autumn", 1, 3],
  );
  await check(["visit:utm_campaign"], ["orders", "gross_revenue"], ["autumn", 1, "59.5 EUR"]);
  await check(
    ["item:id", "item:name"],
    ["item_quantity", "item_revenue"],
    ["bell", "Brass bell", 2, "24.5 EUR"],
    ["lamp", "Front lamp", 1, "35 EUR"],
  );
  if (!sdk.lacksUserAgent) await check(["visit:browser"], ["visitors"], ["Chrome", 1], ["Firefox", 1], ["Safari", 1]);
}
