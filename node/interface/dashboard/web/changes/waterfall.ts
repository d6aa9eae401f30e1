// The geometry of a waterfall chart.

export interface Bar {
  value: number;
  /** The edges and the running total after the bar, in percent of the chart's width. */
  left: number;
  width: number;
  end: number;
}

/** Returns the bars for the earlier value, each effect, the unexplained rest, and the later value. */
export function waterfall(before: number, effects: number[], after: number): Bar[] {
  const levels = [0, before];
  for (const effect of effects) levels.push(levels.at(-1)! + effect);
  levels.push(after);
  const [lowest, highest] = [Math.min(...levels), Math.max(...levels)];
  const position = (level: number): number => ((level - lowest) / (highest - lowest || 1)) * 100;
  const bar = (from: number, to: number): Bar => ({
    value: to - from,
    left: position(Math.min(from, to)),
    width: Math.abs(position(to) - position(from)),
    end: position(to),
  });
  return [...levels.slice(1).map((level, at) => bar(levels[at]!, level)), bar(0, after)];
}
