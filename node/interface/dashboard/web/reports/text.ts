// The texts of the sales, audience and content pages. Text between backticks is displayed as code.

import { localized } from "../text/language";

const en = {
  openSetup: "Open setup",
  expired: (day: string) =>
    `This period or its comparison starts before ${day}. Older visits and orders were deleted under the site's retention.`,
  showKept: "Show the available days",
  sales: {
    empty: "No orders in this period",
    emptyHint: "Send a `purchase` event with an `order_id` and its `items` to see sales, refunds and products here.",
    onlyEvents: "These sales were sent without an order number. Add an `order_id` and `items` to see refunds and products here.",
    code: "Code for the order confirmation page",
    productsHint:
      "Product sales are price times units, before refunds. Views and carts count the events view_item and add_to_cart. Percentages in brackets are shares of views.",
    noProducts: "No products in this period. Send them as `items` with the events `view_item`, `add_to_cart` and `purchase`.",
    buyers: "New and returning buyers",
    buyersHint:
      "New buyers ordered on their first visit, and returning buyers on a later one. This is known only with cookie mode or user IDs.",
    notIncluded: (amounts: string) => `Not included: ${amounts}.`,
    noRate: (currency: string) =>
      `Some orders have no exchange rate to ${currency}. The operator can load rates, or the shop can send them.`,
    noCurrency: "A reporting currency combines all currencies into one total.",
    setCurrency: "Set a reporting currency",
    loadRates: "Load exchange rates",
    unnumbered: "Some sales in this period were sent without an order number and are not included.",
    showEvents: "Show event revenue",
    eventRevenue: "Event revenue includes sales without an order number. Refunded orders are not subtracted.",
    showOrders: "Show net sales",
  },
  audience: {
    places: "Regions and cities",
    history: "New and returning visitors",
    historyHint:
      "A visitor who first came and then returned in this period counts as both. One user can be several visitors, by signing in on several devices.",
    firstSourceHint: "The source of each person's very first visit.",
    unknown:
      "Returning visitors cannot be recognized, because visitor IDs last only one day. To count them, turn on cookie mode in the setup, which adds `data-cookie` to the snippet.",
    partlyUnknown: (share: string) =>
      `${share} of visits have no lasting visitor ID, so they count as neither new nor returning. Lasting IDs require cookie mode or a user ID.`,
  },
  content: {
    names: { titles: "Page titles", search: "Site search", missing: "Pages not found (404)", speed: "Core Web Vitals" },
    empty: {
      titles: "No page titles in this period. They are an option of the snippet.",
      search: "No searches in this period. Search terms are an option of the snippet.",
      missing: "No missing pages were reported in this period. Detecting them is an option of the snippet.",
      speed: "No measurements in this period. Core Web Vitals are an option of the snippet.",
    },
    customTimes: "These times come from your LCP events. The snippet's Core Web Vitals option also measures response and layout shift.",
    tooManyTimes: "There are too many different measurements. Choose a shorter period.",
    searches: "Searches",
    hits: "Views",
    speedHint: "Three out of four measured page views were at least this good (75th percentile).",
    vitals: { lcp: "Loading (LCP)", inp: "Response (INP)", cls: "Layout shift (CLS)" },
    target: (limit: string) => `Target: ${limit} or less`,
  },
};

