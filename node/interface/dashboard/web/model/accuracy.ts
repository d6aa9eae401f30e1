// Reads the accuracy of a report or an analysis from its metadata.

import type { Answer } from "../api/types";

export type Accuracy = Partial<Pick<Answer["meta"], "is_exact" | "notes" | "unlisted_events">>;

/** Returns whether a number of the response may differ from an exact count. */
export function isApproximate(meta: Accuracy): boolean {
  // An analysis has no `is_exact`, and its only note is about folded values.
  return meta.is_exact === undefined ? !!meta.notes?.length : !meta.is_exact;
}
