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
/** The limits of the events that share a request. A character takes up to three bytes. */
const listedEventsMax = 9;
const listedCharsMax = 2e3;

/** The request body, the number of attempts, and the time of the first attempt. */
type QueuedEvent = [body: string, attempts: number, since: number];
export interface Outcome {
  status?: number;
  error?: unknown;
}
export type Callback = (outcome: Outcome) => void;
export type Deliver = (event: object, callback?: Callback) => void;

type Outgoing = [item: QueuedEvent, callback?: Callback | undefined];

let endpoint: string;
/** The events of the running script, which are sent when it ends. */
const unsent: Outgoing[] = [];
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

/** Sends one event, or several as a list. */
function attempt(events: Outgoing[]): void {
  const bodies = events.map(([item]) => item[0]).join();
  const body = events[1] ? `[${bodies}]` : bodies;
  events.map(([item]) => item[1]++);
  fetch(endpoint, {
    method: "POST",
    // `keepalive` lets the request outlive the page. A string body is sent as text/plain, which needs no CORS preflight.
    keepalive: new Blob([body]).size < keepaliveBytesMax,
    body,
  })
    .catch((error) => ({ error }))
    .then((outcome: Outcome) =>
      // Each event is finished in its own promise, so that a callback that throws affects no other.
      events.map(async ([item, callback]) => {
        // After a network error the status is undefined, so the comparison is false.
        const isFinal = outcome.status! < 500 && outcome.status !== 429;
        // An older node or a proxy may reject a list.
        if (isFinal && events[1] && outcome.status! > 399 && queue.includes(item)) return attempt([[item, callback]]);
        if (isFinal) queue = queue.filter((other) => other !== item);
        // Storage is used only after a failure.
        if (!isFinal || item[1] > 1) saveQueue();
        if (callback) callback(outcome);
      }),
    );
}

function flush(): void {
  if (unsent[0]) attempt(unsent.splice(0));
}

function resend(): void {
  clearTimeout(timer);
  timer = 0;
  saveQueue();
  queue.map((item) => attempt([[item]]));
}

export const deliver: Deliver = (event, callback) => {
  const item: QueuedEvent = [JSON.stringify({ id: uuid(), ...event }), 0, Date.now()];
  queue.push(item);
  // A large event would cost the others their `keepalive`. A closing page could not resend a list that is rejected.
  if (item[0].length > listedCharsMax || document.hidden) {
    flush();
    attempt([[item, callback]]);
  } else if (unsent.push([item, callback]) < listedEventsMax) {
    // A microtask still runs before a navigation, unlike a timer.
    queueMicrotask(flush);
  } else flush();
};

/** Drops all queued events. Requests in flight are not retried. */
export function clearQueue(): void {
  flush();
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
