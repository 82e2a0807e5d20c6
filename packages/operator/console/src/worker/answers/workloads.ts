import { shownState } from "@ringwall/client";
import type { Queries } from "../../shared/queries.ts";
import type { WorkloadsAnswer } from "../../shared/workloads.ts";
import { type FleetMember, type FleetView, rowOf } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";
import { checkWorkloadLimit, filterMembers, filterProblem } from "../typed-filter.ts";
import { isContainer } from "./grouping.ts";

const MAX_SHORT_ID = 16;

/**
 * Returns one page of the workload list, or undefined until the registry is loaded. Throws DataUnavailableError
 * if the registry cannot be read, or too many workloads match.
 */
export function workloadsAnswer(
  live: LiveFleet,
  fleetView: FleetView,
  { filter: text, from, count }: Queries["workloads"]["ask"],
): WorkloadsAnswer | undefined {
  live.workloads.throwIfUnread();
  const { members } = fleetView;
  if (members === undefined) return undefined;
  const matched = fleetView.cached("matched", `${fleetView.stamp} ${text}`, () =>
    filterMembers(fleetView, text),
  );
  checkWorkloadLimit(matched.length);
  return {
    total: members.length,
    isReading: live.isReading,
    matched: matched.length,
    hasLongIds: members.some((member) => isContainer(member) || member.id.length > MAX_SHORT_ID),
    states: fleetView.areStatesKnown ? stateCounts(matched) : undefined,
    filterProblem: filterProblem(fleetView, text),
    from,
    rows: matched.slice(from, from + count).map(rowOf),
  };
}

function stateCounts(members: readonly FleetMember[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const state of members.map(shownState)) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}
