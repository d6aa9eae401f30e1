// An SDK for GA4's Measurement Protocol. It is written in Python, so `measurement_protocol.py` makes the calls.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { ORDER } from "../support/scenario.mjs";

const SCRIPT = fileURLToPath(new URL("measurement_protocol.py", import.meta.url));

export async function sendWithGa4mp({ proxy, source, steps, signal }) {
  assert.ok(process.env.GA4MP_PYTHON, "GA4MP_PYTHON must name a Python that has the package ga4mp");
  const input = JSON.stringify({ origin: proxy.url.origin, source, steps, order: ORDER });
  await promisify(execFile)(process.env.GA4MP_PYTHON, [SCRIPT, input], { signal });
}
