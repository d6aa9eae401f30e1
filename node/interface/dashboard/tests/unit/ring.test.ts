import { expect, test } from "vitest";
import type { Finding, RingNode, RingSnapshot } from "../../web/api/ring";
import { formatAge, formatBytes } from "../../web/model/format";
import { groupRows, jobs, nodeRows, sentences, steps } from "../../web/model/ring";
import { de } from "../../web/text/ring";

const server = "https://stats.test";
const node = (id: number, change: Partial<RingNode> = {}): RingNode => ({
  id,
  state: "active",
  zone: "",
  peer: `192.0.2.${id}:7000`,
  heard: true,
  silent_because: null,
  answered: "2026-12-21T12:00:00Z",
  health: "ready",
  clock_offset_ms: 3,
  disk_free_bytes: 12.5e9,
  disk_full: false,
  leads: 2,
  replicas: 3,
  spool_files: 0,
  ...change,
});
const lost: Partial<RingNode> = { heard: false, health: null, silent_because: "no response within 1s", answered: "2026-12-21T11:57:10Z" };

/** Returns a ring of three nodes. `change` is applied to the third node. */
function snapshot(findings: Finding[], change: Partial<RingNode> = {}): RingSnapshot {
  const isDown = change.heard === false;
  const group = (group: number, leader: number, lag: number) => ({
    group,
    leader,
    unknown: null,
    voters: [1, 2, 3],
    replicas: [1, 2, 3].map((node) => ({ node, lag: node === 3 ? lag : 0 })),
    settled: true,
    lacks_replicas: isDown && group > 0,
  });
  return {
    status: {
      summary: { condition: "well", text: "first", also: findings.slice(1).map(() => "next"), findings },
      version: "1",
      node: { id: 1 },
      archive: { location: "s3://bucket", failure: null },
      mirror: null,
      renewals: { waiting: 0, refused: 0, sites: [] },
    },
    ring: { nodes: [node(1), node(2), node(3, change)], groups: [group(0, 1, 0), group(1, 2, 1_204)], plan: { waiting: 0, moves: [] } },
    erasures: [],
  };
}

const silent: Finding = { kind: "silent", nodes: [3], nodes_all: 3, groups_stopped: 0, groups_all: 2, can_spare_one: false };
const commands = (findings: Finding[], change?: Partial<RingNode>): string[] =>
  steps(snapshot(findings, change), server).map(({ command }) => command.replace(` --server ${server}`, ""));

test("each finding has its commands", () => {
  expect(commands([{ kind: "well", nodes: 3, replicas: 3 }])).toEqual([]);
  const start = ["systemctl start ringtail", "journalctl --unit ringtail --lines 50"];
  expect(commands([silent])).toEqual([...start, "ringtail token create"]);
  expect(commands([{ ...silent, nodes: [2, 3], groups_stopped: 2 }])).toEqual(start);
  const few: Finding = { kind: "few_replicas", groups: 2, groups_all: 2 };
  expect(commands([few], { state: "draining" })).toEqual(["ringtail token create", "ringtail activate 3"]);
  expect(commands([{ kind: "unsettled", groups: 1 }])).toEqual(["until ringtail status > /dev/null; do sleep 1; done"]);
  expect(commands([{ kind: "archive_lost", nodes: [2], files: 1 }])).toEqual(["ringtail archive repair"]);
  expect(commands([{ kind: "replicas_differ", groups: [1] }])).toEqual(["ringtail verify"]);
  expect(steps(snapshot([silent]), server)[0]?.label).toContain("node 3 (192.0.2.3)");
});

test("a completed reprocessing recommends switching to it", () => {
  const found = snapshot([]);
  const built = { is_paused: false, is_complete: true, progress: 1 };
  found.ring.reprocessing = [
    { site: "a.test", why: "rules", ...built },
    { site: "b.test", why: "upgrade", ...built },
    { site: "c.test", why: "rules", ...built },
  ];
  expect(steps(found, server).map(({ command }) => command)).toEqual([`ringtail reprocess switch --site a.test,c.test --server ${server}`]);
});

test("English uses the node's sentences, and German builds them from the findings", () => {
  const { findings, ...withoutFindings } = snapshot([silent, { kind: "unsettled", groups: 1 }]).status.summary;
  expect(sentences({ ...withoutFindings, findings: findings! })).toEqual(["first", "next"]);
  expect(sentences(withoutFindings)).toEqual(["first", "next"]);
  const translate = (finding: Finding): string => de.finding(finding, "");
  expect(translate(silent)).toBe(
    "1 von 3 Servern antwortet nicht: beim nächsten Ausfall wird nicht mehr gezählt. Starten Sie Server 3, oder nehmen Sie einen weiteren auf.",
  );
  expect(translate({ ...silent, nodes: [2, 3], groups_stopped: 1 })).toBe(
    "2 von 3 Servern antworten nicht. 1 von 2 Gruppen zählen nichts Neues, Ereignisse warten auf der Platte. Starten Sie Server 2 oder 3.",
  );
  const failing = { kind: "archive_fails", nodes: [2], nodes_all: 3, reason: "…" } as const;
  expect(translate(failing)).toBe("Ereignisse von Server 2 werden nicht archiviert, und das Log wächst: …");
  expect(translate({ kind: "mirror_fails", reason: "…" })).toBe("Der Spiegel wird nicht beschrieben: …");
  expect(de.finding({ kind: "new" } as unknown as Finding, "as it came")).toBe("as it came");
});

