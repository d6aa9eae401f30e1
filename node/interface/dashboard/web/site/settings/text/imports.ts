// The texts for importing events and daily totals, and for the list of imports.

import { localized, plural } from "../../../text/language";

const en = {
  title: "Import history",
  hint: "Add past orders and events, or the history from another analytics tool. A file that you import twice counts once.",
  kind: "Type of data",
  kinds: {
    events: "Events or orders",
    plausible: "Daily totals from Plausible",
    ga4: "Daily totals from Google Analytics",
    access_log: "Access log",
  },
  files: "Data files",
  filesHints: {
    events: "Choose CSV files of orders or events, JSON lines, a Ringtail export or a GA4 BigQuery export, also with gzip.",
    plausible: "Choose the zip file of Plausible's export, or its CSV files. Days with page views in Ringtail keep their own numbers.",
    ga4: "Choose CSV files of GA4 reports that have a date column. Days with page views in Ringtail keep their own numbers.",
  },
  notation: "Dates and numbers",
  currency: "Currency",
  currencyInFile: "As stated in the file",
  skipped: "Some lines were skipped.",
  accepted: "Events imported",
  wouldAccept: "Events to import",
  period: "Period",
  days: "Days",
  rows: "Rows",
  note: "Note:",
  line: (line: string) => `Line ${line}:`,
  partialLine: (line: string) => `Line ${line} counts without one of its fields:`,
  moreErrors: "Further unreadable lines are not listed.",
  ignoredColumns: "Ignored columns:",
  list: {
    title: "Past imports",
    empty: "Nothing has been imported yet.",
    events: (count: number, formatted: string) => `${formatted} ${plural(count, "event", "events")}`,
    rows: (count: number, formatted: string) => `${formatted} ${plural(count, "row", "rows")}`,
    started: (time: string) => `Started ${time}`,
    states: { unfinished: "Incomplete", finished: "Imported", undoing: "Being undone", undone: "Undone" },
    undo: "Undo",
    undoHint: "The data of this import is removed from all reports. Other data is kept, and you can import the file again later.",
    undoFailed: (cause: string) => `The import could not be undone: ${cause}`,
  },
};

export const importsText = localized(en, {
  title: "Verlauf importieren",
  hint: "Ergänzen Sie frühere Bestellungen und Ereignisse oder den Verlauf aus einem anderen Analysewerkzeug. Eine zweimal importierte Datei zählt einmal.",
  kind: "Art der Daten",
  kinds: {
    events: "Ereignisse oder Bestellungen",
    plausible: "Tagessummen aus Plausible",
    ga4: "Tagessummen aus Google Analytics",
    access_log: "Zugriffslog",
  },
  files: "Dateien",
  filesHints: {
    events:
      "Wählen Sie CSV-Dateien mit Bestellungen oder Ereignissen, JSON Lines, einen Ringtail-Export oder einen BigQuery-Export von GA4, auch mit gzip.",
    plausible:
      "Wählen Sie die ZIP-Datei des Plausible-Exports oder ihre CSV-Dateien. Tage mit Seitenaufrufen in Ringtail behalten ihre eigenen Zahlen.",
    ga4: "Wählen Sie CSV-Dateien von GA4-Berichten mit einer Datumsspalte. Tage mit Seitenaufrufen in Ringtail behalten ihre eigenen Zahlen.",
  },
  notation: "Datum und Zahlen",
  currency: "Währung",
  currencyInFile: "Wie in der Datei angegeben",
  skipped: "Einige Zeilen wurden übersprungen.",
  accepted: "Importierte Ereignisse",
  wouldAccept: "Zu importierende Ereignisse",
  period: "Zeitraum",
  days: "Tage",
  rows: "Zeilen",
  note: "Hinweis:",
  line: (line) => `Zeile ${line}:`,
  partialLine: (line) => `Zeile ${line} zählt ohne eines ihrer Felder:`,
  moreErrors: "Weitere nicht lesbare Zeilen sind nicht aufgeführt.",
  ignoredColumns: "Ignorierte Spalten:",
  list: {
    title: "Bisherige Importe",
    empty: "Es wurde noch nichts importiert.",
    events: (count, formatted) => `${formatted} ${plural(count, "Ereignis", "Ereignisse")}`,
    rows: (count, formatted) => `${formatted} ${plural(count, "Zeile", "Zeilen")}`,
    started: (time) => `Begonnen am ${time}`,
    states: { unfinished: "Unvollständig", finished: "Importiert", undoing: "Wird zurückgenommen", undone: "Zurückgenommen" },
    undo: "Zurücknehmen",
    undoHint:
      "Die Daten dieses Imports werden aus allen Berichten entfernt. Andere Daten bleiben erhalten, und Sie können die Datei später erneut importieren.",
    undoFailed: (cause) => `Der Import konnte nicht zurückgenommen werden: ${cause}`,
  },
});
