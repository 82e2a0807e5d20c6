import type { FlowGroup } from "@ringwall/wire";
import { type MatrixGroup, OUTSIDE_PREFIX } from "../../shared/matrix.ts";

/** Destinations beyond this number share one node on the map. */
const MAX_DESTINATIONS = 8;

/** A destination outside the fleet, and the groups of flows to it. */
export interface OutsideDestination {
  readonly column: MatrixGroup;
  /** A filter for the remote end of these flows. Empty for merged destinations. */
  readonly peer: string;
  readonly groups: readonly FlowGroup[];
}

/** Sorts denied flows to the outside by destination, the most denied first, and merges the rest. */
export function outsideDestinations(
  denied: readonly FlowGroup[],
  addressGroups: readonly string[],
): OutsideDestination[] {
  const sum = (groups: readonly FlowGroup[]) =>
    groups.reduce((total, { notAllowed }) => total + Number(notAllowed), 0);
  const sorted = [...Map.groupBy(denied, ({ callee: [name = ""] }) => name)].sort(
    ([, a], [, b]) => sum(b) - sum(a),
  );
  const named = sorted.length > MAX_DESTINATIONS ? MAX_DESTINATIONS - 1 : MAX_DESTINATIONS;
  const destinations = sorted.slice(0, named).map(([name, groups]) => ({
    column: columnOf(name.replace(/^([^:]*)\/32$|^(.*)\/128$/, "$1$2"), 1),
    peer: addressGroups.includes(name) ? `group:${name}` : name,
    groups,
  }));
  const rest = sorted.slice(named);
  if (rest.length === 0) return destinations;
  const column = columnOf(`${rest.length} others`, rest.length);
  return [...destinations, { column, peer: "", groups: rest.flatMap(([, groups]) => groups) }];
}

function columnOf(name: string, groups: number): MatrixGroup {
  const key = OUTSIDE_PREFIX + name;
  return { key, kind: "addresses", groups, size: 0, cidrs: [], open: 0, isEverywhere: false };
}