test.each<[Finding, string]>([
  [{ kind: "archive_lost", nodes: [2], files: 3 }, "„ringtail archive repair“"],
  [{ kind: "log_damaged", nodes: [2, 3] }, "Log von Server 2 und 3 ist beschädigt"],
  [{ kind: "unreachable", nodes: [2] }, "nicht mit Server 2 verbinden"],
  [{ kind: "replicas_differ", groups: [4] }, "Kopien von 1 Gruppe unterscheiden"],
  [{ kind: "sites_fail", nodes: [1, 2], sites: 5 }, "Server 1 und 2 können 5 Websites nicht laden"],
  [{ kind: "time_ahead", groups: [4, 5] }, "Zeit von 2 Gruppen"],
  [{ kind: "backup_late", hours: 49 }, "Seit 49 Stunden"],
])("German describes %o", (finding, part) => expect(de.finding(finding, "")).toContain(part));

test("a version has its commit if the node knows it", () => {
  const version = (change: Partial<RingNode>) => nodeRows(snapshot([], change))[2]?.version;
  expect(version({ version: "1.2.0", commit: "0123456789abcdef" })).toBe("1.2.0, 01234567");
  for (const commit of [null, "unknown"]) expect(version({ version: "1.2.0", commit })).toBe("1.2.0");
  expect(version({ version: null })).toBe("–");
});

test("the last backup shows its age, and is marked when it is late", () => {
  const [late, well] = [snapshot([{ kind: "backup_late", hours: 49 }]), snapshot([])];
  late.status.last_backup = { name: "nightly", to: "s3://backups", age_seconds: 49 * 3_600 };
  expect(jobs(late).at(-1)).toEqual({ label: "Last good backup", state: "2 days ago: nightly at s3://backups", isFailing: true });
  well.status.last_backup = null;
  expect(jobs(well).at(-1)).toEqual({ label: "Last good backup", state: "None", isFailing: false });
});

test("an unreachable node shows when it was last seen, and its groups are unhealthy", () => {
  const found = snapshot([silent], lost);
  expect(nodeRows(found)[2]).toMatchObject({
    state: "Unreachable",
    isHealthy: false,
    remarks: ["Last seen 2 minutes ago", "no response within 1s"],
  });
  expect(groupRows(found).map(({ name, isHealthy, replicaNodes: copies, lag }) => [name, isHealthy, copies, lag])).toEqual([
    ["1", false, "1, 2", "1,204 (node 3)"],
    ["0 (metadata)", true, "1, 2", "0"],
  ]);
});

test("a reachable node lists its unusual conditions", () => {
  const row = nodeRows(snapshot([], { state: "draining", clock_offset_ms: -3_200, spool_files: 1, disk_full: true }))[2];
  expect(row).toMatchObject({ state: "Drained", isFull: true, disk: "12.5 GB" });
  expect(row?.remarks).toEqual(["1 spool file is waiting for a leader", "Clock 3.2 s behind"]);
});

test("jobs show their progress", () => {
  const found = snapshot([]);
  found.ring.plan = {
    waiting: 3,
    moves: [
      {
        nodes: [
          { voter: true, percent: 100 },
          { voter: false, percent: 40 },
        ],
      },
    ],
  };
  found.ring.reprocessing = Array.from({ length: 10 }, (_, at) => ({
    site: `${at}.test`,
    why: "upgrade",
    is_paused: at === 1,
    is_complete: false,
    progress: 0.42,
  }));
  found.status.renewals = { waiting: 0, refused: 2, sites: [{ state: "refused", reason: "no archive" }] };
  found.erasures = [
    { site: "a.test", what: "user", state: "clearing", nodes: [{ node: "2", waits_for_free_bytes: 150e6 }] },
    { site: "a.test", what: "user", state: "done", nodes: [] },
  ];
  found.status.mirror = { state: "up", error: null, groups: [{ lag: 0 }, { lag: 12 }] };
  found.status.archive.failure = "access denied";
  const rows = jobs(found).map(({ label, state }) => `${label}: ${state}`);
  expect(rows.slice(0, 3)).toEqual([
    "Moving 3 groups: 40% copied",
    "Backfilling the events of 0.test: 42%",
    "Backfilling the events of 1.test: Paused",
  ]);
  expect(rows.slice(9)).toEqual([
    "2 more: ",
    "Backfill of 2 sites: Not possible: no archive",
    "Erasing a user of a.test: Deleting files · node 2 needs 150 MB of free disk space",
    "Mirror: 12 entries behind",
    "Archive: access denied",
  ]);
});

test.each([
  [1_000, "1 kB"],
  [150e6, "150 MB"],
  [12.54e9, "12.5 GB"],
  [2e12, "2 TB"],
])("%d bytes are %s", (count, text) => expect(formatBytes(count)).toBe(text));

test.each([
  [-5, "0 seconds ago"],
  [59_000, "59 seconds ago"],
  [3_700_000, "1 hour ago"],
])("%d milliseconds are %s", (milliseconds, text) => expect(formatAge(milliseconds)).toBe(text));
