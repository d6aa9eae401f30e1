// Tracks the visitor's consent. With `data-consent`, nothing is sent or stored before the visitor decides.

import { clearQueue, type Deliver, deliver, resume } from "./delivery";
import { startPage } from "./engagement";
import { dataset, endpoint } from "./settings";

const heldEventsMax = 20;

/** `undefined` if consent is not required, "true" or "false" once decided, and any other value while the decision is pending. */
export let consentState = dataset.consent;
let held: (() => void)[] = [];

export const deliverWithConsent: Deliver = (event, callback) => {
  const send = (): void => deliver(event, callback);
  if (consentState == null || consentState === "true") send();
  else if (consentState !== "false") held = held.concat(send).slice(-heldEventsMax);
};

/** Applies the initial consent to the unsent events of an earlier page. */
export function applyInitialConsent(): void {
  if (consentState == null || consentState === "true") resume(endpoint);
  else if (consentState === "false") clearQueue();
}

export function setConsent(isGiven: boolean): void {
  const events = held;
  held = [];
  consentState = "" + isGiven;
  if (isGiven) {
    resume(endpoint);
    for (const send of events) send();
  } else {
    clearQueue();
    // The held events included the page view, so a later consent must count the page again.
    if (events[0]) startPage();
  }
}
