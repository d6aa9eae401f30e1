// The texts of the settings for goals, segments, alerts and email reports.

import { localized } from "../../../text/language";

export const goalsText = localized(
  {
    goals: "Goals",
    goalsHint: "A goal is an important event or page, such as a purchase. It also counts past visits.",
    noGoals: "There are no goals yet.",
    removeGoal: "The goal disappears from reports, and alerts that use it stop working. Its events are kept.",
    segments: "Segments",
    segmentsHint: "A segment is a saved set of filters that all members can apply to the dashboard.",
    noSegments: "There are no segments yet.",
    newSegment: "New segment",
    edit: "Edit",
    addFilter: "Add filter",
    fixedFilters: "The filters of this segment were created with the API and cannot be edited here.",
  },
  {
    goals: "Ziele",
    goalsHint: "Ein Ziel ist ein wichtiges Ereignis oder eine wichtige Seite, etwa ein Kauf. Es zählt auch frühere Besuche.",
    noGoals: "Es gibt noch keine Ziele.",
    removeGoal:
      "Das Ziel verschwindet aus den Berichten, und Alarme mit diesem Ziel funktionieren nicht mehr. Seine Ereignisse bleiben erhalten.",
    segments: "Segmente",
    segmentsHint: "Ein Segment ist eine gespeicherte Gruppe von Filtern, die alle Mitglieder im Dashboard anwenden können.",
    noSegments: "Es gibt noch keine Segmente.",
    newSegment: "Neues Segment",
    edit: "Bearbeiten",
    addFilter: "Filter hinzufügen",
    fixedFilters: "Die Filter dieses Segments wurden über die API erstellt und lassen sich hier nicht bearbeiten.",
  },
);

export const alertsText = localized(
  {
    alerts: "Alerts",
    noAlerts: "There are no alerts yet.",
    reports: "Email reports",
    reportsHint: "Get a summary of each week or month.",
    noReports: "There are no email reports yet.",
    new: { alerts: "New alert", reports: "New email report" },
    segment: "Segment",
    allVisitors: "All visitors",
  },
  {
    alerts: "Alarme",
    noAlerts: "Es gibt noch keine Alarme.",
    reports: "E-Mail-Berichte",
    reportsHint: "Erhalten Sie eine Zusammenfassung jeder Woche oder jedes Monats.",
    noReports: "Es gibt noch keine E-Mail-Berichte.",
    new: { alerts: "Neuer Alarm", reports: "Neuer E-Mail-Bericht" },
    segment: "Segment",
    allVisitors: "Alle Besucher",
  },
);
