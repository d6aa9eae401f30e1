// The texts that the analysis pages share.

import { localized } from "../text/language";

export const analysesText = localized(
  {
    by: "Break down by",
    conversion: "Conversion",
    purchases: "Purchases",
    people: "People",
    total: "Total",
    earlier: (value: string) => `${value} in the comparison period`,
    comparisonPeriod: "Comparison period",
    limited: (count: number) => `The ${count} largest rows are shown. The CSV file has up to 1,000.`,
    identify: "To recognize people on later days, turn on cookie mode in the setup, or send a user ID with each order.",
  },
  {
    by: "Aufschlüsseln nach",
    conversion: "Conversion",
    purchases: "Käufe",
    people: "Personen",
    total: "Gesamt",
    earlier: (value) => `${value} im Vergleichszeitraum`,
    comparisonPeriod: "Vergleichszeitraum",
    limited: (count) => `Die ${count} größten Zeilen werden angezeigt. Die CSV-Datei enthält bis zu 1.000.`,
    identify:
      "Um Personen an späteren Tagen wiederzuerkennen, aktivieren Sie den Cookie-Modus in der Einrichtung, oder senden Sie mit jeder Bestellung eine Nutzer-ID.",
  },
);