export const reportsText = localized(en, {
  openSetup: "Einrichtung öffnen",
  expired: (day) =>
    `Dieser Zeitraum oder sein Vergleich beginnt vor dem ${day}. Ältere Besuche und Bestellungen wurden nach Ablauf der Aufbewahrungsfrist gelöscht.`,
  showKept: "Verfügbare Tage anzeigen",
  sales: {
    empty: "Keine Bestellungen in diesem Zeitraum",
    emptyHint: "Senden Sie ein Ereignis `purchase` mit `order_id` und `items`, um hier Umsatz, Erstattungen und Produkte zu sehen.",
    onlyEvents:
      "Diese Verkäufe wurden ohne Bestellnummer gesendet. Ergänzen Sie `order_id` und `items`, um hier Erstattungen und Produkte zu sehen.",
    code: "Code für die Bestellbestätigung",
    productsHint:
      "Produktumsatz ist Preis mal Stückzahl, vor Erstattungen. Aufrufe und Warenkorb zählen die Ereignisse view_item und add_to_cart. Werte in Klammern sind Anteile der Aufrufe.",
    noProducts:
      "Keine Produkte in diesem Zeitraum. Senden Sie sie als `items` mit den Ereignissen `view_item`, `add_to_cart` und `purchase`.",
    buyers: "Neue und wiederkehrende Käufer",
    buyersHint:
      "Neue Käufer haben beim ersten Besuch bestellt, wiederkehrende bei einem späteren. Das ist nur mit Cookie-Modus oder Nutzer-IDs bekannt.",
    notIncluded: (amounts) => `Nicht enthalten: ${amounts}.`,
    noRate: (currency) =>
      `Für einige Bestellungen fehlt ein Wechselkurs zu ${currency}. Der Betreiber kann Kurse laden, oder der Shop sendet sie mit.`,
    noCurrency: "Eine Berichtswährung fasst alle Währungen zu einer Summe zusammen.",
    setCurrency: "Berichtswährung festlegen",
    loadRates: "Wechselkurse laden",
    unnumbered: "Einige Verkäufe in diesem Zeitraum wurden ohne Bestellnummer gesendet und sind nicht enthalten.",
    showEvents: "Ereignisumsatz anzeigen",
    eventRevenue: "Der Ereignisumsatz enthält auch Verkäufe ohne Bestellnummer. Erstattete Bestellungen werden nicht abgezogen.",
    showOrders: "Nettoumsatz anzeigen",
  },
  audience: {
    places: "Regionen und Städte",
    history: "Neue und wiederkehrende Besucher",
    historyHint:
      "Wer in diesem Zeitraum erstmals kam und dann wiederkehrte, zählt für beides. Ein Nutzer, der sich auf mehreren Geräten anmeldet, zählt als mehrere Besucher.",
    firstSourceHint: "Die Quelle des allerersten Besuchs einer Person.",
    unknown:
      "Wiederkehrende Besucher sind nicht erkennbar, weil Besucher-IDs nur einen Tag gelten. Schalten Sie dafür in der Einrichtung den Cookie-Modus ein, der den Code um `data-cookie` ergänzt.",
    partlyUnknown: (share) =>
      `${share} der Besuche haben keine dauerhafte Besucher-ID und zählen weder als neu noch als wiederkehrend. Dauerhafte IDs erfordern den Cookie-Modus oder eine Nutzer-ID.`,
  },
  content: {
    names: { titles: "Seitentitel", search: "Suche auf der Website", missing: "Nicht gefundene Seiten (404)", speed: "Core Web Vitals" },
    empty: {
      titles: "Keine Seitentitel in diesem Zeitraum. Ihre Erfassung lässt sich in der Einrichtung einschalten.",
      search: "Keine Suchen in diesem Zeitraum. Ihre Erfassung lässt sich in der Einrichtung einschalten.",
      missing: "In diesem Zeitraum wurden keine fehlenden Seiten gemeldet. Ihre Erfassung lässt sich in der Einrichtung einschalten.",
      speed: "Keine Messwerte in diesem Zeitraum. Ihre Erfassung lässt sich in der Einrichtung einschalten.",
    },
    customTimes: "Diese Zeiten stammen aus Ihren LCP-Ereignissen. Die Option Core Web Vitals misst auch Reaktion und Stabilität.",
    tooManyTimes: "Es gibt zu viele verschiedene Messwerte. Wählen Sie einen kürzeren Zeitraum.",
    searches: "Suchen",
    hits: "Aufrufe",
    speedHint: "Drei von vier gemessenen Seitenaufrufen waren mindestens so gut (75. Perzentil).",
    vitals: { lcp: "Laden (LCP)", inp: "Reaktion (INP)", cls: "Stabilität (CLS)" },
    target: (limit) => `Ziel: höchstens ${limit}`,
  },
});
