// The limit for every wait, and a wait for a value.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

/** The limit is long because other tests may keep the machine busy. */
export const waitMsMax = Number(process.env.BROWSER_TIMEOUT_MS ?? 120_000);

/** Waits until `read` returns the expected value. A failure shows the last value. */
export async function eventually(read, expected) {
  const deadline = Date.now() + waitMsMax;
  for (let value = await read(); !isDeepStrictEqual(value, expected); value = await read()) {
    if (Date.now() > deadline) assert.deepEqual(value, expected);
    await setTimeout(25);
  }
}
