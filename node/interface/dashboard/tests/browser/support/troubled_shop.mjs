// A shop with two weeks of history. In the second, Google sends a quarter of its visitors and payments on iPhones fail.
//
// Each week has six days with visits. A day has 20 orders in the first week and 7 in the second, and today has one. Each is for €50.
import { importEvents, noonClock } from "./past_events.mjs";
import { userAgent } from "./staff.mjs";
import { any } from "./text.mjs";
import { hostileName } from "./views.mjs";

export const domain = "kitchen.test";

const iPhone =
  "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1";
const items = [
  { name: "Pan", price: 30 },
  { name: "Spoon", price: 20 },
];
const purchase = (order_id, user_id) => ({
  name: "purchase",
  path: "/payment",
  order_id,
  user_id,
  items,
  revenue: { amount: 50, currency: "EUR" },
});

/** `visits` is per day in each week, and `buyers` is per ten visits. */
const sources = {
  google: { visits: [40, 10], buyers: 2, entry: { referrer: "https://www.google.com/" } },
  direct: { visits: [30, 30], buyers: 2, entry: {} },
  chat: { visits: [10, 10], buyers: 2, entry: { referrer: "https://chatgpt.com/" } },
  mail: { visits: [10, 10], buyers: 4, entry: { path: "/?utm_source=newsletter&utm_medium=email&utm_campaign=recipes" } },
  video: { visits: [10, 10], buyers: 0, entry: { path: "/?utm_source=instagram&utm_medium=paid_social&utm_campaign=video" } },
};

function* visits() {
  for (const age of [13, 12, 11, 10, 9, 8, 6, 5, 4, 3, 2, 1]) {
    for (const [source, { visits, buyers, entry }] of Object.entries(sources)) {
      for (let at = 0; at < visits[age < 7 ? 1 : 0]; at++) {
        const [visitor, isPhone, rank] = [`${source}-${age}-${at}`, at % 2 === 1, at % 10];
        const events = [entry];
        if (rank < 6) events.push({ path: "/cart" });
        if (rank < 5) events.push({ path: "/payment" });
        // The newsletter's four buyers are the same people every day.
        if (rank < buyers && !(isPhone && age < 7)) events.push(purchase(visitor, source === "mail" ? `reader-${at}` : visitor));
        yield { visitor, age, isPhone, events };
      }
    }
  }
  const events = [
    { referrer: "https://www.bing.com/", props: { note: hostileName } },
    { name: "engagement", engaged_ms: 10, vitals: { lcp: 900 } },
    { path: "/search", search_term: "wok" },
    { name: "404", path: "/old-kettle", interactive: false },
    { path: "/pan" },
    { name: "engagement", path: "/pan", engaged_ms: 10, vitals: { lcp: 5_000 } },
    purchase("1400", "today"),
  ];
  yield { visitor: "today", age: 0, isPhone: false, events };
}

/** Returns the cause that the explanation of the second week names, in the language of `texts`. */
export function googleFell({ changes, common }, share) {
  const subject = `${changes.inSentence(common.metrics.visitors)} ${changes.segments.source} Google${any}`;
  return changes.moved(subject, false, changes.by(share));
}

export async function addTroubledShop({ node, owner }) {
  const { timezone, timeAt } = noonClock();
  await owner.api("POST", "/api/v1/sites", { domain, timezone });
  await node.post(`/api/v1/sites/${domain}/goals`, { name: "Purchase", event: "purchase" });
  const lines = [...visits()].flatMap(({ visitor, age, isPhone, events }) =>
    events.map((event, at) => ({ visitor, user_agent: isPhone ? iPhone : userAgent, time: timeAt(age, at * 20), ...event })),
  );
  await importEvents(node, domain, lines);
}
