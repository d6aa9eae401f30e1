// The texts of the retention page.

import { localized } from "../../text/language";

export const retentionText = localized(
  {
    titles: { first_order: "Do buyers return?", first_visit: "Do visitors return?" },
    basis: "Group by",
    bases: { first_order: "First order", first_visit: "First visit" },
    units: { hour: "Hour", day: "Day", week: "Week", month: "Month" },
    following: { hour: "the next hour", day: "the next day", week: "the next week", month: "the next month" },
    buyers: (share: string, again: string, all: string) => `${share} of new buyers bought again: ${again} of ${all}.`,
    visitors: (share: string, when: string) => `${share} of new visitors returned ${when}.`,
    tooShort: "The period is too short to show returns.",
    spent: (amount: string) => `A buyer spent ${amount} on average.`,
    repeat: "Bought again",
    perCustomer: "Revenue per buyer",
    firstPurchases: "First purchase of each buyer",
    breakdown: "Who returns?",
    hints: {
      first_order:
        "Each cell is the share that ordered again that long after their first order. “Bought again” also counts repeat orders within the first interval.",
      first_visit: "Each cell is the share that returned that long after their first visit.",
    },
    incomplete: "The last cell of a row may be incomplete.",
    empty: {
      first_order: "No recognizable buyer placed a first order in this period.",
      first_visit: "No recognizable visitor came for the first time in this period.",
    },
    unidentified: (count: string) => `People without a lasting ID are not included (${count}).`,
  },
  {
    titles: { first_order: "Kommen Käufer wieder?", first_visit: "Kommen Besucher wieder?" },
    basis: "Gruppieren nach",
    bases: { first_order: "Erste Bestellung", first_visit: "Erster Besuch" },
    units: { hour: "Stunde", day: "Tag", week: "Woche", month: "Monat" },
    following: { hour: "in der Folgestunde", day: "am Folgetag", week: "in der Folgewoche", month: "im Folgemonat" },
    buyers: (share, again, all) => `${share} der Neukunden haben erneut gekauft: ${again} von ${all}.`,
    visitors: (share, when) => `${share} der neuen Besucher kamen ${when} wieder.`,
    tooShort: "Der Zeitraum ist zu kurz, um eine Wiederkehr zu zeigen.",
    spent: (amount) => `Ein Käufer gab im Schnitt ${amount} aus.`,
    repeat: "Erneut gekauft",
    perCustomer: "Umsatz pro Käufer",
    firstPurchases: "Erster Kauf jedes Käufers",
    breakdown: "Wer kommt wieder?",
    hints: {
      first_order:
        "Jede Zelle zeigt den Anteil, der so lange nach der ersten Bestellung erneut bestellt hat. „Erneut gekauft“ zählt auch Folgekäufe im ersten Intervall.",
      first_visit: "Jede Zelle zeigt den Anteil, der so lange nach dem ersten Besuch wiederkam.",
    },
    incomplete: "Die letzte Zelle einer Zeile kann unvollständig sein.",
    empty: {
      first_order: "In diesem Zeitraum hat kein wiedererkennbarer Käufer erstmals bestellt.",
      first_visit: "In diesem Zeitraum kam kein wiedererkennbarer Besucher zum ersten Mal.",
    },
    unidentified: (count) => `Personen ohne dauerhafte ID sind nicht enthalten (${count}).`,
  },
);
