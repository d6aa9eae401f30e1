// The geometry of a flow diagram. Horizontal positions are column indexes, and vertical ones are pixels.

import type { JourneyLink, JourneyNode, JourneysResult } from "../../api/generated";

/** The height of a bar that all visits pass. */
const fullHeight = 260;
/** The space that the two lines of a label need. */
export const labelHeight = 48;
const gap = 8;

export interface Box extends JourneyNode {
  index: number;
  column: number;
  top: number;
  height: number;
}

export interface Ribbon extends JourneyLink {
  column: number;
  fromTop: number;
  toTop: number;
  height: number;
}

export function layOut({ visits, nodes, links }: JourneysResult) {
  const scale = fullHeight / Math.max(1, visits);
  const depths = [...new Set(nodes.map(({ depth }) => depth))];
  const bottoms = depths.map(() => 0);
  const boxes = nodes.map((node, index): Box => {
    const [column, height] = [depths.indexOf(node.depth), node.visits * scale];
    return { ...node, index, column, height, top: take(bottoms, column, Math.max(height, labelHeight) + gap) };
  });
  const [outgoing, incoming] = [boxes.map(({ top }) => top), boxes.map(({ top }) => top)];
  // In this order, the ribbons of one box do not cross each other.
  const ribbons = links
    .toSorted((a, b) => a.from - b.from || a.to - b.to)
    .map((link): Ribbon => {
      const height = link.visits * scale;
      return {
        ...link,
        height,
        column: boxes[link.from]!.column,
        fromTop: take(outgoing, link.from, height),
        toTop: take(incoming, link.to, height),
      };
    });
  return { depths, boxes, ribbons, height: Math.max(0, ...bottoms) };
}

/** Returns the next free position of a stack, and advances it by `size`. */
function take(positions: number[], at: number, size: number): number {
  const position = positions[at]!;
  positions[at] = position + size;
  return position;
}

/** Returns the SVG outline of a ribbon. */
export function ribbonPath({ column: left, fromTop, toTop, height }: Ribbon): string {
  const [middle, right, thickness] = [left + 0.6, left + 1, Math.max(0.5, height)];
  const [fromBottom, toBottom] = [fromTop + thickness, toTop + thickness];
  return `M${left} ${fromTop}C${middle} ${fromTop} ${middle} ${toTop} ${right} ${toTop}V${toBottom}C${middle} ${toBottom} ${middle} ${fromBottom} ${left} ${fromBottom}Z`;
}
