// Umami's SDK. It sends no visitor id, so the user agent distinguishes the devices.

import { Umami } from "@umami/node";
import { orderProperties } from "../support/scenario.mjs";

export async function sendWithUmami({ proxy, source, steps }) {
  for (const { device, action, url, user } of steps) {
    const client = new Umami({ hostUrl: proxy.url.origin, websiteId: source.public_id, userAgent: device.userAgent });
    const { hostname, pathname, search } = new URL(url);
    if (action === "page") await client.track({ hostname, url: pathname + search });
    if (action === "login") await client.identify({ id: user });
    if (action === "order") await client.track("purchase", orderProperties());
  }
}
