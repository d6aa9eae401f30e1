// The reasons for ignoring an event or a log line, and their remedies.

import { localized } from "../text/language";

export interface Reason {
  title: string;
  remedy: string;
  /** The section of the settings that has the remedy. */
  section?: string;
}

type Explanation = [title: string, remedy: string];

const en = {
  unknown_site: [
    "The snippet names a site or source that does not exist",
    "Check the spelling of `data-domain`. For the code of another product, add its ID as a source.",
  ],
  paused: ["The site is paused", "Resume tracking in the settings."],
  upgrade_pending: ["An upgrade is still in progress", "Send orders, refunds and sign-ins again once the operator has completed it."],
  origin: ["The page is on a host that is not allowed", "If the host is yours, add it to the allowed hosts."],
  consent: ["The visitor has not given consent", 'Add `data-consent` to the snippet, and call `ringtail("consent", true)` after consent.'],
  do_not_track: ["The browser asks not to be tracked", "Test with a browser that sends neither Do Not Track nor Global Privacy Control."],
  bot: ["The sender looks like a bot", "Test with an ordinary browser. Your server needs an access key to send events."],
  rate_limited: [
    "Too many events arrived at once",
    "Check that no script sends events in a loop, or ask your administrator for a higher limit.",
  ],
  malformed: ["The data could not be read", "Each event needs a name and the address of its page."],
  too_long: ["A value is too long", "Keep event names below 120 characters and page addresses below 2,000."],
  too_late: [
    "The event is too old",
    "Send an event with its own time within 30 days, and within the retention period. Import older events from a file.",
  ],
  poisoned: ["The event could not be processed", "This is an error in Ringtail. Report it to your administrator."],
  not_a_pageview: ["The request is not a page view", "Images, scripts, redirects and errors are skipped on purpose."],
  absurd_time: ["The time of the event is implausible", "Check the sender's clock and the format of the time."],
  erased: ["The event belongs to a person who was erased", "No action is needed. Later visits of this person are counted again."],
  spam_referrer: ["The visit came from a known spam site", "No action is needed."],
  excluded_path: ["The page is excluded", "Remove its pattern from the excluded pages if it should count."],
  excluded_address: ["The visitor's IP address is excluded", "Test from another network, or remove the address from the exclusions."],
  excluded_country: ["The visitor's country is excluded", "Remove the country from the exclusions if it should count."],
  excluded_host: ["The page's host is excluded", "Remove the host from the exclusions if it should count."],
  suspended: ["The site is suspended", "Ask your administrator to lift the suspension."],
  over_quota: [
    "The site has reached its monthly limit of events",
    "Wait for the next month, or ask your administrator for a higher limit.",
  ],
  wrong_secret: [
    "The request names a source, but has the wrong secret",
    "Enter the sender's secret for that source, or send with an access key instead.",
  ],
  key_required: [
    "A refund or a change to an order has no access key",
    "This site accepts sales only with an access key. Send the event from your server, or turn that setting off.",
  ],
  other_host: ["The request is for another host", "Import the log into that site, or count all hosts."],
  blank: ["The line is empty", "No action is needed."],
  comment: ["The line is a header or a comment", "No action is needed."],
  bookkeeping: ["The event is internal to Google Analytics", "No action is needed."],
  no_visitor: ["The event has no visitor", "Add a visitor ID or a user ID."],
  cancelled_order: ["The order was cancelled", "No action is needed."],
  uncounted: ["The event was not counted when it was exported", "No action is needed."],
  cursor: ["The line marks a position in an export", "No action is needed."],
} satisfies Record<string, Explanation>;

type ReasonName = keyof typeof en;

