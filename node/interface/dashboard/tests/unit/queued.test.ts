import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ApiError } from "../../web/api/http";
import { retryIfQueued } from "../../web/api/queued";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const wait = (seconds: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/** Returns how often a request is sent if it always fails, while other reports take the given times. */
async function attempts(status: number, seconds: number, others: number[]): Promise<number> {
  const error = new ApiError(status, "failed");
  const send = vi.fn(() => wait(seconds).then(() => Promise.reject(error)));
  const failed = expect(retryIfQueued(send)).rejects.toBe(error);
  await Promise.all([failed, ...others.map((seconds) => retryIfQueued(() => wait(seconds))), vi.runAllTimersAsync()]);
  return send.mock.calls.length;
}

test("a report that timed out is repeated while other large scans finish", async () => {
  expect(await attempts(503, 30, [20])).toBe(2);
  expect(await attempts(503, 30, [20, 50, 80, 110, 140])).toBe(4);
});

test("a report is not repeated if it had the time to itself, or failed for another reason", async () => {
  expect(await attempts(503, 30, [0.1])).toBe(1);
  expect(await attempts(503, 5, [2])).toBe(1);
  expect(await attempts(400, 30, [20])).toBe(1);
});
