// The texts of the A/B tests page.

import { localized } from "../../text/language";

export const experimentsText = localized(
  {
    title: "Which variant wins?",
    choose: "Select…",
    control: "Control",
    intro:
      "Select the property that holds the variant. To start a test, send an event when a visitor sees it: `ringtail('Experiment', {props: {variant: 'b'}})`.",
    empty: "No visitor saw exactly one variant of this property in this period.",
    single: "Only one variant has visitors, so there is nothing to compare.",
    wins: (winner: string, loser: string, count: number) => `${winner} ${count === 1 ? "converts" : "convert"} better than ${loser}.`,
    significant: "The difference is unlikely to be chance.",
    open: "No clear winner.",
    openHint: "No variant beats the control by more than chance would explain.",
    outcomes: { control: "Control", better: "Better", worse: "Worse", unclear: "No clear difference" },
    converted: (count: string) => `${count} converted`,
    of: (count: string) => `of ${count}`,
    range: (low: string, high: string) => `${low} to ${high}`,
    difference: (value: string, range: string) => `${value} vs control (${range})`,
    hint: "Each bar is the 95% confidence interval of the rate. Decide the length of a test in advance: stopping at the first clear result produces false winners.",
    mixed: (count: string) => `People who saw several variants are not included (${count}).`,
  },
  {
    title: "Welche Variante gewinnt?",
    choose: "Auswählen …",
    control: "Kontrollgruppe",
    intro:
      "Wählen Sie die Eigenschaft, die die Variante enthält. Senden Sie für einen Test ein Ereignis, sobald ein Besucher ihn sieht: `ringtail('Experiment', {props: {variant: 'b'}})`.",
    empty: "In diesem Zeitraum hat niemand genau eine Variante dieser Eigenschaft gesehen.",
    single: "Nur eine Variante hat Besucher, daher ist kein Vergleich möglich.",
    wins: (winner, loser, count) => `${winner} ${count === 1 ? "konvertiert" : "konvertieren"} besser als ${loser}.`,
    significant: "Der Unterschied ist wahrscheinlich kein Zufall.",
    open: "Kein klarer Gewinner.",
    openHint: "Keine Variante übertrifft die Kontrollgruppe stärker, als der Zufall erklären würde.",
    outcomes: { control: "Kontrollgruppe", better: "Besser", worse: "Schlechter", unclear: "Kein klarer Unterschied" },
    converted: (count) => `${count} konvertiert`,
    of: (count) => `von ${count}`,
    range: (low, high) => `${low} bis ${high}`,
    difference: (value, range) => `${value} zur Kontrollgruppe (${range})`,
    hint: "Jeder Balken ist das 95-%-Konfidenzintervall der Rate. Legen Sie die Testdauer vorab fest: Wer beim ersten klaren Ergebnis aufhört, erhält falsche Gewinner.",
    mixed: (count) => `Personen, die mehrere Varianten gesehen haben, sind nicht enthalten (${count}).`,
  },
);
