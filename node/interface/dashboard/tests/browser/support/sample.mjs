// Imports the sample access log as the history of a site.
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

export const sampleLog = fileURLToPath(new URL("../../../../../../ops/sample/access.log.gz", import.meta.url));
export const domain = "semicomplete.com";
/** The date range of the sample log. */
export const [from, to] = ["2015-05-17", "2015-05-20"];

export async function importSample(node) {
  await node.post("/api/v1/sites", { domain, timezone: "UTC" });
  const imported = await node.cli("import", "access-log", "--site", domain, sampleLog);
  assert.ok(imported.accepted > 0, JSON.stringify(imported));
}

/** Returns the value and visitors of the first rows of a dimension in the sample's date range, according to the API. */
export async function topValues(node, dimension, limit = 9) {
  const query = { site_id: domain, metrics: ["visitors"], dimensions: [dimension], date_range: [from, to], pagination: { limit } };
  return (await node.query(query)).results.map((row) => [row.dimensions[0], row.metrics[0]]);
}
