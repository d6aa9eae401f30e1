// Maps a site's annotations to chart buckets.

import type { Annotation } from "../api/types";
import { isDay, type Range, wallClock } from "./dates";

/** Returns the annotation's time in the site's zone. An annotation for a whole day is at midnight. */
export const timeOf = ({ at }: Annotation, zone: string): string => (isDay(at) ? at + " 00:00:00" : wallClock(zone, new Date(at)));

/** Groups annotations by bucket index. */
export function notesAt(notes: Annotation[], labels: string[], range: Range, zone: string): Map<number, Annotation[]> {
  const found = new Map<number, Annotation[]>();
  for (const note of notes) {
    const time = timeOf(note, zone);
    const day = time.slice(0, 10);
    const at = day < range.from || day > range.to ? -1 : labels.findLastIndex((label) => label <= time);
    if (at >= 0) found.set(at, [...(found.get(at) ?? []), note]);
  }
  return found;
}
