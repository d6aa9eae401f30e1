// The texts for imports, exports and looking up an event. Text between backticks is displayed as code.

import { localized } from "../../../text/language";

export const importText = localized(
  {
    title: "Import access logs",
    hint: "Add past page views from your web server's logs. Import only the time before you installed the snippet, or those visits count twice.",
    files: "Log files",
    filesHint:
      "Logs of Apache, nginx, Caddy, IIS and most cloud services are recognized, also with gzip. A file that you import twice counts once.",
    allHosts: "Count all hosts",
    allHostsHint: "By default, requests for other domains are skipped.",
    format: "Line format (optional)",
    formatHint: 'If the format is not recognized, describe it as in Apache or nginx, such as `%h %t "%r" %>s "%{User-Agent}i"`.',
    start: "Import",
    preview: "Preview",
    stop: "Stop",
    running: (progress: string) => `${progress} read. Keep this page open.`,
    retrying: "The server is not responding. The import continues as soon as it does.",
    done: "The import is complete.",
    previewed: "This is a preview. Nothing was stored.",
    leave: "Leave this page and stop the import?",
    stopped: "The import has stopped. Import the same files again to continue where it left off.",
    previewStopped: "The preview has stopped. Nothing was stored.",
    warnings: {
      empty: "The files contain no complete lines.",
      other_hosts:
        "The log has page views only for other hosts. Import it into that site, or turn on “Count all hosts” under More options.",
      unparsed: "Most lines could not be read. Check that this is an access log, or describe its line format under More options.",
    },
    problems: {
      compression: (file: string) => `${file} uses a compression that browsers cannot read. Decompress it first, or use gzip.`,
      archive: (file: string) => `${file} is an archive, which may contain several files. Extract it first.`,
      unreadable: (file: string) => `${file} could not be read to its end. If it is compressed, decompress it and import it again.`,
    },
    conflict: "Another import is working on the same log. Wait until it has finished, and try again.",
    lines: "Lines read",
    accepted: "Page views imported",
    wouldAccept: "Page views to import",
    duplicates: "Already imported",
    unfinished: "Incomplete last lines, left for the next import",
    unreported: "Processed while the connection was interrupted",
    skipped: (reason: string) => `Skipped: ${reason}`,
    otherHost: (host: string) => `Requests for ${host}`,
    detected: (format: string) => `Detected format: ${format}`,
    firstUnread: (line: string) => `The first unreadable line is line ${line}:`,
  },
  {
    title: "Zugriffslogs importieren",
    hint: "Ergänzen Sie frühere Seitenaufrufe aus den Logs Ihres Webservers. Importieren Sie nur die Zeit vor dem Einbau des Codes, sonst zählen Besuche doppelt.",
    files: "Logdateien",
    filesHint:
      "Logs von Apache, nginx, Caddy, IIS und den meisten Cloud-Diensten werden erkannt, auch mit gzip. Eine zweimal importierte Datei zählt einmal.",
    allHosts: "Alle Hosts zählen",
    allHostsHint: "Standardmäßig werden Anfragen für andere Domains übersprungen.",
    format: "Zeilenformat (optional)",
    formatHint: 'Wenn das Format nicht erkannt wird, beschreiben Sie es wie in Apache oder nginx, etwa `%h %t "%r" %>s "%{User-Agent}i"`.',
    start: "Importieren",
    preview: "Vorschau",
    stop: "Anhalten",
    running: (progress) => `${progress} gelesen. Lassen Sie diese Seite geöffnet.`,
    retrying: "Der Server antwortet nicht. Der Import wird fortgesetzt, sobald er wieder antwortet.",
    done: "Der Import ist abgeschlossen.",
    previewed: "Dies ist eine Vorschau. Es wurde nichts gespeichert.",
    leave: "Seite verlassen und Import anhalten?",
    stopped: "Der Import wurde angehalten. Importieren Sie dieselben Dateien erneut, um ihn fortzusetzen.",
    previewStopped: "Die Vorschau wurde angehalten. Es wurde nichts gespeichert.",
    warnings: {
      empty: "Die Dateien enthalten keine vollständigen Zeilen.",
      other_hosts:
        "Das Log enthält nur Seitenaufrufe anderer Hosts. Importieren Sie es in jene Website, oder schalten Sie unter Weitere Optionen „Alle Hosts zählen“ ein.",
      unparsed:
        "Die meisten Zeilen waren nicht lesbar. Prüfen Sie, ob dies ein Zugriffslog ist, oder beschreiben Sie das Zeilenformat unter Weitere Optionen.",
    },
    problems: {
      compression: (file) =>
        `${file} verwendet eine Kompression, die Browser nicht lesen können. Entpacken Sie die Datei, oder verwenden Sie gzip.`,
      archive: (file) => `${file} ist ein Archiv, das mehrere Dateien enthalten kann. Entpacken Sie es zuerst.`,
      unreadable: (file) =>
        `${file} konnte nicht bis zum Ende gelesen werden. Falls die Datei komprimiert ist, entpacken und importieren Sie sie erneut.`,
    },
    conflict: "Ein anderer Import bearbeitet dasselbe Log. Warten Sie, bis er fertig ist, und versuchen Sie es erneut.",
    lines: "Gelesene Zeilen",
    accepted: "Importierte Seitenaufrufe",
    wouldAccept: "Zu importierende Seitenaufrufe",
    duplicates: "Bereits importiert",
    unfinished: "Unvollständige letzte Zeilen für den nächsten Import",
    unreported: "Während einer Unterbrechung verarbeitet",
    skipped: (reason) => `Übersprungen: ${reason}`,
    otherHost: (host) => `Anfragen für ${host}`,
    detected: (format) => `Erkanntes Format: ${format}`,
    firstUnread: (line) => `Die erste nicht lesbare Zeile ist Zeile ${line}:`,
  },
);

