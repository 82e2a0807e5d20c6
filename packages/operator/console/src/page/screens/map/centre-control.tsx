import { formatCount } from "../../components/numbers.ts";
import { groupName } from "../matrix-table.tsx";
import { stepTo } from "./diagram.tsx";
import { fitsWhole, type MapView, type TrafficGraph } from "./graph.ts";

interface CentreControlProps {
  readonly graph: TrafficGraph;
  readonly view: MapView;
  readonly by: string;
}

/** Chooses the group that the map shows with its neighbours, and says what that leaves out. */
export function CentreControl({ graph, view, by }: CentreControlProps) {
  const { centre, edges, listed } = view;
  const denied = graph.edges.filter(({ kind }) => kind === "denied");
  const withDenied = new Set(denied.flatMap(({ from, to }) => [from.group.key, to.group.key]));
  const names = new Map(graph.nodes.map(({ group }) => [group.key, groupName(group, by)]));
  const choices = [...names].sort(([, a], [, b]) => a.localeCompare(b, "en", { numeric: true }));
  const elsewhere = denied.filter((edge) => !listed.includes(edge));
  const undrawn = listed.length - edges.length;
  return (
    <div class="controls centre">
      <label>
        <span class="caption">Show</span>
        <select value={centre?.key ?? ""} onChange={(event) => stepTo(event.currentTarget.value)}>
          {fitsWhole(graph) ? <option value="">all groups</option> : null}
          {choices.map(([key, name]) => (
            <option key={key} value={key}>
              {name} and its neighbours{withDenied.has(key) ? " (denied traffic)" : ""}
            </option>
          ))}
        </select>
      </label>
      {centre === undefined ? null : (
        <p class="caption">
          One of {formatCount(names.size, "group")}. Choose a neighbour to step there.
          {undrawn === 0 ? null : ` Only in the table: ${formatCount(undrawn, "less busy edge")}.`}
          {elsewhere.length === 0 ? null : (
            <span class="warn"> Elsewhere: {formatCount(elsewhere.length, "denied edge")}.</span>
          )}
        </p>
      )}
    </div>
  );
}
