// The texts of the settings for members, sharing, access keys and ownership.

import { localized } from "../../../text/language";

export const membersText = localized(
  {
    team: "Team",
    ownedBy: "This site belongs to the team",
    teamHint: "Its members have access with their role in the team.",
    openTeam: "Open team",
    access: "Your access",
    role: (role: string) => `Your role on this site is ${role}.`,
    ownersManage: "Only owners can see and invite members.",
  },
  {
    team: "Team",
    ownedBy: "Diese Website gehört dem Team",
    teamHint: "Seine Mitglieder haben mit ihrer Rolle im Team Zugriff.",
    openTeam: "Team öffnen",
    access: "Ihr Zugriff",
    role: (role) => `Ihre Rolle auf dieser Website ist ${role}.`,
    ownersManage: "Nur Inhaber können Mitglieder sehen und einladen.",
  },
);

export const sharingText = localized(
  {
    public: {
      title: "Public dashboard",
      label: "Make the dashboard public",
      hint: "Anyone who knows the address can view the dashboard without signing in.",
      address: "Public address",
      confirmTitle: "Make this dashboard public",
      confirm: "Make public",
      warning: "Anyone will be able to see the reports that you choose here, including the names of pages, campaigns and products in them.",
    },
    embed: {
      title: "Embedding",
      intro: "Show the dashboard inside a page of your own, such as an intranet or a client portal.",
      label: "Sites that may embed the dashboard",
      hint: "Include `https://` but no path. Browsers block the frame on all other sites.",
      code: "Embed code for the public dashboard",
      needsLink: "This dashboard is not public. Create a shared link above to get its embed code.",
    },
  },
  {
    public: {
      title: "Öffentliches Dashboard",
      label: "Dashboard veröffentlichen",
      hint: "Jeder, der die Adresse kennt, kann das Dashboard ohne Anmeldung ansehen.",
      address: "Öffentliche Adresse",
      confirmTitle: "Dieses Dashboard veröffentlichen",
      confirm: "Veröffentlichen",
      warning: "Jeder kann dann die hier gewählten Berichte sehen, samt den Namen der Seiten, Kampagnen und Produkte darin.",
    },
    embed: {
      title: "Einbetten",
      intro: "Zeigen Sie das Dashboard in einer eigenen Seite an, etwa im Intranet oder in einem Kundenportal.",
      label: "Websites, die das Dashboard einbetten dürfen",
      hint: "Geben Sie `https://`, aber keinen Pfad an. Auf allen anderen Websites blockieren Browser die Einbettung.",
      code: "Code zum Einbetten des öffentlichen Dashboards",
      needsLink: "Dieses Dashboard ist nicht öffentlich. Erstellen Sie oben einen geteilten Link, um den Code zum Einbetten zu erhalten.",
    },
  },
);

export const keysText = localized(
  {
    title: "Access keys",
    hint: "Programs use access keys to send events or read reports. Each key works only for this site.",
    none: "There are no access keys yet.",
    new: "New access key",
    create: "Create key",
    name: "Name",
    scope: "Permission",
    scopes: { write: "Send events", read: "Read", admin: "Full access" },
    scopeHints: {
      write: "The key can send events from a server and import logs.",
      read: "The key can read reports and individual events, and run SQL. It is revoked if you stop being an owner.",
      admin: "The key can also change settings, create keys and erase people. It is revoked if you stop being an owner.",
    },
    secret: "Your new access key",
    shownOnce: "Copy the key now. It will not be shown again.",
    unnamed: (id: string) => `Key ${id}`,
    created: (day: string) => `Created on ${day}`,
    lastUsed: (day: string) => `Last used on ${day}`,
    revoked: "Revoked",
    revokeHint: "Programs that use this key, or a key that it created, lose access at once.",
  },
  {
    title: "Zugangsschlüssel",
    hint: "Programme verwenden Zugangsschlüssel, um Ereignisse zu senden oder Berichte zu lesen. Jeder Schlüssel gilt nur für diese Website.",
    none: "Es gibt noch keine Zugangsschlüssel.",
    new: "Neuer Zugangsschlüssel",
    create: "Schlüssel erstellen",
    name: "Name",
    scope: "Berechtigung",
    scopes: { write: "Ereignisse senden", read: "Lesen", admin: "Vollzugriff" },
    scopeHints: {
      write: "Der Schlüssel kann Ereignisse von einem Server senden und Logs importieren.",
      read: "Der Schlüssel kann Berichte und einzelne Ereignisse lesen und SQL ausführen. Er wird widerrufen, wenn Sie nicht mehr Inhaber sind.",
      admin:
        "Der Schlüssel kann auch Einstellungen ändern, Schlüssel erstellen und Personen löschen. Er wird widerrufen, wenn Sie nicht mehr Inhaber sind.",
    },
    secret: "Ihr neuer Zugangsschlüssel",
    shownOnce: "Kopieren Sie den Schlüssel jetzt. Er wird nicht noch einmal angezeigt.",
    unnamed: (id) => `Schlüssel ${id}`,
    created: (day) => `Erstellt am ${day}`,
    lastUsed: (day) => `Zuletzt verwendet am ${day}`,
    revoked: "Widerrufen",
    revokeHint: "Programme mit diesem oder einem von ihm erstellten Schlüssel verlieren sofort den Zugriff.",
  },
);

