// The texts of the cluster page.

import type { Finding } from "../api/ring";
import { localized, plural } from "./language";

/** Returns an empty string if the finding applies to all nodes. */
const ofNodes = ({ nodes = [], nodes_all = 0 }: { nodes?: readonly number[]; nodes_all?: number }): string =>
  nodes.length < nodes_all ? ` von Server ${nodes.join(" und ")}` : "";

const countGroups = ({ length }: readonly number[]): string => `${length} ${plural(length, "Gruppe", "Gruppen")}`;

const en = {
  asOf: (time: string, node: number, version: string) => `As of ${time}, from node ${node} (${version})`,
  stale: (time: string) => `The data below is from ${time}. Another node may have newer data.`,
  /** The node sends the sentence in English. Other languages build it from the finding. */
  finding: (_finding: Finding, sentence: string): string => sentence,
  steps: {
    start: (machines: string) => `Start the service on ${machines}`,
    why: "If the service stops again, check its log",
    join: "Create a join token to add a new node",
    room: (machines: string) => `Check the disk usage on ${machines}`,
    activate: (node: number) => `Reactivate the drained node ${node}`,
    repair: "List the lost archive files",
    verify: "Compare the replicas",
    wait: "Wait until the ring is healthy",
    switch: "Reprocessing is complete: switch reports to the new generation",
    hint: "Commands with `--server` can run on any machine with an admin key in `RINGTAIL_TOKEN`.",
  },
  node: (id: number) => `node ${id}`,
  nodes: "Nodes",
  columns: {
    node: "Node",
    state: "State",
    version: "Version",
    disk: "Free disk",
    leads: "Groups led",
    replicaNodes: "Replicas",
    group: "Group",
    replicasOn: "Replicas on",
    leader: "Leader",
    lag: "Lag",
    job: "Job",
  },
  states: {
    ready: "Ready",
    silent: "Unreachable",
    replaying: "Starting",
    draining: "Stopping",
    failed: "Failed",
    drained: "Drained",
    joining: "Joining",
  },
  lastSeen: (formatAge: string) => `Last seen ${formatAge}`,
  spooled: (files: number) => `${files} spool ${plural(files, "file is", "files are")} waiting for a leader`,
  clock: (seconds: string, isAhead: boolean) => `Clock ${seconds} s ${isAhead ? "ahead" : "behind"}`,
  diskFull: "Disk full",
  groups: {
    allHealthy: (all: number) => (all === 1 ? "The group is healthy" : `All ${all} groups are healthy`),
    someUnhealthy: (some: number, all: number) => `${some} of ${all} groups need attention`,
    showAll: (all: number) => `Show all ${all}`,
    fewer: "Show fewer",
    metadata: "0 (metadata)",
    lagOf: (entries: string, node: number) => `${entries} (node ${node})`,
  },
  jobs: {
    title: "Background jobs",
    more: (count: string) => `${count} more`,
    moves: (groups: number) => `Moving ${groups} ${plural(groups, "group", "groups")}`,
    copied: (part: string) => `${part} copied`,
    building: {
      rules: (site: string) => `Reprocessing ${site} with new rules`,
      erasure: (site: string) => `Rebuilding ${site} to erase a person`,
      upgrade: (site: string) => `Backfilling the events of ${site}`,
    },
    built: "Complete",
    paused: "Paused",
    waits: "Waiting",
    renewals: (sites: number) => `Backfill of ${sites} ${plural(sites, "site", "sites")}`,
    refused: (reason: string) => `Not possible: ${reason}`,
    erasure: {
      visitor: (site: string) => `Erasing a visitor of ${site}`,
      user: (site: string) => `Erasing a user of ${site}`,
      site: (site: string) => `Deleting ${site}`,
    },
    erasureStates: {
      looking: "Finding the data",
      waiting: "Waiting",
      building: "Rebuilding history",
      clearing: "Deleting files",
      done: "Done",
      refused: "Refused",
    },
    needsSpace: (node: string, room: string) => `node ${node} needs ${room} of free disk space`,
    mirror: "Mirror",
    archive: "Archive",
    lastBackup: "Last good backup",
    backup: (age: string, name: string, location: string) => `${age}: ${name} at ${location}`,
    noBackup: "None",
    off: "Not configured",
    connecting: "Connecting",
    upToDate: "Up to date",
    behind: (entries: string) => `${entries} entries behind`,
  },
};

