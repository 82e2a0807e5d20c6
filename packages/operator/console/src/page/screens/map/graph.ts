import {
  type FlowsAnswer,
  flowCellKey,
  type MatrixAnswer,
  type MatrixGroup,
  type OutsideDenial,
} from "../../../shared/matrix.ts";
import { flowMark } from "../flow-marks.tsx";

/** Limits above which a whole map is no longer readable. */
export const MAX_NODES = 24;
export const MAX_EDGES = 70;
/** The callers of one group that are drawn, and likewise the groups that it calls. */
export const MAX_NEIGHBOURS = 10;

/** `unknown`: allowed and not seen, but the flow record is incomplete or unavailable. */
export type EdgeKind = "denied" | "used" | "unused" | "unknown";

/** The order of the edges. The first are drawn if not all fit. */
const PRIORITY: readonly EdgeKind[] = ["denied", "used", "unused", "unknown"];

/** A group of workloads or addresses. */
export interface MapNode {
  readonly id: string;
  readonly group: MatrixGroup;
}

/** Traffic from one group to another that was seen or is allowed. */
export interface MapEdge {
  readonly id: string;
  readonly from: MapNode;
  readonly to: MapNode;
  readonly kind: EdgeKind;
  readonly connections: number;
  readonly notAllowed: number;
  /** The ports that the rules allow, as display text. */
  readonly ports: string;
  /** Set for denied calls to the outside. */
  readonly outside?: OutsideDenial;
}

export interface TrafficGraph {
  readonly nodes: readonly MapNode[];
  /** Denied traffic first, then by number of connections. */
  readonly edges: readonly MapEdge[];
}

/** The part of a graph that is drawn. */
export interface MapView extends TrafficGraph {
  /** Set if it shows one group with its neighbours. */
  readonly centre?: MatrixGroup;
  /** All edges of what it shows, also those for which it has no room. */
  readonly listed: readonly MapEdge[];
}

export interface GraphOptions {
  /** True if sources and destinations have one filter, so that a row and a column are one group. */
  readonly isSymmetric: boolean;
  /** If false, sources that reach every group keep only their denied traffic. */
  readonly showsEverywhere: boolean;
  /** If false, only observed traffic is drawn. */
  readonly showsUnused: boolean;
}

/** Builds the map from the matrix and its observed flows. Groups without an edge are left out. */
export function trafficGraph(
  matrix: Pick<MatrixAnswer, "rows" | "columns" | "cells">,
  seen: FlowsAnswer | undefined,
  options: GraphOptions,
): TrafficGraph {
  const all = edgesOf(matrix, seen, options.isSymmetric)
    .filter(({ kind }) => options.showsUnused || kind === "denied" || kind === "used")
    .filter(
      ({ kind, from }) => options.showsEverywhere || kind === "denied" || !from.group.isEverywhere,
    )
    .sort(
      (a, b) =>
        PRIORITY.indexOf(a.kind) - PRIORITY.indexOf(b.kind) ||
        b.notAllowed - a.notAllowed ||
        b.connections - a.connections,
    );
  return graphOf(all);
}

function graphOf(edges: readonly MapEdge[]): TrafficGraph {
  const nodes = new Map(edges.flatMap(({ from, to }) => [from, to]).map((node) => [node.id, node]));
  return { nodes: [...nodes.values()], edges };
}

/** True if the whole graph can be read in one picture. */
export function fitsWhole({ nodes, edges }: TrafficGraph): boolean {
  return nodes.length <= MAX_NODES && edges.length <= MAX_EDGES;
}

/**
 * Returns the group `around` with its neighbours. Without such a group, it returns the whole graph if
 * that fits, and otherwise starts at the destination of the first edge.
 */
export function mapView(graph: TrafficGraph, around: string): MapView {
  const chosen = graph.nodes.find(({ group }) => group.key === around);
  const [first] = graph.edges;
  const start = first?.outside === undefined ? first?.to : first.from;
  const centre = (chosen ?? (fitsWhole(graph) ? undefined : start))?.group;
  if (centre === undefined) return { ...graph, listed: graph.edges };
  const isCentre = ({ group }: MapNode) => group.key === centre.key;
  const listed = graph.edges.filter(({ from, to }) => isCentre(from) || isCentre(to));
  const drawn = new Set([
    ...listed.filter(({ to }) => isCentre(to)).slice(0, MAX_NEIGHBOURS),
    ...listed.filter(({ from }) => isCentre(from)).slice(0, MAX_NEIGHBOURS),
  ]);
  return { ...graphOf(listed.filter((edge) => drawn.has(edge))), centre, listed };
}

function edgesOf(
  { rows, columns, cells }: Pick<MatrixAnswer, "rows" | "columns" | "cells">,
  seen: FlowsAnswer | undefined,
  isSymmetric: boolean,
): MapEdge[] {
  const nodeOf = (group: MatrixGroup, side: string): MapNode => ({
    id: JSON.stringify([isSymmetric ? "" : side, group.kind, group.key]),
    group,
  });
  const toOutside = (seen?.outbound?.outside ?? []).map((outside): MapEdge => {
    const connections = outside.ports.reduce((sum, each) => sum + each.connections, 0);
    return {
      id: flowCellKey(outside.from, outside.to),
      from: nodeOf(outside.from, "source"),
      to: nodeOf(outside.to, "destination"),
      kind: "denied",
      connections,
      notAllowed: connections,
      ports: "",
      outside,
    };
  });
  const inside = rows.flatMap((row, rowIndex) =>
    columns.flatMap((column, columnIndex): MapEdge[] => {
      const { verdict = "none", ports = "" } = cells[rowIndex]?.[columnIndex] ?? {};
      const id = flowCellKey(row, column);
      const counts = seen?.cells.get(id);
      const isAllowed = verdict === "all" || verdict === "some";
      const kind =
        flowMark(verdict, counts, seen?.isWhole === true)?.tone ??
        (isAllowed ? "unknown" : undefined);
      if (kind === undefined) return [];
      const deniedAtSource = counts?.deniedAtSource ?? 0;
      return [
        {
          id,
          from: nodeOf(row, "source"),
          to: nodeOf(column, "destination"),
          kind,
          connections: counts?.connections ?? 0,
          // A source that is not enforced and its destination both count the same connection.
          notAllowed: Math.max(counts?.notAllowed ?? 0, deniedAtSource),
          ports: isAllowed ? ports : "",
        },
      ];
    }),
  );
  return [...inside, ...toOutside];
}