export const exportText = localized(
  {
    title: "Export events",
    hint: "Download every counted event, including its properties, user ID and visitor ID.",
    format: "File format",
    download: "Download",
    received: (size: string) => `${size} received`,
    incomplete: "The download was interrupted, so no file was saved. Try again, or choose a shorter period.",
  },
  {
    title: "Ereignisse exportieren",
    hint: "Laden Sie jedes gezählte Ereignis mit seinen Eigenschaften, Nutzer-ID und Besucher-ID herunter.",
    format: "Dateiformat",
    download: "Herunterladen",
    received: (size) => `${size} empfangen`,
    incomplete:
      "Der Download wurde unterbrochen, daher wurde keine Datei gespeichert. Versuchen Sie es erneut, oder wählen Sie einen kürzeren Zeitraum.",
  },
);

export const lookupText = localized(
  {
    title: "Look up an event",
    hint: "Check whether an order, or another event from the last 72 hours, was counted.",
    id: "Event ID",
    idHint: "This is the ID that was sent, such as an order number.",
    name: "Event name",
    nameHint: "It is required unless the ID is an order number or a UUID.",
    find: "Look up",
    missing:
      "No event with this ID and name is known from the last 72 hours, and no order with this number counts. The Setup page lists the reasons for ignored events.",
    counted: "The event was counted.",
    orderCounted: "The order was counted.",
    amount: "Amount",
    ignored: "The event was ignored.",
    page: "Page",
    time: "Time",
    received: "Received",
    visitor: "Visitor ID",
    visit: "Visit",
  },
  {
    title: "Ereignis nachschlagen",
    hint: "Prüfen Sie, ob eine Bestellung oder ein anderes Ereignis der letzten 72 Stunden gezählt wurde.",
    id: "Ereignis-ID",
    idHint: "Das ist die gesendete ID, etwa eine Bestellnummer.",
    name: "Name des Ereignisses",
    nameHint: "Er ist erforderlich, wenn die ID weder eine Bestellnummer noch eine UUID ist.",
    find: "Nachschlagen",
    missing:
      "Aus den letzten 72 Stunden ist kein Ereignis mit dieser ID und diesem Namen bekannt, und keine Bestellung mit dieser Nummer zählt. Die Seite Einrichtung nennt die Gründe für ignorierte Ereignisse.",
    counted: "Das Ereignis wurde gezählt.",
    orderCounted: "Die Bestellung wurde gezählt.",
    amount: "Betrag",
    ignored: "Das Ereignis wurde ignoriert.",
    page: "Seite",
    time: "Zeit",
    received: "Empfangen",
    visitor: "Besucher-ID",
    visit: "Besuch",
  },
);
