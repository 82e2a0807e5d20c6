import { Graph, layout } from "@dagrejs/dagre";

export const NODE = { width: 136, height: 44 } as const;
const MARGIN = 20;

interface Point {
  readonly x: number;
  readonly y: number;
}

/** The positions of a map's parts, in pixels. */
export interface MapLayout {
  readonly width: number;
  readonly height: number;
  /** The top left corner of each node. */
  readonly corners: ReadonlyMap<string, Point>;
  /** The SVG path of each edge. */
  readonly paths: ReadonlyMap<string, string>;
}

/** An edge's id and the ids of its two nodes. */
export type Link = readonly [id: string, from: string, to: string];

/** Places the nodes in layers from left to right, with few crossings. */
export function layOut(links: readonly Link[]): MapLayout {
  const graph = new Graph();
  graph.setGraph({
    rankdir: "LR",
    nodesep: 22,
    edgesep: 10,
    ranksep: 72,
    marginx: MARGIN,
    marginy: MARGIN,
    acyclicer: "greedy",
  });
  const nodes = [...new Set(links.flatMap(([, from, to]) => [from, to]))];
  for (const id of nodes) graph.setNode(id, { ...NODE });
  for (const [, from, to] of links) if (from !== to) graph.setEdge(from, to, {});
  layout(graph);
  const corners = new Map(
    nodes.map((id): [string, Point] => {
      const { x, y }: Point = graph.node(id);
      return [id, { x: x - NODE.width / 2, y: y - NODE.height / 2 }];
    }),
  );
  const paths = new Map(
    links.map(([id, from, to]) => {
      const corner = corners.get(from) ?? { x: 0, y: 0 };
      return [id, from === to ? loop(corner) : curve(graph.edge(from, to).points)];
    }),
  );
  const { width, height } = graph.graph();
  return { width, height, corners, paths };
}

/** Returns a smooth path from the first point to the last, which bends towards those between. */
function curve(points: readonly Point[]): string {
  return points
    .map(({ x, y }, index) => {
      const next = points[index + 1];
      if (index === 0) return `M${x},${y}`;
      if (next === undefined) return `L${x},${y}`;
      return `Q${x},${y} ${(x + next.x) / 2},${(y + next.y) / 2}`;
    })
    .join(" ");
}

/** Returns a small arc on a node's top edge, for traffic within a group. */
function loop({ x, y }: Point): string {
  return `M${x + NODE.width - 42},${y} c0,-19 24,-19 24,0`;
}
