// The texts that all sections of a site's settings share.

import { localized } from "../../../text/language";

export const sectionsText = localized(
  {
    title: "Settings",
    names: {
      general: "General",
      tracking: "Tracking",
      sources: "Sources",
      exclusions: "Exclusions",
      goals: "Goals and segments",
      alerts: "Alerts and reports",
      members: "Members",
      sharing: "Sharing",
      keys: "Access keys",
      privacy: "Privacy",
      data: "Import and export",
      reprocessing: "Reprocessing",
      usage: "Usage",
      ownership: "Transfer or delete",
    },
    unavailable: "These settings are not available to you",
    forOwners: "Only owners can change this.",
    onePerLine: "Enter one per line.",
    example: (example: string) => `For example: ${example}`,
  },
  {
    title: "Einstellungen",
    names: {
      general: "Allgemein",
      tracking: "Erfassung",
      sources: "Datenquellen",
      exclusions: "Ausschlüsse",
      goals: "Ziele und Segmente",
      alerts: "Alarme und Berichte",
      members: "Mitglieder",
      sharing: "Teilen",
      keys: "Zugangsschlüssel",
      privacy: "Datenschutz",
      data: "Import und Export",
      reprocessing: "Neuberechnung",
      usage: "Nutzung",
      ownership: "Übertragen, löschen",
    },
    unavailable: "Diese Einstellungen stehen Ihnen nicht zur Verfügung",
    forOwners: "Nur Inhaber können das ändern.",
    onePerLine: "Geben Sie einen Eintrag pro Zeile ein.",
    example: (example) => `Zum Beispiel: ${example}`,
  },
);
