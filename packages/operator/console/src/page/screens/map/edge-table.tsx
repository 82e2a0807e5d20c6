import { formatNumber } from "../../components/numbers.ts";
import { groupName } from "../matrix-table.tsx";
import { EDGE_NAMES, selectEdge } from "./diagram.tsx";
import type { EdgeKind, MapEdge } from "./graph.ts";

/** A short line in the style of an edge, and the name of its kind. */
export function EdgeSample({ kind }: { readonly kind: EdgeKind }) {
  return (
    <span class="edge-sample">
      <svg class={`edge ${kind}`} width="26" height="8" aria-hidden="true">
        <path class="line" d="M0,4 H26" />
      </svg>
      {EDGE_NAMES[kind]}
    </span>
  );
}

/** Lists the map's edges with their counts. */
export function EdgeTable(props: { readonly edges: readonly MapEdge[]; readonly by: string }) {
  const { edges, by } = props;
  return (
    <table class="plain-table edges">
      <thead>
        <tr>
          <th scope="col">Source → destination</th>
          <th scope="col">Traffic</th>
          <th scope="col" class="optional">
            Allowed ports
          </th>
          <th scope="col" class="number optional">
            Connections
          </th>
          <th scope="col" class="number">
            Not allowed
          </th>
        </tr>
      </thead>
      <tbody>
        {edges.map((edge) => (
          <tr key={edge.id} data-kind={edge.kind}>
            <td>
              <button type="button" class="plain" onClick={() => selectEdge(edge)}>
                {groupName(edge.from.group, by)} → {groupName(edge.to.group, by)}
              </button>
            </td>
            <td>
              <EdgeSample kind={edge.kind} />
            </td>
            <td class="optional">{edge.ports}</td>
            <td class="number optional">
              {edge.connections ? formatNumber(edge.connections) : ""}
            </td>
            <td class="number">{edge.notAllowed ? formatNumber(edge.notAllowed) : ""}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
