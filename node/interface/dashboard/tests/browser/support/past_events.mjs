// Gives a site a history that does not depend on when the test runs.
import assert from "node:assert/strict";

const hourMs = 3_600_000;

/**
 * Returns a time zone in which it is about noon, so that the date cannot change during a test. `timeAt` returns the time `seconds` after
 * 11:00 in that zone, `age` days ago.
 */
export function noonClock() {
  const noon = Math.floor(Date.now() / hourMs) * hourMs;
  const hoursWest = new Date(noon).getUTCHours() - 12;
  return {
    timezone: `Etc/GMT${hoursWest < 0 ? "" : "+"}${hoursWest}`,
    timeAt: (age, seconds) => new Date(noon - (age * 24 + 1) * hourMs + seconds * 1_000).toISOString(),
  };
}

/** Imports events, which are page views of `/` unless they have a `name` or `path`. */
export async function importEvents(node, domain, events) {
  const line = ({ path = "/", ...event }) =>
    JSON.stringify({ name: "pageview", url: `https://${domain}${path}`, ip: "81.2.69.142", ...event });
  const response = await fetch(`${node.url}/api/v1/imports/events?site=${domain}&name=shop.jsonl&last=true`, {
    method: "POST",
    headers: { Authorization: `Bearer ${node.token}` },
    body: events.map(line).join("\n"),
  });
  const receipt = await response.json();
  assert.equal(receipt.accepted, events.length, JSON.stringify(receipt));
}
