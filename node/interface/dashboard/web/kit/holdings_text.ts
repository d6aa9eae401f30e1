// The texts for the access that a removal or a transfer ends.

import type { HoldingKind } from "../api/generated";
import { localized } from "../text/language";

export const holdingsText = localized(
  {
    none: "No other roles, keys, links, reports or alerts are affected.",
    keep: "Keep",
    ends: "Ends",
    stays: "Stays",
    kinds: {
      team_role: { title: "Role in the team", hint: "The person keeps access to this site until you remove them from the team." },
      role: { title: "Roles on single sites", hint: "A person who keeps a role also keeps their links, reports and alerts on that site." },
      link: { title: "Shared links", hint: "A link that ends stops working for everyone who has it." },
      report: {
        title: "Email reports",
        hint: "Unless you keep them, the person is removed from the recipients, and their reports to non-members are muted.",
      },
      alert: {
        title: "Alerts",
        hint: "Unless you keep them, the person is removed from the recipients, and their alerts to non-members or webhooks are muted.",
      },
      key: { title: "Read and admin keys", hint: "These keys are revoked when their creator stops being an owner." },
      write_key: { title: "Keys that send events", hint: "These keys stay valid so that no events are lost. Replace them soon." },
    } satisfies Record<HoldingKind, object>,
  },
  {
    none: "Es sind keine weiteren Rollen, Schlüssel, Links, Berichte oder Alarme betroffen.",
    keep: "Behalten",
    ends: "Endet",
    stays: "Bleibt",
    kinds: {
      team_role: { title: "Rolle im Team", hint: "Die Person behält den Zugriff auf diese Website, bis Sie sie aus dem Team entfernen." },
      role: {
        title: "Rollen auf einzelnen Websites",
        hint: "Wer eine Rolle behält, behält auf dieser Website auch Links, Berichte und Alarme.",
      },
      link: { title: "Geteilte Links", hint: "Ein Link, der endet, funktioniert für niemanden mehr." },
      report: {
        title: "E-Mail-Berichte",
        hint: "Ohne „Behalten“ wird die Adresse entfernt, und Berichte der Person an Nichtmitglieder werden stummgeschaltet.",
      },
      alert: {
        title: "Alarme",
        hint: "Ohne „Behalten“ wird die Adresse entfernt, und Alarme der Person an Nichtmitglieder oder Webhooks werden stummgeschaltet.",
      },
      key: { title: "Lese- und Admin-Schlüssel", hint: "Diese Schlüssel werden widerrufen, sobald ihr Ersteller nicht mehr Inhaber ist." },
      write_key: {
        title: "Schlüssel zum Senden von Ereignissen",
        hint: "Diese Schlüssel bleiben gültig, damit keine Ereignisse verloren gehen. Ersetzen Sie sie bald.",
      },
    },
  },
);
