// The number of a log's lines with each outcome.

import type { ImportChunkReceipt } from "../../api/generated";

export interface ImportCounts extends ImportChunkReceipt {
  lines: number;
  /** Last lines that are still being written and are left for the next import. */
  unfinished: number;
  /** Lines that were imported by a request whose response was lost. */
  unreported: number;
}

export const noCounts: ImportCounts = {
  lines: 0,
  accepted: 0,
  duplicates: 0,
  unfinished: 0,
  unreported: 0,
  dropped: {},
  other_hosts: {},
  form: null,
  first_unread: null,
};

export function addRecords(a: Record<string, number>, b: Record<string, number>): Record<string, number> {
  const sums = new Map(Object.entries(a));
  for (const [name, count] of Object.entries(b)) sums.set(name, (sums.get(name) ?? 0) + count);
  return Object.fromEntries(sums);
}

export function addCounts(a: ImportCounts, more: Partial<ImportCounts>): ImportCounts {
  const b = { ...noCounts, ...more };
  return {
    lines: a.lines + b.lines,
    accepted: a.accepted + b.accepted,
    duplicates: a.duplicates + b.duplicates,
    unfinished: a.unfinished + b.unfinished,
    unreported: a.unreported + b.unreported,
    dropped: addRecords(a.dropped, b.dropped),
    other_hosts: addRecords(a.other_hosts, b.other_hosts),
    form: a.form ?? b.form,
    first_unread: a.first_unread ?? b.first_unread,
  };
}

/** Returns the entries of a record, largest count first. */
export const byCount = (counts: Record<string, number>): [string, number][] => Object.entries(counts).toSorted((a, b) => b[1] - a[1]);

/** Reasons that do not show that a log has page views of this site. */
const nonSiteReasons = ["other_host", "blank", "comment", "malformed", "not_a_pageview", "too_long"];

/** Returns the warning for a finished import, or `null` if it needs none. */
export function importWarning(counts: ImportCounts): "other_hosts" | "unparsed" | null {
  const dropped = (...reasons: string[]): number => reasons.reduce((sum, reason) => sum + (counts.dropped[reason] ?? 0), 0);
  const known = counts.duplicates + counts.unreported;
  const hasOwn = counts.accepted + known > 0 || Object.keys(counts.dropped).some((reason) => !nonSiteReasons.includes(reason));
  if (!hasOwn && dropped("other_host") > 0) return "other_hosts";
  return dropped("malformed", "too_long") * 4 > Math.max(0, counts.lines - known - dropped("blank", "comment")) * 3 ? "unparsed" : null;
}
