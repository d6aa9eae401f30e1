// The parts of the operator API that the ring page uses.

/** The state of the ring as reported by one node. */
export interface RingSnapshot {
  status: Status;
  ring: Ring;
  erasures: Erasure[];
}

export type RingHealth = "well" | "settling" | "at_risk" | "stopped";

export interface Summary {
  condition: RingHealth;
  /** The most severe finding, as a sentence with advice. */
  text: string;
  also: string[];
  /** The data behind each sentence. Older nodes do not send it. */
  findings?: Finding[];
}

export type Finding =
  | { kind: "well"; nodes: number; replicas: number }
  | { kind: "silent"; nodes: number[]; nodes_all: number; groups_stopped: number; groups_all: number; can_spare_one: boolean }
  | { kind: "disk_full"; nodes: number[]; is_refused: boolean }
  | { kind: "few_replicas"; groups: number; groups_all: number }
  | { kind: "unsettled"; groups: number }
  /** `reason` is the error of the first node in `nodes`. Older nodes do not send `nodes`. */
  | { kind: "mirror_fails" | "archive_fails"; nodes?: readonly number[]; nodes_all?: number; reason: string };

/** The status of the node that served the request. */
export interface Status {
  summary: Summary;
  version: string;
  node: { id: number };
  archive: { location: string | null; failure: string | null };
  /** `null` if no mirror is configured. */
  mirror: { state: string; error: string | null; groups: { lag?: number | null }[] } | null;
  /** Backfills of the sites in groups that this node leads. */
  renewals: { waiting: number; refused: number; sites: { state: string; reason: string | null }[] };
}

export interface Ring {
  nodes: RingNode[];
  groups: Group[];
  plan: {
    /** The number of groups that are waiting to move. */
    waiting: number;
    /** The moves in progress. */
    moves: { nodes: { voter: boolean; percent: number | null }[] }[];
  };
  reprocessing?: GenerationBuild[];
}

export interface RingNode {
  id: number;
  state: "joining" | "active" | "draining" | "left";
  zone: string;
  /** Address for the other nodes, `host:port`. */
  peer: string;
  heard: boolean;
  silent_because: string | null;
  /** The time of the node's last status response, in RFC 3339 format. */
  answered?: string | null;
  health: "replaying" | "ready" | "draining" | "failed" | null;
  clock_offset_ms: number | null;
  disk_free_bytes?: number | null;
  disk_full?: boolean;
  leads: number;
  replicas: number;
  spool_files: number | null;
}

export interface Group {
  group: number;
  leader: number | null;
  /** The reason why the leader is unknown. */
  unknown: string | null;
  voters: number[];
  replicas: { node: number; lag: number | null }[];
  settled: boolean;
  lacks_replicas?: boolean;
}

/** A site whose history is being rebuilt. */
export interface GenerationBuild {
  site: string;
  why: "rules" | "erasure" | "upgrade";
  is_paused: boolean;
  is_complete: boolean;
  /** A fraction from 0 to 1. */
  progress: number;
}

export interface Erasure {
  site: string;
  what: "visitor" | "user" | "site";
  state: "looking" | "waiting" | "building" | "clearing" | "done" | "refused";
  nodes: { node: string; waits_for_free_bytes?: number }[];
}
