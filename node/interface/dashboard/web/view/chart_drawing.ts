// The parts of the chart that are drawn directly on its canvas.

import type uPlot from "uplot";

/** Draws a dotted vertical line with a dot on top at each bucket index. */
export function drawMarkers({ ctx, bbox, valToPos }: uPlot, indexes: number[], colour: string): void {
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.fillStyle = colour;
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash([2, 4].map((length) => length * devicePixelRatio));
  for (const index of indexes) {
    const x = Math.round(valToPos(index, "x", true));
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    ctx.beginPath();
    ctx.arc(x, bbox.top, 4 * devicePixelRatio, 0, 2 * Math.PI);
    ctx.fill();
  }
  ctx.restore();
}

/** Fills the area between the lower and upper bounds. */
export function drawBand({ ctx, valToPos }: uPlot, lower: (number | null)[], upper: (number | null)[], colour: string): void {
  const edge = (values: (number | null)[]) => values.flatMap((value, at) => (value === null ? [] : [[at, Math.max(0, value)] as const]));
  ctx.save();
  ctx.fillStyle = colour;
  ctx.beginPath();
  for (const [at, value] of [...edge(upper), ...edge(lower).reverse()]) ctx.lineTo(valToPos(at, "x", true), valToPos(value, "y", true));
  ctx.fill();
  ctx.restore();
}

/** Draws a circle around an anomalous value. */
export function drawAnomaly({ ctx, valToPos }: uPlot, at: number, value: number, colour: string, background: string): void {
  ctx.save();
  ctx.strokeStyle = colour;
  ctx.fillStyle = background;
  ctx.lineWidth = 2 * devicePixelRatio;
  ctx.setLineDash([]);
  ctx.beginPath();
  ctx.arc(valToPos(at, "x", true), valToPos(value, "y", true), 4.5 * devicePixelRatio, 0, 2 * Math.PI);
  ctx.fill();
  ctx.stroke();
  ctx.restore();
}

export function fillGradient(self: uPlot, from: string, to: string): CanvasGradient | string {
  const { top, height } = self.bbox;
  if (!Number.isFinite(top) || !Number.isFinite(height)) return from;
  const gradient = self.ctx.createLinearGradient(0, top, 0, top + height);
  gradient.addColorStop(0, from);
  gradient.addColorStop(1, to);
  return gradient;
}

/** The widest bar, in CSS pixels. */
const barWidthMax = 36;

/** Draws a bar for each value. `from` and `to` are its edges as fractions of the space for bars, where -0.5 to 0.5 is all of it. */
export function drawBars({ ctx, valToPos }: uPlot, values: (number | null)[], colour: string, [from, to]: [number, number]): void {
  const space = Math.min(0.76 * (valToPos(1, "x", true) - valToPos(0, "x", true)), barWidthMax * devicePixelRatio);
  const zero = valToPos(0, "y", true);
  ctx.save();
  ctx.fillStyle = colour;
  for (const [at, value] of values.entries()) {
    if (!value) continue;
    const left = Math.round(valToPos(at, "x", true) + from * space);
    ctx.fillRect(left, zero, Math.max(1, Math.round((to - from) * space)), valToPos(value, "y", true) - zero);
  }
  ctx.restore();
}

/** Fills the background of the buckets with these indexes. */
export function shadeBuckets({ ctx, bbox, valToPos }: uPlot, indexes: number[], colour: string): void {
  const edge = (at: number): number => Math.round(Math.min(bbox.left + bbox.width, Math.max(bbox.left, valToPos(at, "x", true))));
  ctx.save();
  ctx.fillStyle = colour;
  for (const at of indexes) ctx.fillRect(edge(at - 0.5), bbox.top, edge(at + 0.5) - edge(at - 0.5), bbox.height);
  ctx.restore();
}