export const de: typeof en = {
  asOf: (time, node, version) => `Stand ${time}, von Server ${node} (${version})`,
  stale: (time) => `Was darunter steht, ist von ${time}. Vielleicht weiß ein anderer Server mehr.`,
  finding: (finding, sentence) => {
    switch (finding.kind) {
      case "well": {
        const copies = `${finding.replicas} ${plural(finding.replicas, "Kopie", "Kopien")}`;
        return `Alles in Ordnung: ${finding.nodes} Server, ${copies} jeder Gruppe.`;
      }
      case "silent": {
        const names = "Server " + finding.nodes.join(" oder ");
        const who = `${finding.nodes.length} von ${finding.nodes_all} Servern ${plural(finding.nodes.length, "antwortet", "antworten")} nicht`;
        if (finding.groups_stopped > 0) {
          const what =
            finding.groups_stopped === finding.groups_all
              ? "Es wird nichts Neues gezählt"
              : `${finding.groups_stopped} von ${finding.groups_all} Gruppen zählen nichts Neues`;
          return `${who}. ${what}, Ereignisse warten auf der Platte. Starten Sie ${names}.`;
        }
        const cost = finding.can_spare_one ? "es wird weiter gezählt" : "beim nächsten Ausfall wird nicht mehr gezählt";
        return `${who}: ${cost}. Starten Sie ${names}, oder nehmen Sie einen weiteren auf.`;
      }
      case "disk_full":
        return finding.is_refused
          ? "Keine Platte hat Platz für Ereignisse, sie werden abgewiesen: Schaffen Sie Platz."
          : `Die Platte von Server ${finding.nodes.join(" und ")} hat keinen Platz für Ereignisse: Schaffen Sie dort Platz.`;
      case "few_replicas":
        return `${finding.groups} von ${finding.groups_all} Gruppen haben zu wenige Kopien: Nehmen Sie einen Server auf, oder machen Sie einen Abzug rückgängig.`;
      case "unsettled":
        return `${finding.groups} ${plural(finding.groups, "Gruppe zieht um oder wählt", "Gruppen ziehen um oder wählen")} einen Leiter: Halten Sie noch keinen Server an.`;
      case "spooled":
        return `Bestätigte Ereignisse auf Server ${finding.nodes.join(" und ")} sind noch nicht gezählt: Halten Sie noch keinen Server an.`;
      case "archive_copying":
        return `Server ${finding.nodes.join(" und ")} fehlen noch Dateien des Archivs: Halten Sie noch keinen Server an.`;
      case "archive_lost":
        return `Kein Server hat ${finding.files} der Archivdateien: Führen Sie „ringtail archive repair“ aus.`;
      case "store_damaged":
        return `Der Speicher von Server ${finding.nodes.join(" und ")} ist beschädigt: Wenn das so bleibt, ersetzen Sie den Server, oder stellen Sie einen einzelnen Server aus einer Sicherung wieder her.`;
      case "log_damaged":
        return `Das Log von Server ${finding.nodes.join(" und ")} ist beschädigt: Starten Sie einen einzelnen Server erst neu, wenn der beschädigte Teil entfernt ist.`;
      case "unreachable":
        return `Ein anderer Server kann sich nicht mit Server ${finding.nodes.join(" und ")} verbinden: Prüfen Sie das Netzwerk und die Firewall des Peer-Ports.`;
      case "replicas_differ":
        return `Die Kopien von ${countGroups(finding.groups)} unterscheiden sich, und keine hat eine Mehrheit: Führen Sie „ringtail verify“ aus.`;
      case "sites_fail": {
        const who = `Server ${finding.nodes.join(" und ")} ${plural(finding.nodes.length, "kann", "können")}`;
        return `${who} ${finding.sites} ${plural(finding.sites, "Website", "Websites")} nicht laden oder speichern, und das Log wächst: Lesen Sie dort die Fehlerausgabe (stderr).`;
      }
      case "time_ahead":
        return `Die Zeit von ${countGroups(finding.groups)} ist der Uhr dieses Servers voraus, daher können Ereignisse falsch datiert oder verworfen werden: Prüfen Sie alle Uhren.`;
      case "backup_late":
        return `Seit ${finding.hours} ${plural(finding.hours, "Stunde", "Stunden")} ist keine Sicherung gelungen: Führen Sie „ringtail backup status“ auf dem Leiter von Gruppe 0 aus.`;
      case "zone_risk":
        return `Fällt Zone ${finding.zone} aus, ${plural(finding.groups.length, "steht Gruppe", "stehen die Gruppen")} ${finding.groups.join(", ")} still: Nehmen Sie Server in anderen Zonen auf.`;
      case "mirror_fails":
        return `Der Spiegel wird${ofNodes(finding)} nicht beschrieben: ${finding.reason}`;
      case "archive_fails":
        return `Ereignisse${ofNodes(finding)} werden nicht archiviert, und das Log wächst: ${finding.reason}`;
      default:
        return sentence;
    }
  },
  steps: {
    start: (machines) => `Den Dienst wieder starten, auf der Maschine von ${machines}`,
    why: "Wenn er nicht weiterläuft: nachsehen, warum",
    join: "Eine neue Maschine aufnehmen, mit dem Token, das dies ausgibt",
    room: (machines) => `Nachsehen, was den Platz braucht, auf der Maschine von ${machines}`,
    activate: (node) => `Den Abzug von Server ${node} rückgängig machen`,
    repair: "Die verlorenen Archivdateien auflisten",
    verify: "Die Kopien vergleichen",
    wait: "Warten, bis alles in Ordnung ist",
    switch: "Eine Vergangenheit nach anderen Regeln ist fertig: Berichte daraus lesen",
    hint: "Befehle mit `--server` laufen überall, mit einem Admin-Schlüssel in `RINGTAIL_TOKEN`.",
  },
  node: (id) => `Server ${id}`,
  nodes: "Server",
  columns: {
    node: "Server",
    state: "Zustand",
    version: "Version",
    disk: "Freier Platz",
    leads: "Leitet",
    replicaNodes: "Kopien",
    group: "Gruppe",
    replicasOn: "Kopien auf",
    leader: "Leiter",
    lag: "Rückstand",
    job: "Was",
  },
  states: {
    ready: "Bereit",
    silent: "Keine Antwort",
    replaying: "Startet",
    draining: "Hält an",
    failed: "Ausgefallen",
    drained: "Abgezogen",
    joining: "Kommt hinzu",
  },
  lastSeen: (formatAge) => `Letzte Antwort ${formatAge}`,
  spooled: (files) =>
    `${files} ${plural(files, "Datei", "Dateien")} mit Ereignissen ${plural(files, "wartet", "warten")} hier auf einen Leiter`,
  clock: (seconds, isAhead) => `Uhr geht ${seconds} s ${isAhead ? "vor" : "nach"}`,
  diskFull: "Kein Platz für Ereignisse",
  groups: {
    allHealthy: (all) => (all === 1 ? "Die Gruppe ist in Ordnung" : `Alle ${all} Gruppen sind in Ordnung`),
    someUnhealthy: (some, all) => `${some} von ${all} Gruppen brauchen Aufmerksamkeit`,
    showAll: (all) => `Alle ${all} zeigen`,
    fewer: "Weniger anzeigen",
    metadata: "0 (Metadaten)",
    lagOf: (entries, node) => `${entries} (Server ${node})`,
  },
  jobs: {
    title: "Laufende Arbeiten",
    more: (count) => `${count} weitere`,
    moves: (groups) => `${groups} ${plural(groups, "Gruppe zieht", "Gruppen ziehen")} um`,
    copied: (part) => `${part} kopiert`,
    building: {
      rules: (site) => `${site} nach anderen Regeln`,
      erasure: (site) => `${site} ohne eine gelöschte Person`,
      upgrade: (site) => `${site} neu, Ereignis für Ereignis`,
    },
    built: "Fertig",
    paused: "Angehalten",
    waits: "Wartet",
    renewals: (sites) => `${sites} ${plural(sites, "Website", "Websites")} neu abzuleiten`,
    refused: (reason) => `Nicht möglich: ${reason}`,
    erasure: {
      visitor: (site) => `Löschen eines Besuchers von ${site}`,
      user: (site) => `Löschen eines Nutzers von ${site}`,
      site: (site) => `Löschen von ${site}`,
    },
    erasureStates: {
      looking: "Sucht Spuren",
      waiting: "Wartet",
      building: "Leitet die Vergangenheit neu ab",
      clearing: "Räumt Platten auf",
      done: "Fertig",
      refused: "Abgelehnt",
    },
    needsSpace: (node, room) => `Server ${node} braucht ${room} freien Platz`,
    mirror: "Spiegel",
    archive: "Archiv",
    lastBackup: "Letzte geprüfte Sicherung",
    backup: (age, name, location) => `${age}: ${name} in ${location}`,
    noBackup: "Keine",
    off: "Keiner",
    connecting: "Verbindet sich",
    upToDate: "Aktuell",
    behind: (entries) => `${entries} Einträge im Rückstand`,
  },
};

export const ringText = localized(en, de);
