// A site on the default node, with a web server and one visitor.
import assert from "node:assert/strict";
import { chromium } from "./browser.mjs";
import { node } from "./default_node.mjs";
import { noonClock } from "./past_events.mjs";
import { startSite } from "./site.mjs";
import { eventually } from "./wait.mjs";

/** Creates a site that accepts visitor IDs. `content(path)` is as for `startSite`. The visitor and the server stop when the test ends. */
export async function openTrackedSite(test, domain, content) {
  await node.post("/api/v1/sites", { domain, timezone: noonClock().timezone });
  await node.api("PATCH", `/api/v1/sites/${domain}`, { client_ids: true });
  const server = await startSite(domain, content);
  const context = await chromium.visitor();
  const errors = [];
  context.on("weberror", (error) => errors.push(error.error().message));
  test.after(async () => {
    await context.close();
    await server.stop();
    assert.deepEqual(errors, []);
  });
  const page = await context.newPage();

  /** Returns the sorted rows of a report, each with its dimensions and then its metrics. */
  const report = async (metrics, dimensions) => {
    const { results } = await node.query({ site_id: domain, metrics, dimensions, date_range: "all" });
    return results.map((row) => [...row.dimensions, ...row.metrics.map((metric) => metric?.value ?? metric)]).sort();
  };
  return {
    url: server.url,
    context,
    page,
    report,
    /** Runs an action, and returns the next event with that name once the node has accepted it. */
    async eventAfter(name, action) {
      const [response] = await Promise.all([page.waitForResponse((each) => sentEvent(each.request(), name) !== undefined), action()]);
      assert.equal(response.status(), 202);
      assert.equal(response.headers()["x-plausible-dropped"] ?? "0", "0");
      return sentEvent(response.request(), name);
    },
    expectReport: (metrics, dimensions, rows) => eventually(() => report(metrics, dimensions), rows),
  };
}

/** Returns the events in a request. The tracker sends those that occur together as a list. */
export const sentEvents = (request) => (request.url().endsWith("/api/event") ? [request.postDataJSON()].flat() : []);

export const sentEvent = (request, name) => sentEvents(request).find((event) => event.n === name);
