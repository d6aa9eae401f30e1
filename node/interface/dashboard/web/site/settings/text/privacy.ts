// The texts of the privacy settings. Text between backticks is displayed as code.

import { localized, plural } from "../../../text/language";

export const privacyText = localized(
  {
    collection: "Data collection",
    collectionHint: "The snippet sets no cookies, and IP addresses are not stored.",
    consent: {
      label: "Require consent",
      hint: "Events count only after the visitor has agreed. Copy the snippet again from the Setup page after you turn this on.",
    },
    doNotTrack: { label: "Respect Do Not Track", hint: "Browsers that send Do Not Track or Global Privacy Control are not counted." },
    mask: {
      label: "Mask personal data in page addresses",
      hint: "Parts that look like email addresses or secrets are replaced before they are stored.",
    },
    retention: {
      title: "Retention",
      current: (days: number) =>
        days === 0
          ? "Individual events and visits are kept forever."
          : `Individual events and visits are kept for ${days} ${plural(days, "day", "days")}.`,
      label: "Days to keep events",
      hint: "Leave it empty to keep them forever. Older days keep only their totals, and summaries of the visitors who have returned and of orders with later refunds.",
      confirmTitle: (days: number) => `Delete events older than ${days} ${plural(days, "day", "days")}`,
      confirm: "Delete older events",
      warning:
        "This cannot be undone. Older days keep their totals, but can no longer be filtered or exported, and the time zone becomes fixed.",
    },
    keptVisits: {
      current: (days: number) => `Individual events are kept for ${days} ${plural(days, "day", "days")}.`,
      notice:
        "Reports still contain older visits, because this limit was set when it applied only to events. It does not delete visits until an owner agrees.",
      button: "Apply the limit to visits",
      confirmTitle: (days: number) => `Delete visits older than ${days} ${plural(days, "day", "days")}`,
      confirm: "Delete older visits",
      warning:
        "This cannot be undone. From now on, visits are deleted when they reach the limit. Older days keep their totals, but can no longer be filtered.",
      shorterWarning: "This cannot be undone. Older events can no longer be exported. Reports keep their visits.",
    },
    erasure: {
      title: "Erase a person",
      hint: "Removes all events of one person from this site, for example after a request under the GDPR.",
      none: "No person has been erased.",
      kind: "Identify the person by",
      kinds: { user: "User ID", visitor: "Visitor ID" },
      id: "ID",
      idHints: {
        user: "Enter the `user_id` that your server sent. The anonymous events of the same visitors are also erased.",
        visitor: "Enter the `visitor` value that your server sent, or the visitor ID from an export.",
      },
      warning: "This cannot be undone. Check the ID carefully, because an ID without events is also reported as erased.",
      confirm: "Erase permanently",
      subject: (isUser: boolean, time: string) => `${isUser ? "User" : "Visitor"}, requested ${time}`,
      states: {
        looking: "Finding events",
        waiting: "Waiting",
        building: "Rebuilding history",
        clearing: "Deleting files",
        done: "Erased",
        refused: "Failed",
      },
      progress: "Progress of the erasure",
      running: "This takes at least a minute. You can leave this page.",
      copies: "Delete any earlier exports yourself, and ask your administrator about backups.",
    },
  },
  {
    collection: "Datenerhebung",
    collectionHint: "Der Code setzt keine Cookies, und IP-Adressen werden nicht gespeichert.",
    consent: {
      label: "Einwilligung verlangen",
      hint: "Ereignisse zählen erst, wenn der Besucher zugestimmt hat. Kopieren Sie nach dem Einschalten den Code erneut von der Seite Einrichtung.",
    },
    doNotTrack: {
      label: "Do Not Track beachten",
      hint: "Browser, die Do Not Track oder Global Privacy Control senden, werden nicht gezählt.",
    },
    mask: {
      label: "Persönliche Daten in Seitenadressen maskieren",
      hint: "Teile, die wie E-Mail-Adressen oder Geheimnisse aussehen, werden vor dem Speichern ersetzt.",
    },
    retention: {
      title: "Aufbewahrung",
      current: (days) =>
        days === 0
          ? "Einzelne Ereignisse und Besuche werden unbegrenzt aufbewahrt."
          : `Einzelne Ereignisse und Besuche werden ${days} ${plural(days, "Tag", "Tage")} aufbewahrt.`,
      label: "Aufbewahrung in Tagen",
      hint: "Lassen Sie das Feld leer, um Ereignisse unbegrenzt aufzubewahren. Von älteren Tagen bleiben nur die Summen sowie Zusammenfassungen zu wiedergekehrten Besuchern und später erstatteten Bestellungen.",
      confirmTitle: (days) => `Ereignisse löschen, die älter als ${days} ${plural(days, "Tag", "Tage")} sind`,
      confirm: "Ältere Ereignisse löschen",
      warning:
        "Das lässt sich nicht rückgängig machen. Ältere Tage behalten ihre Summen, lassen sich aber nicht mehr filtern oder exportieren, und die Zeitzone steht dann fest.",
    },
    keptVisits: {
      current: (days) => `Einzelne Ereignisse werden ${days} ${plural(days, "Tag", "Tage")} aufbewahrt.`,
      notice:
        "Die Berichte enthalten noch ältere Besuche, weil diese Frist festgelegt wurde, als sie nur für Ereignisse galt. Sie löscht Besuche erst, wenn ein Inhaber zustimmt.",
      button: "Frist auf Besuche anwenden",
      confirmTitle: (days) => `Besuche löschen, die älter als ${days} ${plural(days, "Tag", "Tage")} sind`,
      confirm: "Ältere Besuche löschen",
      warning:
        "Das lässt sich nicht rückgängig machen. Besuche werden ab jetzt nach Ablauf der Frist gelöscht. Ältere Tage behalten ihre Summen, lassen sich aber nicht mehr filtern.",
      shorterWarning:
        "Das lässt sich nicht rückgängig machen. Ältere Ereignisse lassen sich nicht mehr exportieren. Die Berichte behalten ihre Besuche.",
    },
    erasure: {
      title: "Person löschen",
      hint: "Entfernt alle Ereignisse einer Person von dieser Website, etwa nach einem Antrag gemäß DSGVO.",
      none: "Es wurde noch keine Person gelöscht.",
      kind: "Person bestimmen über",
      kinds: { user: "Nutzer-ID", visitor: "Besucher-ID" },
      id: "ID",
      idHints: {
        user: "Geben Sie die `user_id` ein, die Ihr Server gesendet hat. Die anonymen Ereignisse derselben Besucher werden ebenfalls gelöscht.",
        visitor: "Geben Sie den Wert `visitor` ein, den Ihr Server gesendet hat, oder die Besucher-ID aus einem Export.",
      },
      warning:
        "Das lässt sich nicht rückgängig machen. Prüfen Sie die ID genau, denn auch eine ID ohne Ereignisse wird als gelöscht gemeldet.",
      confirm: "Dauerhaft löschen",
      subject: (isUser, time) => `${isUser ? "Nutzer" : "Besucher"}, beantragt am ${time}`,
      states: {
        looking: "Ereignisse werden gesucht",
        waiting: "Wartet",
        building: "Verlauf wird neu berechnet",
        clearing: "Dateien werden gelöscht",
        done: "Gelöscht",
        refused: "Fehlgeschlagen",
      },
      progress: "Fortschritt der Löschung",
      running: "Das dauert mindestens eine Minute. Sie können diese Seite verlassen.",
      copies: "Löschen Sie frühere Exporte selbst, und fragen Sie Ihren Administrator nach Sicherungen.",
    },
  },
);
