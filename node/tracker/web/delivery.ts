// Sends events to the node. An event keeps its ID across retries, so it is never counted twice.
//
// Nothing is stored in the browser unless a request fails. Failed events are kept in `localStorage` so that they survive navigation,
// and are removed once they are delivered or dropped.

const attemptsMax = 5;
const queuedEventsMax = 20;
/** A beacon has no timestamp, so an older event would be counted in the wrong visit. */
const queuedMsMax = 18e5;
/** Browsers reject `keepalive` requests beyond a total of 64 KiB. This limit leaves room for a page view. */
const keepaliveBytesMax = 6e4;

/** The request body, the number of attempts, and the time of the first attempt. */
type QueuedEvent = [body: string, attempts: number, since: number];
export interface Outcome {
  status?: number;
  error?: unknown;
}
export type Callback = (outcome: Outcome) => void;
export type Deliver = (event: object, callback?: Callback) => void;

let endpoint: string;
/** The events that are in flight or waiting for a retry. */
let queue: QueuedEvent[] = [];
let timer: number | undefined;

/** Returns a version 4 UUID. `crypto.randomUUID` is not available on pages without HTTPS. */
export const uuid = (): string =>
  "00000000-0000-4000-8000-000000000000".replace(/0/g, () => ((crypto.getRandomValues(new Uint8Array(1))[0] as number) & 15).toString(16));

function saveQueue(): void {
  queue = queue.filter((item) => item[1] < attemptsMax && Date.now() - item[2] < queuedMsMax).slice(-queuedEventsMax);
  try {
    if (queue[0]) localStorage.ringtail_queue = JSON.stringify(queue);
    else delete localStorage.ringtail_queue;
  } catch {
    // Storage is blocked or full. The events remain queued in memory.
  }
  if (queue[0] && !timer) timer = setTimeout(resend, 1e3 * 4 ** queue[0][1]);
}

function attempt(item: QueuedEvent, callback?: Callback): void {
  item[1]++;
  fetch(endpoint, {
    method: "POST",
    // `keepalive` lets the request outlive the page. A string body is sent as text/plain, which needs no CORS preflight.
    keepalive: new Blob([item[0]]).size < keepaliveBytesMax,
    body: item[0],
  })
    .catch((error) => ({ error }))
    .then((outcome: Outcome) => {
      // After a network error the status is undefined, so the comparison is false.
      const isFinal = outcome.status! < 500 && outcome.status !== 429;
      if (isFinal) queue = queue.filter((other) => other !== item);
      // Storage is used only after a failure.
      if (!isFinal || item[1] > 1) saveQueue();
      if (callback) callback(outcome);
    });
}

function resend(): void {
  clearTimeout(timer);
  timer = 0;
  saveQueue();
  queue.map((item) => attempt(item));
}

export const deliver: Deliver = (event, callback) => {
  const item: QueuedEvent = [JSON.stringify({ id: uuid(), ...event }), 0, Date.now()];
  queue.push(item);
  attempt(item, callback);
};

/** Drops all queued events. Requests in flight are not retried. */
export function clearQueue(): void {
  queue = [];
  saveQueue();
}

/** Sets the endpoint on the first call, and sends the unsent events of an earlier page. */
export function resume(to: string): void {
  if (endpoint) return;
  endpoint = to;
  addEventListener("online", resend);
  try {
    queue = JSON.parse(localStorage.ringtail_queue).filter((item: QueuedEvent) => item[1] < attemptsMax);
    resend();
  } catch {
    // Storage is empty, blocked or corrupt, so there is nothing to send.
  }
}
