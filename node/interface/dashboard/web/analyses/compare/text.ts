// The texts of the segment comparison page.

import { localized } from "../../text/language";

export const compareText = localized(
  {
    title: "How do segments differ?",
    all: "All visits",
    add: "Add segment",
    custom: "Custom filter…",
    tooFew: "Add at least two segments to compare them.",
  },
  {
    title: "Wie unterscheiden sich Segmente?",
    all: "Alle Besuche",
    add: "Segment hinzufügen",
    custom: "Eigener Filter …",
    tooFew: "Fügen Sie mindestens zwei Segmente hinzu, um sie zu vergleichen.",
  },
);
