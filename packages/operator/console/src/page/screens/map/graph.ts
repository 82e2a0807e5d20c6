import {
  type FlowsAnswer,
  flowCellKey,
  type MatrixAnswer,
  type MatrixGroup,
  type OutsideDenial,
} from "../../../shared/matrix.ts";
import { flowMark } from "../flow-marks.tsx";

/** Limits above which a map is no longer readable. */
export const MAX_NODES = 30;
export const MAX_EDGES = 70;

/** `unknown`: allowed and not seen, but the flow record is incomplete or unavailable. */
export type EdgeKind = "denied" | "used" | "unused" | "unknown";

/** The order in which edges are kept when the map is full. */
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
  /** Number of edges beyond the limits. */
  readonly omitted: number;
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
  const nodes = new Map<string, MapNode>();
  const edges: MapEdge[] = [];
  for (const edge of all) {
    const added = new Set([edge.from.id, edge.to.id].filter((id) => !nodes.has(id)));
    if (edges.length === MAX_EDGES || nodes.size + added.size > MAX_NODES) continue;
    nodes.set(edge.from.id, edge.from).set(edge.to.id, edge.to);
    edges.push(edge);
  }
  return { nodes: [...nodes.values()], edges, omitted: all.length - edges.length };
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
