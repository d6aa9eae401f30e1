// Converts the ring's status to localized rows and sentences for the ring page.

import type { Finding, Group, RingNode, RingSnapshot, Summary } from "../api/ring";
import { ringText } from "../text/ring";
import { dash, formatAge, formatBytes, formatShare, formatValue } from "./format";

/** The threshold of the alert for lagging replicas. A small lag is normal. */
const lagMax = 1_000;
/** A node with a larger clock offset cannot lead a group. */
const clockOffsetMsMax = 500;
const jobsMax = 8;
const commitDigits = 8;

/** Returns a version with its abbreviated commit. A binary that was built outside a repository reports the commit `unknown`. */
export const versionLabel = (version: string, commit?: string | null): string =>
  commit && commit !== "unknown" ? `${version}, ${commit.slice(0, commitDigits)}` : version;

/** Returns the health summary with advice, most severe finding first. */
export const sentences = ({ text, also, findings }: Summary): string[] =>
  [text, ...also].map((sentence, at) => {
    const finding = findings?.[at];
    return finding ? ringText.finding(finding, sentence) : sentence;
  });

export interface Step {
  label: string;
  command: string;
}

/** Returns the recommended actions. `server` is the URL to use in their commands. */
export function steps({ status, ring }: RingSnapshot, server: string): Step[] {
  const findings = (status.summary.findings ?? []).flatMap((finding) => stepsOf(finding, ring.nodes, server));
  const built = (ring.reprocessing ?? []).filter(({ why, is_complete }) => why === "rules" && is_complete).map(({ site }) => site);
  if (built.length === 0) return findings;
  return [...findings, { label: ringText.steps.switch, command: `ringtail reprocess switch --site ${built.join(",")} --server ${server}` }];
}

function stepsOf(finding: Finding, nodes: RingNode[], server: string): Step[] {
  const join = { label: ringText.steps.join, command: `ringtail token create --server ${server}` };
  const machines = (ids: number[]): string => ids.map((id) => machineOf(id, nodes)).join(", ");
  switch (finding.kind) {
    case "silent":
      return [
        { label: ringText.steps.start(machines(finding.nodes)), command: "systemctl start ringtail" },
        { label: ringText.steps.why, command: "journalctl --unit ringtail --lines 50" },
        // A node cannot join without a quorum.
        ...(finding.groups_stopped > 0 ? [] : [join]),
      ];
    case "disk_full":
      return [{ label: ringText.steps.room(machines(finding.nodes)), command: "du --human-readable --max-depth 1 /var/lib/ringtail" }];
    case "few_replicas": {
      const drained = nodes.filter(({ state }) => state === "draining");
      return [
        join,
        ...drained.map(({ id }) => ({ label: ringText.steps.activate(id), command: `ringtail activate ${id} --server ${server}` })),
      ];
    }
    case "archive_lost":
      return [{ label: ringText.steps.repair, command: `ringtail archive repair --server ${server}` }];
    case "replicas_differ":
      return [{ label: ringText.steps.verify, command: `ringtail verify --server ${server}` }];
    case "archive_copying":
    case "spooled":
    case "unsettled":
      return [{ label: ringText.steps.wait, command: `until ringtail status --server ${server} > /dev/null; do sleep 1; done` }];
    default:
      return [];
  }
}

function machineOf(id: number, nodes: RingNode[]): string {
  const node = nodes.find((node) => node.id === id);
  return node ? `${ringText.node(id)} (${hostOf(node)})` : ringText.node(id);
}

const hostOf = ({ peer }: RingNode): string => peer.replace(/:\d+$/, "");

export interface NodeRow {
  id: number;
  address: string;
  state: string;
  isHealthy: boolean;
  /** Unusual conditions of the node. */
  remarks: string[];
  version: string;
  disk: string;
  isFull: boolean;
  leads: number;
  replicas: number;
}

export function nodeRows({ status, ring }: RingSnapshot): NodeRow[] {
  // Use the responding node's clock, because the browser's may differ.
  const now = ring.nodes.find(({ id }) => id === status.node.id)?.answered;
  const members = ring.nodes.filter(({ state }) => state !== "left");
  return members.map((node) => ({
    id: node.id,
    address: [hostOf(node), node.zone].filter(Boolean).join(", "),
    state: stateOf(node),
    isHealthy: node.heard && node.health === "ready",
    remarks: [...remarksOf(node, now ?? null)],
    version: node.version ? versionLabel(node.version, node.commit) : dash,
    disk: node.disk_free_bytes == null ? dash : formatBytes(node.disk_free_bytes),
    isFull: node.disk_full ?? false,
    leads: node.leads,
    replicas: node.replicas,
  }));
}

function stateOf({ heard, health, state }: RingNode): string {
  if (!heard) return ringText.states.silent;
  if (health && health !== "ready") return ringText.states[health];
  return state === "active" ? ringText.states.ready : ringText.states[state === "draining" ? "drained" : "joining"];
}

function* remarksOf(node: RingNode, now: string | null): Generator<string> {
  if (!node.heard && node.answered && now) yield ringText.lastSeen(formatAge(Date.parse(now) - Date.parse(node.answered)));
  if (node.silent_because) yield node.silent_because;
  if (node.spool_files) yield ringText.spooled(node.spool_files);
  const offset = node.clock_offset_ms ?? 0;
  if (Math.abs(offset) > clockOffsetMsMax) yield ringText.clock(formatValue(Math.abs(offset) / 1_000), offset > 0);
}

