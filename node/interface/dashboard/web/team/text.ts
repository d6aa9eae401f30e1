import { localized } from "../text/language";

export const teamText = localized(
  {
    sections: { sites: "Sites", members: "Members", usage: "Usage", settings: "Settings" },
    hint: "A team owns sites. Its members have access to all of them.",
    yours: "Your teams",
    all: "All teams",
    search: "Search teams",
    none: "No teams yet. Adding your first site also creates one.",
    create: "Create team",
    name: "Team name",
    notFound: "Team not found",
    notFoundHint: "The team does not exist, or you are not a member.",
    noSites: "This team has no sites yet.",
    settingsOf: (domain: string) => `Settings of ${domain}`,
    usage: {
      title: "This month",
      hint: "These events count against the monthly limit, including those of deleted and transferred sites.",
      shared: (teams: number) => `This number covers ${teams} teams, which share one quota.`,
      suspended: "This team is suspended, and the events of its sites are not counted. Ask your administrator.",
      limits: { sites: "Sites", reports: "Simultaneous reports", record_bytes: "Saved settings in bytes" },
    },
    general: "General",
    leave: "Leave team",
    leaveHint:
      "You lose access to the team's sites. The shared links that you created there stop working, and your reports and alerts to non-members are muted. An owner can invite you again.",
    delete: "Delete team",
    deleteHint:
      "This removes the team with its memberships and invitations. Transfer or delete its sites first. Its deleted sites can then no longer be restored.",
    shared: "Sites shared with you",
    sharedHint: "You have access to these sites without being a member of their team.",
    noShared: "No sites are shared with you.",
    noSharedYet: "None of the sites loaded so far is shared with you.",
    leaveSite: "Leave",
    leaveSiteLabel: (domain: string) => `Leave ${domain}`,
    leaveSiteHint:
      "You lose access to the site. The shared links that you created there stop working, and your reports and alerts to non-members are muted. An owner can invite you again.",
  },
  {
    sections: { sites: "Websites", members: "Mitglieder", usage: "Nutzung", settings: "Einstellungen" },
    hint: "Websites gehören einem Team. Seine Mitglieder haben Zugriff auf alle diese Websites.",
    yours: "Ihre Teams",
    all: "Alle Teams",
    search: "Teams suchen",
    none: "Noch keine Teams. Mit Ihrer ersten Website wird auch ein Team erstellt.",
    create: "Team erstellen",
    name: "Name des Teams",
    notFound: "Team nicht gefunden",
    notFoundHint: "Das Team existiert nicht, oder Sie sind kein Mitglied.",
    noSites: "Dieses Team hat noch keine Websites.",
    settingsOf: (domain) => `Einstellungen von ${domain}`,
    usage: {
      title: "Dieser Monat",
      hint: "Diese Ereignisse zählen zum monatlichen Limit, auch die von gelöschten und übertragenen Websites.",
      shared: (teams) => `Diese Zahl umfasst ${teams} Teams, die sich ein Kontingent teilen.`,
      suspended:
        "Dieses Team ist gesperrt, und die Ereignisse seiner Websites werden nicht gezählt. Wenden Sie sich an Ihren Administrator.",
      limits: { sites: "Websites", reports: "Gleichzeitige Berichte", record_bytes: "Gespeicherte Einstellungen in Byte" },
    },
    general: "Allgemein",
    leave: "Team verlassen",
    leaveHint:
      "Sie verlieren den Zugriff auf die Websites des Teams. Ihre dort geteilten Links werden ungültig, und Ihre Berichte und Alarme an Nichtmitglieder werden stummgeschaltet. Ein Inhaber kann Sie erneut einladen.",
    delete: "Team löschen",
    deleteHint:
      "Das Team wird mit seinen Mitgliedschaften und Einladungen entfernt. Übertragen oder löschen Sie zuerst seine Websites. Seine gelöschten Websites lassen sich danach nicht mehr wiederherstellen.",
    shared: "Mit Ihnen geteilte Websites",
    sharedHint: "Auf diese Websites haben Sie Zugriff, ohne Mitglied ihres Teams zu sein.",
    noShared: "Mit Ihnen sind keine Websites geteilt.",
    noSharedYet: "Keine der bisher geladenen Websites ist mit Ihnen geteilt.",
    leaveSite: "Verlassen",
    leaveSiteLabel: (domain) => `${domain} verlassen`,
    leaveSiteHint:
      "Sie verlieren den Zugriff auf die Website. Ihre dort geteilten Links werden ungültig, und Ihre Berichte und Alarme an Nichtmitglieder werden stummgeschaltet. Ein Inhaber kann Sie erneut einladen.",
  },
);
