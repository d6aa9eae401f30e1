// `umami.track` and `umami.identify`. Their promises resolve after the first attempt to send, and never reject.

import { asksNotToTrack, engagementFields } from "../adapter";
import { deliver, resume } from "../delivery";
import { startPage } from "../engagement";
import { splitList } from "../modules/support/page";
import { dataset, src } from "../script_element";
import { ignoreReason } from "../settings";
import { currentPayload, type Payload, toBeacon } from "./payload";

type PayloadType = "event" | "identify";
type Filtered = Payload | false | null | undefined;
type BeforeSend = (type: PayloadType, payload: Payload) => Filtered | Promise<Filtered>;

const endpoint = (dataset.hostUrl || src.replace(/\/[^/?]*(\?.*)?$/, "")).replace(/\/$/, "") + "/api/event";

let userId: Payload["id"];

function isDisabled(): boolean {
  const domains = splitList(dataset.domains);
  if (!dataset.websiteId || ignoreReason() || (domains[0] && !domains.includes(location.hostname))) return true;
  if (dataset.doNotTrack === "true" && asksNotToTrack()) return true;
  try {
    return !!localStorage["umami.disabled"];
  } catch {
    // Storage is blocked, so the flag cannot be set.
    return false;
  }
}

async function send(type: PayloadType, given: Filtered): Promise<void> {
  try {
    const beforeSend = (window as unknown as Record<string, BeforeSend | undefined>)[dataset.beforeSend || ""];
    let payload: ReturnType<BeforeSend> = !isDisabled() && given;
    if (payload && typeof beforeSend === "function") payload = await beforeSend(type, payload);
    if (!payload) {
      // The time on an ignored page must not count for the previous one.
      if (given && type === "event" && !given.name) startPage();
      return;
    }
    const beacon = toBeacon(type === "identify" ? { ...payload, name: type, data: undefined } : payload);
    resume(endpoint);
    if (beacon.n === "pageview") startPage(engagementFields(beacon));
    await new Promise((resolve) => deliver(beacon, resolve));
  } catch (error) {
    console.warn("Ringtail could not send an Umami event:", error);
  }
}

/** Sends a named event, a complete payload, the payload that a function returns, or a page view. */
export function track(event?: string | Payload | ((payload: Payload) => Filtered) | null, data?: Payload["data"]): Promise<void> {
  const payload = { ...currentPayload(), id: userId };
  if (typeof event === "function") return send("event", event(payload));
  return send("event", typeof event === "string" ? { ...payload, name: event, data } : { ...payload, ...event });
}

/** Sets the user of later events. Session data is not stored, except for an `id` in it. */
export async function identify(id?: Payload["id"] | Payload["data"] | null, data?: Payload["data"]): Promise<void> {
  if (id && typeof id === "object") {
    if (isId(id.id)) await identify(id.id, id);
    return;
  }
  userId = id || undefined;
  if (userId) await send("identify", { ...currentPayload(), id: userId, data });
}

const isId = (value: unknown): value is string | number => typeof value === "string" || typeof value === "number";
