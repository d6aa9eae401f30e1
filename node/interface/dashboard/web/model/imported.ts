// Imported daily totals: the buckets that contain them, and the reports that had to leave them out.

import type { Answer } from "../api/types";
import type { Range } from "./dates";

/** Returns the indexes of the buckets that contain an imported day of `range`. `runs` are inclusive ranges of days. */
export function importedBuckets(labels: string[], range: Range, runs: string[][]): number[] {
  const within = runs.filter(([first = "", last = ""]) => first <= range.to && last >= range.from);
  return labels.flatMap((start, at) => {
    const next = labels[at + 1];
    return within.some(([first = "", last = ""]) => last >= start && (next === undefined || first < next)) ? [at] : [];
  });
}

/** Returns why imported days are missing from the responses, or `null` if none are. The first response is the main one. */
export function importGap(responses: (Answer | null | undefined)[]): "query" | "interval" | "partial" | null {
  const reason = responses[0]?.meta.imports_skip_reason;
  if (reason === "unsupported_interval") return "interval";
  if (reason && !responses.some((response) => response?.meta.imports_included)) return "query";
  return responses.some((response) => response?.meta.imports_warning) ? "partial" : null;
}
