// The texts of the lists of visits.

import { formatValue } from "../model/format";
import { localized, plural } from "../text/language";

const counted = (one: string, many: string) => (count: number) => `${formatValue(count)} ${plural(count, one, many)}`;

const en = {
  title: "Visits",
  modes: { recent: "All visits", buyers: "Buyers", live: "Live" },
  lookUpBy: "Look up by",
  keys: { order_id: "Order", user_id: "User", visitor: "Visitor" },
  ids: { order_id: "Order number", user_id: "User ID", visitor: "Visitor ID" },
  lookUp: "Look up",
  person: "All visits of this person",
  timelineHint: "This person's stored visits, regardless of the period and filters.",
  back: "Back to the list",
  visits: counted("visit", "visits"),
  visitors: counted("visitor", "visitors"),
  events: counted("event", "events"),
  total: (visits: string, visitors: string) => `${visits} by ${visitors}`,
  empty: "No matching visits.",
  noCurrentVisits: "No visits in the last five minutes.",
  liveHint: "Visits of the last five minutes. The list updates automatically.",
  notFound: "No stored visit has this ID. Enter it exactly as your site sent it.",
  download: "Download the visits and their events",
  latest: (count: number) => `latest ${count}`,
  moreEvents: (events: string) => `Not shown: ${events}`,
  status: { filtered: "outside the filters", other_period: "outside the period" },
  leftOut: "Not included",
  reasons: {
    filtered: "No match with the filters",
    no_contribution: "No contribution to this number",
    only_engagement: "Only time on page or scrolling was reported in this period",
    unlisted: "Over the limit of 1,000 events per visit and hour",
    pending_late: "Received late and not yet merged into the history",
  },
  eventsHint: "Counts of events ignore the filters.",
};

export const visitsText = localized(en, {
  title: "Besuche",
  modes: { recent: "Alle Besuche", buyers: "Käufer", live: "Live" },
  lookUpBy: "Suchen nach",
  keys: { order_id: "Bestellung", user_id: "Nutzer", visitor: "Besucher" },
  ids: { order_id: "Bestellnummer", user_id: "Nutzer-ID", visitor: "Besucher-ID" },
  lookUp: "Suchen",
  person: "Alle Besuche dieser Person",
  timelineHint: "Die gespeicherten Besuche dieser Person, unabhängig von Zeitraum und Filtern.",
  back: "Zurück zur Liste",
  visits: counted("Besuch", "Besuche"),
  visitors: counted("Besucher", "Besuchern"),
  events: counted("Ereignis", "Ereignisse"),
  total: (visits, visitors) => `${visits} von ${visitors}`,
  empty: "Keine passenden Besuche.",
  noCurrentVisits: "Keine Besuche in den letzten fünf Minuten.",
  liveHint: "Besuche der letzten fünf Minuten. Die Liste aktualisiert sich automatisch.",
  notFound: "Kein gespeicherter Besuch hat diese ID. Geben Sie sie genau so ein, wie Ihre Website sie gesendet hat.",
  download: "Die Besuche mit ihren Ereignissen herunterladen",
  latest: (count) => `neueste ${count}`,
  moreEvents: (events) => `Nicht angezeigt: ${events}`,
  status: { filtered: "außerhalb der Filter", other_period: "außerhalb des Zeitraums" },
  leftOut: "Nicht enthalten",
  reasons: {
    filtered: "Keine Übereinstimmung mit den Filtern",
    no_contribution: "Kein Beitrag zu dieser Zahl",
    only_engagement: "In diesem Zeitraum wurde nur Verweildauer oder Scrollen gemeldet",
    unlisted: "Über der Grenze von 1.000 Ereignissen pro Besuch und Stunde",
    pending_late: "Verspätet eingegangen und noch nicht in den Verlauf übernommen",
  },
  eventsHint: "Für die Zahl der Ereignisse gelten die Filter nicht.",
});
