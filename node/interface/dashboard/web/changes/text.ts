// The texts that explain a change.

import { localized } from "../text/language";

const en = {
  title: "What changed",
  loading: "Looking for what changed…",
  unavailable: "Changes cannot be explained for this period.",
  noBaseline: "There are no earlier visits to compare this period with.",
  moved: (subject: string, isUp: boolean, amount: string) => `${subject} ${isUp ? "rose" : "fell"} ${amount}`,
  by: (amount: string) => amount,
  fromTo: (before: string, after: string) => `from ${before} to ${after}`,
  same: (subject: string) => `${subject} did not change`,
  inSentence: (label: string) => label.toLowerCase(),
  segments: { source: "from", country: "from", on: "on", campaign: "from the campaign", entry: "via the page", product: "of" },
  largeOrder: "One large order",
  largeOrderAdded: (amount: string, isEarlier: boolean) =>
    `one large order added ${amount} to ${isEarlier ? "the earlier" : "this"} period`,
  however: "With the opposite effect, ",
  incomplete: "The earlier period is incomplete, because it starts before the first recorded visit.",
  details: "Details",
  volume: "Due to the number of visitors",
  rate: "Due to their behaviour",
  rest: "Everything else",
  split: "Parts of the difference",
  filter: (segment: string) => `Filter by ${segment}`,
  hint: "A segment shows where a change happened, which is not proof of why.",
};

export const changesText = localized(en, {
  title: "Was sich geändert hat",
  loading: "Veränderungen werden gesucht…",
  unavailable: "Für diesen Zeitraum lassen sich Veränderungen nicht erklären.",
  noBaseline: "Es gibt keine früheren Besuche zum Vergleich mit diesem Zeitraum.",
  // The participle fits singular and plural subjects.
  moved: (subject, isUp, amount) => `${subject} ${amount} ${isUp ? "gestiegen" : "gesunken"}`,
  by: (amount) => `um ${amount}`,
  fromTo: (before, after) => `von ${before} auf ${after}`,
  same: (subject) => `${subject} unverändert`,
  inSentence: (label) => label,
  segments: {
    source: "über",
    country: "aus",
    on: "mit",
    campaign: "aus der Kampagne",
    entry: "über die Seite",
    product: "für das Produkt",
  },
  largeOrder: "Eine große Bestellung",
  largeOrderAdded: (amount, isEarlier) => `eine große Bestellung über ${amount} ${isEarlier ? "im früheren" : "in diesem"} Zeitraum`,
  however: "Mit gegenteiliger Wirkung: ",
  incomplete: "Der frühere Zeitraum ist unvollständig, weil er vor dem ersten erfassten Besuch beginnt.",
  details: "Details",
  volume: "Durch die Besucherzahl",
  rate: "Durch ihr Verhalten",
  rest: "Alles Übrige",
  split: "Anteile am Unterschied",
  filter: (segment) => `Nach ${segment} filtern`,
  hint: "Ein Segment zeigt, wo sich etwas geändert hat, beweist aber nicht, warum.",
});
