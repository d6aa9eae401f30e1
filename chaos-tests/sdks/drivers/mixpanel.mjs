// Mixpanel's SDK. It sends one event in a query string, and a batch in a form.

import { promisify } from "node:util";
import Mixpanel from "mixpanel";
import { orderProperties } from "../support/scenario.mjs";

const EVENT_NAMES = { page: "$mp_web_page_view", login: "Logged In", order: "Order Completed" };

export async function sendWithMixpanel({ proxy, source, steps }) {
  const client = Mixpanel.init(source.secret, { host: proxy.url.host, protocol: "http", keepAlive: false });
  const [first, ...others] = steps.map(({ time, device, action, url, user }) => ({
    event: EVENT_NAMES[action],
    properties: {
      distinct_id: user ?? `$device:${device.id}`,
      $device_id: device.id,
      $user_id: user,
      time,
      ip: device.ip,
      $current_url: url,
      ...(action === "order" && orderProperties()),
    },
  }));
  await promisify(client.track)(first.event, first.properties);
  await promisify(client.track_batch)(others);
}