export const ownershipText = localized(
  {
    forTeamOwners: "Only an owner of the site's team can transfer it.",
    teams: {
      title: "Move to another team",
      hint: "The site keeps its history and settings.",
      none: "You have no other team to which you can add sites.",
      search: "Search teams",
      move: "Move here",
      confirmTitle: (team: string) => `Move the site to ${team}`,
      confirm: "Move site",
      warning: "The members of the current team lose access, and the members of the new team gain it.",
      moved: (team: string) => `The site now belongs to ${team}.`,
    },
    person: {
      title: "Transfer to another person",
      hint: "The site moves to a team of that person when they accept the invitation.",
      start: "Start transfer",
      warning: "Once the invitation is accepted, your team loses access. Until then, you can revoke it under Members.",
      email: "Email address (optional)",
      emailHint: "Leave it empty to get a link that you send yourself.",
      send: "Send invitation",
      createLink: "Create link",
      sent: (email: string) => `The invitation was sent to ${email}. It is valid for seven days.`,
      link: "Transfer link",
      linkHint: "Anyone with this link can take over the site. It works once, within seven days, and will not be shown again.",
    },
    delete: {
      title: "Delete site",
      hint: "You can restore a deleted site for seven days. After that, all its events, reports and settings are erased.",
      confirmTitle: (domain: string) => `Delete ${domain}`,
      confirm: "Delete",
      warning:
        "The site stops counting visits at once, its keys and shared links stop working, and its domain becomes available. For seven days, you can restore it on the page “All sites”. After that, its data is erased permanently.",
      needsUpgrade:
        "The site was not deleted, because the server cannot restore sites until its upgrade is complete. Ask your administrator, or delete the site permanently.",
    },
    deletePermanently: {
      button: "Delete site permanently",
      confirmTitle: (domain: string) => `Delete ${domain} permanently`,
      confirm: "Delete permanently",
      warning:
        "All events, reports and settings are erased now, and the site cannot be restored. Export the events first if you still need them.",
    },
  },
  {
    forTeamOwners: "Nur ein Inhaber des Teams dieser Website kann sie übertragen.",
    teams: {
      title: "In ein anderes Team verschieben",
      hint: "Die Website behält ihren Verlauf und ihre Einstellungen.",
      none: "Sie haben kein anderes Team, dem Sie Websites hinzufügen können.",
      search: "Teams suchen",
      move: "Hierher verschieben",
      confirmTitle: (team) => `Website zu ${team} verschieben`,
      confirm: "Website verschieben",
      warning: "Die Mitglieder des bisherigen Teams verlieren den Zugriff, und die des neuen Teams erhalten ihn.",
      moved: (team) => `Die Website gehört jetzt ${team}.`,
    },
    person: {
      title: "An eine andere Person übertragen",
      hint: "Die Website wechselt in ein Team dieser Person, sobald sie die Einladung annimmt.",
      start: "Übertragung beginnen",
      warning: "Sobald die Einladung angenommen ist, verliert Ihr Team den Zugriff. Bis dahin können Sie sie unter Mitglieder widerrufen.",
      email: "E-Mail-Adresse (optional)",
      emailHint: "Lassen Sie das Feld leer, um einen Link zu erhalten, den Sie selbst versenden.",
      send: "Einladung senden",
      createLink: "Link erstellen",
      sent: (email) => `Die Einladung wurde an ${email} gesendet. Sie gilt sieben Tage.`,
      link: "Link zur Übertragung",
      linkHint:
        "Jeder mit diesem Link kann die Website übernehmen. Er gilt einmal innerhalb von sieben Tagen und wird nicht noch einmal angezeigt.",
    },
    delete: {
      title: "Website löschen",
      hint: "Eine gelöschte Website können Sie sieben Tage lang wiederherstellen. Danach werden alle Ereignisse, Berichte und Einstellungen dauerhaft gelöscht.",
      confirmTitle: (domain) => `${domain} löschen`,
      confirm: "Löschen",
      warning:
        "Die Website zählt ab sofort keine Besuche mehr, ihre Schlüssel und geteilten Links funktionieren nicht mehr, und ihre Domain wird frei. Sieben Tage lang können Sie sie auf der Seite „Alle Websites“ wiederherstellen. Danach werden ihre Daten dauerhaft gelöscht.",
      needsUpgrade:
        "Die Website wurde nicht gelöscht, weil der Server Websites erst nach Abschluss seines Upgrades wiederherstellen kann. Wenden Sie sich an Ihren Administrator, oder löschen Sie die Website dauerhaft.",
    },
    deletePermanently: {
      button: "Website dauerhaft löschen",
      confirmTitle: (domain) => `${domain} dauerhaft löschen`,
      confirm: "Dauerhaft löschen",
      warning:
        "Alle Ereignisse, Berichte und Einstellungen werden sofort gelöscht, und die Website lässt sich nicht wiederherstellen. Exportieren Sie zuerst die Ereignisse, wenn Sie sie noch brauchen.",
    },
  },
);
