import { Graph, layout } from "@dagrejs/dagre";

export const NODE = { width: 136, height: 44 } as const;
const MARGIN = 24;

interface Point {
  readonly x: number;
  readonly y: number;
}

const ORIGIN: Point = { x: 0, y: 0 };

/** The positions of a map's parts, in pixels. */
export interface MapLayout {
  /** The y of the picture's upper edge, which can be negative. Its left edge is at 0. */
  readonly top: number;
  readonly width: number;
  readonly height: number;
  /** The top left corner of each node. */
  readonly corners: ReadonlyMap<string, Point>;
  /** The SVG path of each edge. */
  readonly paths: ReadonlyMap<string, string>;
}

/** An edge between two nodes. A heavier one is kept shorter and straighter. */
export interface Link {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly weight: number;
}

/** Places the nodes in layers, so that the heaviest links run from left to right. */
export function layOut(links: readonly Link[], nodeWidth: number = NODE.width): MapLayout {
  const graph = new Graph({ multigraph: true });
  graph.setGraph({
    rankdir: "LR",
    nodesep: 24,
    edgesep: 10,
    ranksep: 68,
    marginx: MARGIN,
  });
  const nodes = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
  for (const id of nodes) graph.setNode(id, { ...NODE, width: nodeWidth });
  const backward = backwardLinks(links);
  const ends = (link: Link) => (backward.has(link) ? [link.to, link.from] : [link.from, link.to]);
  for (const link of links) {
    if (link.from !== link.to) graph.setEdge(...ends(link), { weight: link.weight }, link.id);
  }
  layout(graph);
  const corners = new Map(
    nodes.map((id): [string, Point] => {
      const { x, y }: Point = graph.node(id);
      return [id, { x: x - nodeWidth / 2, y: y - NODE.height / 2 }];
    }),
  );
  const waypointsOf = (link: Link): Point[] => {
    if (link.from === link.to) return [];
    const points: Point[] = graph.edge(...ends(link), link.id).points;
    // Between its ends, dagre lists a point in each gap and a point in each layer, in turn.
    const between = points.slice(1, -1).filter((_, index) => index % 2 === 1);
    return backward.has(link) ? between.reverse() : between;
  };
  const pathOf = (link: Link): string =>
    link.from === link.to
      ? loop(corners.get(link.from) ?? ORIGIN, nodeWidth)
      : curve([graph.node(link.from), ...waypointsOf(link), graph.node(link.to)], nodeWidth);
  // The height that dagre reports covers only the nodes, but links also pass above and below them.
  const levels = [
    ...[...corners.values()].flatMap(({ y }) => [y, y + NODE.height]),
    ...links.flatMap(waypointsOf).map(({ y }) => y),
  ];
  const top = Math.min(0, ...levels) - MARGIN;
  const height = Math.max(0, ...levels) + MARGIN - top;
  const paths = new Map(links.map((link) => [link.id, pathOf(link)]));
  return { top, width: graph.graph().width, height, corners, paths };
}

/** Returns the links that close a cycle of heavier ones. They are drawn from right to left. */
function backwardLinks(links: readonly Link[]): Set<Link> {
  const successors = new Map<string, string[]>();
  const reaches = (from: string, to: string): boolean => {
    const found = new Set([from]);
    for (const node of found) for (const next of successors.get(node) ?? []) found.add(next);
    return found.has(to);
  };
  const backward = new Set<Link>();
  for (const link of [...links].sort((a, b) => b.weight - a.weight)) {
    if (reaches(link.to, link.from)) backward.add(link);
    else successors.set(link.from, [...(successors.get(link.from) ?? []), link.to]);
  }
  return backward;
}

/**
 * Returns a path from the side of one node to the side of another, given the centres of the nodes
 * and of the places between. It bends only between layers, so that it crosses no node.
 */
function curve(centres: readonly Point[], nodeWidth: number): string {
  const [first = ORIGIN, second = ORIGIN] = centres;
  const half = (Math.sign(second.x - first.x) * nodeWidth) / 2;
  // Keeps the two directions between neighbours apart.
  const shift = Math.sign(half) * 4;
  // Links leave a node at different heights, each towards its next stop.
  const port = (node: Point, towards: Point = node): number =>
    node.y + shift + Math.tanh((towards.y - node.y) / 120) * (NODE.height / 2 - 9);
  let at: Point = { x: first.x + half, y: port(first, second) };
  let path = `M${at.x},${at.y}`;
  for (const [index, centre] of centres.slice(1).entries()) {
    const isLast = index === centres.length - 2;
    const y = isLast ? port(centre, centres[index]) : centre.y;
    // The arrowhead needs a straight piece.
    const x = centre.x - half * (isLast ? 1.1 : 1);
    const middle = (at.x + x) / 2;
    const end = { x: isLast ? centre.x - half : centre.x + half, y };
    path += ` C${middle},${at.y} ${middle},${y} ${x},${y} H${end.x}`;
    at = end;
  }
  return path;
}

/** Returns a small arc on a node's top edge, for traffic within a group. */
function loop({ x, y }: Point, nodeWidth: number): string {
  return `M${x + nodeWidth - 42},${y} c0,-19 24,-19 24,0`;
}
