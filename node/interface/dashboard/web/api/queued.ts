// Repeats a report that ran out of time while it waited for others. A node runs a site's large scans one at a time, and the wait
// counts towards its time limit.

import { hasStatus } from "./http";

/** A little less than the node's time limit. */
const timeoutMs = 25_000;
const largeScanMs = 1_000;
const attemptsMax = 4;

let finishedScans = 0;

export async function retryIfQueued<Result>(send: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    const [start, finishedBefore] = [performance.now(), finishedScans];
    try {
      const result = await send();
      if (performance.now() - start >= largeScanMs) finishedScans++;
      return result;
    } catch (error) {
      const hasWaited = hasStatus(error, 503) && performance.now() - start >= timeoutMs && finishedScans > finishedBefore;
      if (!hasWaited || attempt === attemptsMax) throw error;
    }
  }
}
