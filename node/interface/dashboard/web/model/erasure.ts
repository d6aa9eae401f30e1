// The progress of erasing a person.

import type { ErasureDocument } from "../api/generated";

type Erasure = Pick<ErasureDocument, "state" | "built" | "nodes">;

export const isFinished = ({ state }: Erasure): boolean => state === "done" || state === "refused";

const locations = ["spool", "state", "archive", "mirror", "log", "store"] as const;

/** Returns a number from 0 to 1. The first half covers rebuilding the history, and the second half purging the disks. */
export function erasureProgress({ state, built, nodes }: Erasure): number {
  if (state === "looking") return 0.05;
  if (state === "waiting" || state === "building") return 0.1 + 0.4 * (built ?? 0);
  if (state !== "clearing") return 1;
  const purged = nodes.flatMap((node) => locations.filter((location) => node[location] !== null));
  return 0.5 + (0.5 * purged.length) / Math.max(1, nodes.length * locations.length);
}
