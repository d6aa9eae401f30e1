// The value axis of the chart.

import type { Kind } from "./format";

const headroom = 1.08;

/** Returns the ends of the axis for the lowest and highest value. The axis includes zero and is never empty. */
export function axisRange(lowest: number | null, highest: number | null, kind: Kind): [number, number] {
  if (kind === "percent") return [0, 100];
  if (kind === "rate") return [0, Math.min(100, Math.max(highest ?? 0, 1) * headroom)];
  return [Math.min(lowest ?? 0, 0) * headroom, Math.max(highest ?? 0, kind === "seconds" ? 30 : 4) * headroom];
}

/** Returns the allowed axis steps: whole numbers for counts, and round fractions of minutes and hours for durations. */
export function axisSteps(kind: Kind): number[] {
  if (kind === "percent") return [25, 50];
  if (kind === "rate") return [0.5, 1, 2, 5, 10, 25, 50];
  if (kind === "seconds") return [10, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14400, 43200, 86400];
  return Array.from({ length: 14 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat();
}