export interface GroupRow {
  name: string;
  isHealthy: boolean;
  /** The reachable nodes that hold a replica. */
  replicaNodes: string;
  leader: string;
  lag: string;
  reason: string | null;
}

/** Returns a row for each group, unhealthy groups first. */
export function groupRows({ ring }: RingSnapshot): GroupRow[] {
  const silent = new Set(ring.nodes.filter(({ heard }) => !heard).map(({ id }) => id));
  const rows = ring.groups.map((group) => groupRow(group, silent));
  return [...rows.filter(({ isHealthy }) => !isHealthy), ...rows.filter(({ isHealthy }) => isHealthy)];
}

function groupRow(group: Group, silent: Set<number>): GroupRow {
  const lagging = group.replicas.reduce<{ node: number; lag: number }>(
    (worst, { node, lag }) => ((lag ?? 0) > worst.lag ? { node, lag: lag ?? 0 } : worst),
    { node: 0, lag: 0 },
  );
  return {
    name: group.group === 0 ? ringText.groups.metadata : String(group.group),
    isHealthy: !group.lacks_replicas && group.leader !== null && group.settled && lagging.lag <= lagMax,
    replicaNodes: group.voters.filter((node) => !silent.has(node)).join(", ") || dash,
    leader: group.leader === null ? dash : String(group.leader),
    lag: lagging.lag > 0 ? ringText.groups.lagOf(formatValue(lagging.lag), lagging.node) : "0",
    reason: group.unknown,
  };
}

export interface Job {
  label: string;
  state: string;
  isFailing?: boolean;
}

/** Returns the running jobs, followed by the mirror, the archive and the last backup. */
export function jobs({ status, ring, erasures }: RingSnapshot): Job[] {
  const { archive, mirror } = status;
  const lag = Math.max(0, ...(mirror?.groups ?? []).map(({ lag }) => lag ?? 0));
  return [
    ...moves(ring.plan),
    ...truncatedJobs(ring.reprocessing ?? [], ({ site, why, is_paused, is_complete, progress }) => ({
      label: ringText.jobs.building[why](site),
      state: is_complete ? ringText.jobs.built : is_paused ? ringText.jobs.paused : formatShare(progress, 1),
    })),
    ...backfillJobs(status),
    ...truncatedJobs(
      erasures.filter(({ state }) => state !== "done" && state !== "refused"),
      ({ site, what, state, nodes }) => ({
        label: ringText.jobs.erasure[what](site),
        state: [ringText.jobs.erasureStates[state], ...spaceRequests(nodes)].join(" · "),
      }),
    ),
    mirror
      ? {
          label: ringText.jobs.mirror,
          state:
            mirror.error ??
            (mirror.state !== "up" ? ringText.jobs.connecting : lag > 0 ? ringText.jobs.behind(formatValue(lag)) : ringText.jobs.upToDate),
          isFailing: mirror.error !== null,
        }
      : { label: ringText.jobs.mirror, state: ringText.jobs.off },
    { label: ringText.jobs.archive, state: archive.failure ?? archive.location ?? ringText.jobs.off, isFailing: archive.failure !== null },
    ...lastBackup(status),
  ];
}

function lastBackup({ last_backup: backup, summary }: RingSnapshot["status"]): Job[] {
  // An older node does not report backups, which does not mean that there is none.
  if (backup === undefined) return [];
  const state = backup ? ringText.jobs.backup(formatAge(backup.age_seconds * 1_000), backup.name, backup.to) : ringText.jobs.noBackup;
  const isLate = (summary.findings ?? []).some(({ kind }) => kind === "backup_late");
  return [{ label: ringText.jobs.lastBackup, state, isFailing: isLate }];
}

function moves({ moves, waiting }: RingSnapshot["ring"]["plan"]): Job[] {
  if (moves.length + waiting === 0) return [];
  const copied = moves.flatMap(({ nodes }) => nodes.map(({ voter, percent }) => (voter ? 100 : (percent ?? 0))));
  const state = moves.length > 0 ? ringText.jobs.copied(formatShare(Math.min(...copied), 100)) : ringText.jobs.waits;
  return [{ label: ringText.jobs.moves(Math.max(moves.length, waiting)), state }];
}

/** Returns rows for the sites whose backfill is waiting or was refused. */
function backfillJobs({ renewals: { waiting, refused, sites } }: RingSnapshot["status"]): Job[] {
  const reason = sites.find(({ state }) => state === "refused")?.reason;
  return [
    ...(waiting > 0 ? [{ label: ringText.jobs.renewals(waiting), state: ringText.jobs.waits }] : []),
    ...(refused > 0 ? [{ label: ringText.jobs.renewals(refused), state: ringText.jobs.refused(reason ?? dash) }] : []),
  ];
}

const spaceRequests = (nodes: RingSnapshot["erasures"][number]["nodes"]): string[] =>
  nodes.flatMap(({ node, waits_for_free_bytes: neededBytes }) =>
    neededBytes ? [ringText.jobs.needsSpace(node, formatBytes(neededBytes))] : [],
  );

/** Returns rows for the first items of a list, and one row that counts the rest. */
function truncatedJobs<Item>(list: Item[], job: (item: Item) => Job): Job[] {
  const more = list.length - jobsMax;
  return [...list.slice(0, jobsMax).map(job), ...(more > 0 ? [{ label: ringText.jobs.more(formatValue(more)), state: "" }] : [])];
}