const explanations = localized<Record<ReasonName, Explanation>>(en, {
  unknown_site: [
    "Der Code nennt eine Website oder Datenquelle, die es nicht gibt",
    "Prüfen Sie die Schreibweise von `data-domain`. Für den Code eines anderen Produkts fügen Sie dessen ID als Datenquelle hinzu.",
  ],
  paused: ["Die Website ist pausiert", "Setzen Sie die Erfassung in den Einstellungen fort."],
  upgrade_pending: [
    "Ein Upgrade läuft noch",
    "Senden Sie Bestellungen, Erstattungen und Anmeldungen erneut, sobald der Betreiber es abgeschlossen hat.",
  ],
  origin: ["Die Seite liegt auf einem nicht erlaubten Host", "Wenn der Host Ihnen gehört, fügen Sie ihn den erlaubten Hosts hinzu."],
  consent: [
    "Der Besucher hat nicht eingewilligt",
    'Ergänzen Sie `data-consent` im Code, und rufen Sie nach der Einwilligung `ringtail("consent", true)` auf.',
  ],
  do_not_track: [
    "Der Browser lehnt die Erfassung ab",
    "Testen Sie mit einem Browser, der weder Do Not Track noch Global Privacy Control sendet.",
  ],
  bot: [
    "Der Absender sieht wie ein Bot aus",
    "Testen Sie mit einem gewöhnlichen Browser. Ihr Server braucht zum Senden einen Zugangsschlüssel.",
  ],
  rate_limited: [
    "Es kamen zu viele Ereignisse auf einmal",
    "Prüfen Sie, ob ein Skript Ereignisse in einer Schleife sendet, oder bitten Sie Ihren Administrator um ein höheres Limit.",
  ],
  malformed: ["Die Daten waren nicht lesbar", "Jedes Ereignis braucht einen Namen und die Adresse seiner Seite."],
  too_long: ["Ein Wert ist zu lang", "Ereignisnamen dürfen 120 Zeichen lang sein, Seitenadressen 2.000."],
  too_late: [
    "Das Ereignis ist zu alt",
    "Senden Sie ein Ereignis mit eigener Zeitangabe innerhalb von 30 Tagen und der Aufbewahrungsfrist. Ältere Ereignisse können Sie aus einer Datei importieren.",
  ],
  poisoned: ["Das Ereignis konnte nicht verarbeitet werden", "Das ist ein Fehler in Ringtail. Melden Sie ihn Ihrem Administrator."],
  not_a_pageview: ["Die Anfrage ist kein Seitenaufruf", "Bilder, Skripte, Weiterleitungen und Fehler werden absichtlich übersprungen."],
  absurd_time: ["Die Zeit des Ereignisses ist nicht plausibel", "Prüfen Sie die Uhr des Absenders und das Zeitformat."],
  erased: ["Das Ereignis gehört zu einer gelöschten Person", "Sie müssen nichts tun. Spätere Besuche dieser Person werden wieder gezählt."],
  spam_referrer: ["Der Besuch kam von einer bekannten Spam-Website", "Sie müssen nichts tun."],
  excluded_path: ["Die Seite ist ausgeschlossen", "Entfernen Sie ihr Muster aus den Ausschlüssen, wenn sie zählen soll."],
  excluded_address: [
    "Die IP-Adresse des Besuchers ist ausgeschlossen",
    "Testen Sie aus einem anderen Netz, oder entfernen Sie die Adresse aus den Ausschlüssen.",
  ],
  excluded_country: ["Das Land des Besuchers ist ausgeschlossen", "Entfernen Sie das Land aus den Ausschlüssen, wenn es zählen soll."],
  excluded_host: ["Der Host der Seite ist ausgeschlossen", "Entfernen Sie den Host aus den Ausschlüssen, wenn er zählen soll."],
  suspended: ["Die Website ist gesperrt", "Bitten Sie Ihren Administrator, die Sperre aufzuheben."],
  over_quota: [
    "Die Website hat ihr monatliches Limit an Ereignissen erreicht",
    "Warten Sie auf den nächsten Monat, oder bitten Sie Ihren Administrator um ein höheres Limit.",
  ],
  wrong_secret: [
    "Die Anfrage nennt eine Datenquelle, hat aber das falsche Secret",
    "Tragen Sie das Secret des Absenders bei der Datenquelle ein, oder senden Sie stattdessen mit einem Zugangsschlüssel.",
  ],
  key_required: [
    "Einer Erstattung oder Bestelländerung fehlt der Zugangsschlüssel",
    "Diese Website nimmt Verkäufe nur mit Zugangsschlüssel an. Senden Sie das Ereignis von Ihrem Server, oder schalten Sie die Einstellung aus.",
  ],
  other_host: ["Die Anfrage gilt einem anderen Host", "Importieren Sie das Log in jene Website, oder zählen Sie alle Hosts."],
  blank: ["Die Zeile ist leer", "Sie müssen nichts tun."],
  comment: ["Die Zeile ist eine Kopfzeile oder ein Kommentar", "Sie müssen nichts tun."],
  bookkeeping: ["Das Ereignis ist ein internes von Google Analytics", "Sie müssen nichts tun."],
  no_visitor: ["Das Ereignis hat keinen Besucher", "Ergänzen Sie eine Besucher-ID oder Nutzer-ID."],
  cancelled_order: ["Die Bestellung wurde storniert", "Sie müssen nichts tun."],
  uncounted: ["Das Ereignis zählte schon beim Export nicht", "Sie müssen nichts tun."],
  cursor: ["Die Zeile markiert eine Position in einem Export", "Sie müssen nichts tun."],
});

const sections: Partial<Record<ReasonName, string>> = {
  paused: "general",
  origin: "tracking",
  consent: "privacy",
  do_not_track: "privacy",
  excluded_path: "exclusions",
  excluded_address: "exclusions",
  excluded_country: "exclusions",
  excluded_host: "exclusions",
  over_quota: "usage",
  wrong_secret: "sources",
  key_required: "tracking",
};

const isKnown = (name: string): name is ReasonName => Object.hasOwn(explanations, name);

/** A reason that only a newer server knows is shown by its name. */
export function explain(name: string): Reason {
  if (!isKnown(name)) return { title: name, remedy: "" };
  const [[title, remedy], section] = [explanations[name], sections[name]];
  return { title, remedy, ...(section && { section }) };
}
