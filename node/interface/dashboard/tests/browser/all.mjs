// Runs every `*.test.mjs` suite in one process, so that the suites share one browser and one node.

import { readdirSync, readFileSync } from "node:fs";
import "./accessibility.test.mjs";
import "./sign_in.test.mjs";
import "./shop.test.mjs";
import "./sales.test.mjs";
import "./orders.test.mjs";
import "./history.test.mjs";
import "./lists.test.mjs";
import "./analyses.test.mjs";
import "./visits.test.mjs";
import "./tracker.test.mjs";
import "./tracker_modules.test.mjs";
import "./tracker_package.test.mjs";
import "./tracker_adapters.test.mjs";
// This suite is the last user of the shared node, because it triggers a proxy warning that stays on every page.
import "./dashboard.test.mjs";
import "./forecast.test.mjs";
import "./site_setup.test.mjs";
import "./site_settings.test.mjs";
import "./site_sharing.test.mjs";
import "./site_sources.test.mjs";
import "./site_data.test.mjs";
import "./ring.test.mjs";
import "./first_use.test.mjs";
import "./account.test.mjs";
import "./teams.test.mjs";
import "./operator.test.mjs";
import "./home.test.mjs";
import "./sso.test.mjs";
import "./explanations.test.mjs";
import "./questions.test.mjs";
import "./guests.test.mjs";

const source = readFileSync(new URL(import.meta.url), "utf8");
for (const file of readdirSync(new URL(".", import.meta.url))) {
  if (file.endsWith(".test.mjs") && !source.includes(`"./${file}"`)) throw new Error(`${file} never runs; import it in all.mjs`);
}
