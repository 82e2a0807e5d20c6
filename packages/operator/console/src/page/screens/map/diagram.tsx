import { useMemo, useState } from "preact/hooks";
import { groupingName, type MatrixGroup, OUTSIDE_PREFIX } from "../../../shared/matrix.ts";
import { formatCount, formatNumber } from "../../components/numbers.ts";
import { updateViewState, viewState } from "../../view-state.ts";
import { groupName } from "../matrix-table.tsx";
import type { EdgeKind, MapEdge, MapNode, MapView } from "./graph.ts";
import { type Link, layOut, NODE } from "./layout.ts";

/** A box grows with its name, such as `nextcloud/notify-push`, and with its captions. In pixels. */
const BOX = { perLetter: 8, perCaptionLetter: 6, padding: 10, maxWidth: 280 } as const;

export const EDGE_NAMES: Readonly<Record<EdgeKind, string>> = {
  denied: "denied or would be denied",
  used: "allowed and seen",
  unused: "allowed but unused",
  unknown: "allowed, use not known",
};

/** Opens the panel of an edge. */
export function selectEdge({ from, to }: MapEdge): void {
  updateViewState({ from: from.group.key, to: to.group.key, group: "" });
}

/** Shows a group with its neighbours, or for "", the whole map. */
export function stepTo(around: string): void {
  updateViewState({ around, group: "", from: "", to: "" });
}

/** The map as a picture. The table below it offers the same edges to the keyboard. */
export function Diagram({ graph, by }: { readonly graph: MapView; readonly by: string }) {
  const [pointed, setPointed] = useState("");
  // Sorted, and weighted by order of magnitude, so that the picture stays in place as counts grow.
  const links = graph.edges
    .map(
      ({ id, from, to, connections }): Link => ({
        id,
        from: from.id,
        to: to.id,
        weight: String(connections).length,
      }),
    )
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const widths = Object.fromEntries(graph.nodes.map(({ id, group }) => [id, boxWidth(group, by)]));
  const { top, width, height, boxes, paths } = useMemo(
    () => layOut(links, widths),
    [JSON.stringify([links, widths])],
  );
  const selected = viewState.value;
  const isHighlighted = ({ from, to }: MapEdge) => {
    if (pointed !== "") return from.id === pointed || to.id === pointed;
    if (selected.group) return from.group.key === selected.group || to.group.key === selected.group;
    return !selected.from || (from.group.key === selected.from && to.group.key === selected.to);
  };
  return (
    <div class="diagram">
      <svg viewBox={`0 ${top} ${width} ${height}`} style={{ "--width": `${width}px` }}>
        <title>{`Traffic between groups by ${groupingName(by)}`}</title>
        <defs>
          {Object.keys(EDGE_NAMES).map((kind) => (
            <Arrowhead key={kind} kind={kind} />
          ))}
        </defs>
        {/* Reversed, so that denied traffic is drawn on top. */}
        {[...graph.edges].reverse().map((edge) => (
          <g
            key={edge.id}
            class={`edge ${edge.kind}${isHighlighted(edge) ? "" : " faded"}`}
            onPointerUp={() => selectEdge(edge)}
          >
            <title>{`${groupName(edge.from.group, by)} → ${groupName(edge.to.group, by)}: ${EDGE_NAMES[edge.kind]}`}</title>
            <path class="target" d={paths.get(edge.id)} />
            <path class="line" d={paths.get(edge.id)} marker-end={`url(#arrow-${edge.kind})`} />
          </g>
        ))}
        {graph.nodes.map((node) => (
          <foreignObject key={node.id} {...NODE} {...boxes.get(node.id)}>
            <NodeButton node={node} by={by} centre={graph.centre} point={setPointed} />
          </foreignObject>
        ))}
      </svg>
    </div>
  );
}

function Arrowhead({ kind }: { readonly kind: string }) {
  return (
    <marker
      id={`arrow-${kind}`}
      class={`edge ${kind}`}
      markerUnits="userSpaceOnUse"
      markerWidth="8"
      markerHeight="8"
      refX="7"
      refY="4"
      orient="auto"
    >
      <path d="M0,0 L8,4 L0,8 z" />
    </marker>
  );
}

interface NodeButtonProps {
  readonly node: MapNode;
  readonly by: string;
  readonly centre: MatrixGroup | undefined;
  /** Called with the node's id while it has the pointer or the focus, and with "" afterwards. */
  readonly point: (id: string) => void;
}

function NodeButton({ node: { id, group }, by, centre, point }: NodeButtonProps) {
  const isNeighbour = centre !== undefined && centre.key !== group.key;
  return (
    <button
      type="button"
      class={`node${group.kind === "addresses" ? " outside" : ""}${centre?.key === group.key ? " centre" : ""}`}
      title={groupName(group, by)}
      aria-pressed={viewState.value.group === group.key}
      onClick={() =>
        isNeighbour ? stepTo(group.key) : updateViewState({ group: group.key, from: "", to: "" })
      }
      onPointerEnter={() => point(id)}
      onPointerLeave={() => point("")}
      onFocus={() => point(id)}
      onBlur={() => point("")}
    >
      <strong>{boxName(group, by)}</strong>{" "}
      {group.parts ? <span>{group.parts.environment} </span> : null}
      <span>{describeGroup(group)}</span>
    </button>
  );
}

function boxWidth(group: MatrixGroup, by: string): number {
  const caption = Math.max(group.parts?.environment.length ?? 0, describeGroup(group).length);
  const text = Math.max(boxName(group, by).length * BOX.perLetter, caption * BOX.perCaptionLetter);
  return Math.min(Math.max(NODE.width, 2 * Math.ceil((text + BOX.padding) / 2)), BOX.maxWidth);
}

/** A box has its environment in the second line. */
function boxName(group: MatrixGroup, by: string): string {
  return group.parts?.group ?? groupName(group, by);
}

/** Says how large a group is and how much of it is enforced. */
export function describeGroup({ key, kind, size, open }: MatrixGroup): string {
  if (key.startsWith(OUTSIDE_PREFIX)) return "outside the fleet";
  if (kind === "addresses") return "addresses";
  if (size > 0 && open === size) return formatCount(size, "workload");
  return `${formatNumber(size - open)} of ${formatNumber(size)} enforced`;
}
