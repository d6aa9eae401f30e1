// The parts of the operator API that the ring page uses, selected from the generated types.

import type * as api from "./generated";
import type { View } from "./types";

/** The state of the ring as reported by one node. */
export interface RingSnapshot {
  status: Status;
  ring: Ring;
  erasures: Erasure[];
}

export type RingHealth = "well" | "settling" | "at_risk" | "stopped";
export type Summary = View<api.HealthSummaryDocument, "text" | "also", { condition: RingHealth; findings?: Finding[] }>;

type Failure = Extract<api.HealthFindingDocument, { reason: string }>;
/** Older nodes do not say which nodes fail to mirror or archive. */
export type Finding =
  Exclude<api.HealthFindingDocument, Failure> | View<Failure, "kind" | "reason", { nodes?: readonly number[]; nodes_all?: number }>;

type Mirror = View<api.MirrorDocument, "state" | "error", { groups: Pick<api.GroupMirrorDocument, "lag">[] }>;
type Backfills = View<api.BackfillsDocument, "waiting" | "refused", { sites: Pick<api.SiteBackfillDocument, "state" | "reason">[] }>;

/** The status of the node that served the request. */
export type Status = View<
  api.StatusDocument,
  "version",
  {
    summary: Summary;
    node: View<api.NodeUsageDocument, "id", { commit?: string }>;
    last_backup?: api.LastBackupDocument | null;
    archive: Pick<api.ArchiveHealthDocument, "location" | "failure">;
    mirror: Mirror | null;
    renewals: Backfills;
  }
>;

type Move = View<api.GroupMoveDocument, never, { nodes: Pick<api.MoveTargetDocument, "voter" | "percent">[] }>;
type Plan = View<api.RebalanceDocument, "waiting", { moves: Move[] }>;
export type Ring = View<api.RingDocument, never, { nodes: RingNode[]; groups: Group[]; plan: Plan; reprocessing?: GenerationBuild[] }>;

export type RingNode = View<
  api.RingNodeDocument,
  "id" | "state" | "zone" | "peer" | "heard" | "silent_because" | "clock_offset_ms" | "disk_full" | "leads" | "replicas" | "spool_files",
  Partial<Pick<api.RingNodeDocument, "answered" | "disk_free_bytes" | "version" | "commit">> & {
    health: "replaying" | "ready" | "draining" | "failed" | null;
  }
>;

export type Group = View<
  api.RingGroupDocument,
  "group" | "leader" | "unknown" | "voters" | "settled" | "lacks_replicas",
  { replicas: Pick<api.ReplicaDocument, "node" | "lag">[] }
>;

export type GenerationBuild = Pick<api.ActiveBuildDocument, "site" | "why" | "is_paused" | "is_complete" | "progress">;

export type Erasure = View<
  api.ErasureDocument,
  "site" | "what" | "state",
  { nodes: Pick<api.NodePurgeDocument, "node" | "waits_for_free_bytes">[] }
>;
