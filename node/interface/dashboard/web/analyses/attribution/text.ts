// The texts of the attribution page.

import { localized } from "../../text/language";

export const attributionText = localized(
  {
    title: "What leads to conversions?",
    lookback: "Look-back",
    models: { first_touch: "First touch", last_touch: "Last touch", last_non_direct: "Last non-direct", linear: "Linear" },
    hints: {
      first_touch: "Credits the earliest visit",
      last_touch: "Credits the converting visit",
      last_non_direct: "Skips direct visits",
      linear: "Credits all visits equally",
    },
    total: (count: string) => `${count} ${count === "1" ? "conversion" : "conversions"}`,
    worth: (amount: string) => `worth ${amount}`,
    count: (count: string) => `${count} conv.`,
    multiTouch: (share: string) => `${share} took more than one visit. The models differ in which visit gets the credit.`,
    singleTouch: "No conversion has a known earlier visit, so all models agree.",
    revenueHint: (currency: string) => `The table shows revenue in ${currency}, before refunds.`,
    empty: "No conversions in this period. Select another conversion or a longer period, or create a goal.",
  },
  {
    title: "Was führt zu Conversions?",
    lookback: "Rückblick",
    models: { first_touch: "Erster Kontakt", last_touch: "Letzter Kontakt", last_non_direct: "Letzter mit Quelle", linear: "Linear" },
    hints: {
      first_touch: "Der früheste Besuch zählt",
      last_touch: "Der Besuch der Conversion zählt",
      last_non_direct: "Ohne direkte Besuche",
      linear: "Alle Besuche zählen gleich",
    },
    total: (count) => `${count} ${count === "1" ? "Conversion" : "Conversions"}`,
    worth: (amount) => `im Wert von ${amount}`,
    count: (count) => `${count} Conv.`,
    multiTouch: (share) => `${share} brauchten mehr als einen Besuch. Die Modelle unterscheiden sich darin, welcher Besuch zählt.`,
    singleTouch: "Zu keiner Conversion ist ein früherer Besuch bekannt, daher stimmen alle Modelle überein.",
    revenueHint: (currency) => `Die Tabelle zeigt den Umsatz in ${currency} vor Erstattungen.`,
    empty:
      "Keine Conversions in diesem Zeitraum. Wählen Sie eine andere Conversion oder einen längeren Zeitraum, oder legen Sie ein Ziel an.",
  },
);
