// Imports the sample access log as the history of a site.
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

const log = fileURLToPath(new URL("../../../../../../ops/sample/access.log.gz", import.meta.url));
export const domain = "semicomplete.com";
/** The date range of the sample log. */
export const [from, to] = ["2015-05-17", "2015-05-20"];

export async function importSample(node) {
  await node.cli("site", "add", domain, "--timezone", "UTC");
  const imported = await node.cli("import", "access-log", "--site", domain, log);
  assert.ok(imported.accepted > 0, JSON.stringify(imported));
}
