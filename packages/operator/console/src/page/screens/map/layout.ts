import { Graph, layout } from "@dagrejs/dagre";

/** A node's height, and its least width. */
export const NODE = { width: 100, height: 56 } as const;
const MARGIN = 20;

interface Point {
  readonly x: number;
  readonly y: number;
}

interface Box extends Point {
  readonly width: number;
}

const ORIGIN: Point = { x: 0, y: 0 };

/** The positions of a map's parts, in pixels. */
export interface MapLayout {
  /** The y of the picture's upper edge, which can be negative. Its left edge is at 0. */
  readonly top: number;
  readonly width: number;
  readonly height: number;
  /** The top left corner of each node, and its width, which is that of its layer. */
  readonly boxes: ReadonlyMap<string, Box>;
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
export function layOut(
  links: readonly Link[],
  widths: Readonly<Record<string, number>> = {},
): MapLayout {
  const graph = new Graph({ multigraph: true });
  graph.setGraph({
    rankdir: "LR",
    nodesep: 24,
    edgesep: 10,
    ranksep: 42,
    marginx: MARGIN,
  });
  const nodes = [...new Set(links.flatMap(({ from, to }) => [from, to]))];
  for (const id of nodes) graph.setNode(id, { ...NODE, width: widths[id] ?? NODE.width });
  const backward = backwardLinks(links);
  const ends = (link: Link) => (backward.has(link) ? [link.to, link.from] : [link.from, link.to]);
  for (const link of links) {
    if (link.from !== link.to) graph.setEdge(...ends(link), { weight: link.weight }, link.id);
  }
  layout(graph);
  const layers = new Map<number, number>();
  for (const { x, width } of nodes.map((id): Box => graph.node(id)))
    layers.set(x, Math.max(width, layers.get(x) ?? 0));
  const widthAt = ({ x }: Point): number => layers.get(x) ?? 0;
  const boxes = new Map(
    nodes.map((id): [string, Box] => {
      const centre: Point = graph.node(id);
      const width = widthAt(centre);
      return [id, { x: centre.x - width / 2, y: centre.y - NODE.height / 2, width }];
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
      ? loop(boxes.get(link.from) ?? { ...ORIGIN, ...NODE })
      : curve([graph.node(link.from), ...waypointsOf(link), graph.node(link.to)], widthAt);
  // The height that dagre reports covers only the nodes, but links also pass above and below them.
  const levels = [
    ...[...boxes.values()].flatMap(({ y }) => [y, y + NODE.height]),
    ...links.flatMap(waypointsOf).map(({ y }) => y),
  ];
  const top = Math.min(0, ...levels) - MARGIN;
  const height = Math.max(0, ...levels) + MARGIN - top;
  const paths = new Map(links.map((link) => [link.id, pathOf(link)]));
  return { top, width: graph.graph().width, height, boxes, paths };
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
function curve(centres: readonly Point[], widthAt: (centre: Point) => number): string {
  const [first = ORIGIN, second = ORIGIN] = centres;
  const direction = Math.sign(second.x - first.x);
  const halfAt = (centre: Point): number => (direction * widthAt(centre)) / 2;
  // Keeps the two directions between neighbours apart.
  const shift = direction * 4;
  // Links leave a node at different heights, each towards its next stop.
  const port = (node: Point, towards: Point = node): number =>
    node.y + shift + Math.tanh((towards.y - node.y) / 120) * (NODE.height / 2 - 9);
  let at: Point = { x: first.x + halfAt(first), y: port(first, second) };
  let path = `M${at.x},${at.y}`;
  for (const [index, centre] of centres.slice(1).entries()) {
    const isLast = index === centres.length - 2;
    const y = isLast ? port(centre, centres[index]) : centre.y;
    const half = halfAt(centre);
    // The arrowhead needs a straight piece.
    const x = centre.x - half - (isLast ? direction * 7 : 0);
    const middle = (at.x + x) / 2;
    const end = { x: isLast ? centre.x - half : centre.x + half, y };
    path += ` C${middle},${at.y} ${middle},${y} ${x},${y} H${end.x}`;
    at = end;
  }
  return path;
}

/** Returns a small arc on a node's top edge, for traffic within a group. */
function loop({ x, y, width }: Box): string {
  return `M${x + width - 42},${y} c0,-19 24,-19 24,0`;
}
