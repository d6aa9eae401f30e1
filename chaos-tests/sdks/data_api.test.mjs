// Reads the scenario's reports with Google's client for the Data API, over REST and gRPC.

import "./support/isolation.mjs";

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { BetaAnalyticsDataClient } from "@google-analytics/data";
import gax from "google-gax";
import { TestNode } from "./support/node.mjs";
import { ORDER, scenario } from "./support/scenario.mjs";

const TIME_LIMIT = { timeout: 120_000 };
const DOMAIN = "shop.example";
const PROPERTY_ID = "480123";
const property = `properties/${PROPERTY_ID}`;

const node = new TestNode();
let readKey;

before(async () => {
  await node.start();
  await node.createSite(DOMAIN, { vendor: "ga4_property", public_id: PROPERTY_ID });
  readKey = (await node.call("POST", "/api/v1/keys", { site: DOMAIN, scope: "read", name: "reports" })).secret;
  const order = { order_id: ORDER.id, revenue: { amount: ORDER.total, currency: ORDER.currency }, items: ORDER.items };
  const events = scenario(DOMAIN).map(({ time, device, action, url, user }) => ({
    name: { page: "pageview", login: "login", order: "purchase" }[action],
    time: time.getTime(),
    url,
    visitor: device.id,
    user_id: user,
    user_agent: device.userAgent,
    ...(action === "order" && order),
  }));
  const receipt = await node.call("POST", "/api/v1/events", { site: DOMAIN, events });
  assert.equal(receipt.accepted, events.length);
}, TIME_LIMIT);
after(() => node.stop());

for (const transport of ["REST", "gRPC"]) {
  describe(`the Data API over ${transport}`, TIME_LIMIT, () => {
    test("runReport returns the totals", async (context) => {
      const metrics = ["totalUsers", "sessions", "screenPageViews", "eventCount", "totalRevenue"];
      const report = await connect(context, transport)("runReport", { property, ...query([], metrics) });
      assert.deepEqual(names(report.metricHeaders), metrics);
      assert.deepEqual(rows(report), [["2", "3", "5", "8", "59.5"]]);
    });

    test("runReport filters by campaign", async (context) => {
      const report = await connect(context, transport)("runReport", {
        property,
        ...query(["sessionMedium", "sessionCampaignName"], ["transactions", "purchaseRevenue"]),
        dimensionFilter: { filter: { fieldName: "sessionCampaignName", stringFilter: { matchType: "EXACT", value: "autumn" } } },
      });
      assert.deepEqual(rows(report), [["email", "autumn", "1", "59.5"]]);
    });

    test("batchRunReports sorts and limits each report", async (context) => {
      const { reports } = await connect(context, transport)("batchRunReports", {
        property,
        requests: [
          { ...query(["pagePath"], ["screenPageViews"]), orderBys: [{ dimension: { dimensionName: "pagePath" } }], limit: 2 },
          { ...query(["itemName"], ["itemRevenue"]), orderBys: [{ metric: { metricName: "itemRevenue" }, desc: true }] },
        ],
      });
      assert.deepEqual(rows(reports[0]), [
        ["/account", "2"],
        ["/basket", "1"],
      ]);
      assert.equal(reports[0].rowCount, 3);
      assert.deepEqual(rows(reports[1]), [
        ["Front lamp", "35"],
        ["Brass bell", "24.5"],
      ]);
    });

    test("runRealtimeReport covers only the last 30 minutes", async (context) => {
      const metrics = [{ name: "activeUsers" }, { name: "screenPageViews" }];
      assert.deepEqual(rows(await connect(context, transport)("runRealtimeReport", { property, metrics })), [["2", "4"]]);
    });

    test("getMetadata lists dimensions and metrics", async (context) => {
      const { dimensions, metrics } = await connect(context, transport)("getMetadata", { name: `${property}/metadata` });
      assert.ok(dimensions.some(({ apiName }) => apiName === "pagePath"));
      assert.equal(metrics.find(({ apiName }) => apiName === "sessions")?.type, "TYPE_INTEGER");
    });

    test("errors have Google's status codes", async (context) => {
      // Over REST, the client reports the HTTP status.
      const [invalid, unauthenticated] = transport === "REST" ? [400, 401] : [gax.Status.INVALID_ARGUMENT, gax.Status.UNAUTHENTICATED];
      const unknownMetric = connect(context, transport)("runReport", { property, ...query([], ["adUnitExposure"]) });
      await assert.rejects(unknownMetric, { code: invalid, message: /adUnitExposure/ });
      const wrongKey = connect(context, transport, "wrong")("runReport", { property, ...query([], ["sessions"]) });
      await assert.rejects(wrongKey, { code: unauthenticated, message: /UNAUTHENTICATED/ });
    });
  });
}

/** Creates a client for the duration of a test. Returns a function that calls one of its methods. */
function connect(context, transport, key = readKey) {
  // Explicit credentials keep the client from searching for default ones.
  const authClient = new gax.googleAuthLibrary.OAuth2Client();
  authClient.setCredentials({ access_token: key });
  const auth = new gax.GoogleAuth({ authClient });
  const isRest = transport === "REST";
  const { hostname, port } = isRest ? node.url : node.grpcUrl;
  const options = isRest ? { fallback: true, protocol: "http" } : { sslCreds: gax.grpc.credentials.createInsecure() };
  const client = new BetaAnalyticsDataClient({ apiEndpoint: hostname, port: Number(port), auth, ...options });
  context.after(() => client.close());
  // gRPC does not attach credentials to a channel without TLS.
  const callOptions = isRest ? {} : { otherArgs: { headers: { authorization: `Bearer ${key}` } } };
  return async (method, request) => (await client[method](request, callOptions))[0];
}

function query(dimensions, metrics) {
  const named = (name) => ({ name });
  return { dateRanges: [{ startDate: "yesterday", endDate: "today" }], dimensions: dimensions.map(named), metrics: metrics.map(named) };
}

function names(headers) {
  return headers.map(({ name }) => name);
}

function rows(report) {
  return report.rows.map((row) => [...row.dimensionValues, ...row.metricValues].map(({ value }) => value));
}
