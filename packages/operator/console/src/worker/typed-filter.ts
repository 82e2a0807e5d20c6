import {
  type FilterableWorkload,
  filterWorkloads,
  needsStatus,
  nodeOfRecord,
  parseFilter,
} from "@ringwall/client";
import { DataUnavailableError, fieldProblemOf } from "./cached-value.ts";
import type { FleetMember, FleetView } from "./fleet-view.ts";

/** Maximum number of workloads in a list or matrix. */
export const MAX_WORKLOADS = 25_000;

/** A filter read from possibly incomplete input. */
export interface TypedFilter {
  /** The valid prefix of the input. Empty matches all workloads. */
  readonly text: string;
  /** The parse error for the remaining input. Empty if there is none. */
  readonly problem: string;
}

/** Reads a filter as the user types, dropping trailing terms until the rest is valid. */
export function readFilter(text: string): TypedFilter {
  try {
    parseFilter(text, []);
    return { text, problem: "" };
  } catch (error) {
    const problem = fieldProblemOf(error);
    const whole = text.replace(/\s*\S*$/, "");
    return { text: whole === text ? "" : readFilter(whole).text, problem };
  }
}

/** Returns a filter's parse error, or why it cannot be applied now. Empty if there is neither. */
export function filterProblem(fleetView: FleetView, typed: string): string {
  const { text, problem } = readFilter(typed);
  if (problem !== "" || fleetView.areStatesKnown || !testsAgents(fleetView, text)) return problem;
  return "the states and versions of agents are not known now";
}

/** Returns a cache key for the workloads that a filter matches. */
export function filterStamp(fleetView: FleetView, typed: string): string {
  return testsAgents(fleetView, readFilter(typed).text) ? fleetView.stamp : fleetView.rulesStamp;
}

function testsAgents(fleetView: FleetView, text: string): boolean {
  // The first test spares most filters a pass over the fleet.
  return (
    needsStatus(parseFilter(text, [])) &&
    needsStatus(parseFilter(text, filterableMembers(fleetView)))
  );
}

/** Returns `fleetView.members` with all the fields that filters match. */
export function filterableMembers(
  fleetView: FleetView,
): readonly (FleetMember & FilterableWorkload)[] {
  return fleetView.cached("filterable", fleetView.stamp, () => {
    const records = fleetView.estate?.records;
    return (fleetView.members ?? []).map((member) => ({
      ...member,
      addresses: member.effective?.workload.addresses ?? [],
      node: nodeOfRecord(records?.get(member.id)),
    }));
  });
}

/** Returns the members that match the valid part of a filter. */
export function filterMembers(fleetView: FleetView, typed: string): readonly FleetMember[] {
  return filterWorkloads(filterableMembers(fleetView), readFilter(typed).text);
}

/** Throws DataUnavailableError `too-large` if the count exceeds `MAX_WORKLOADS`. */
export function checkWorkloadLimit(workloads: number): void {
  if (workloads <= MAX_WORKLOADS) return;
  const [many, most] = [workloads, MAX_WORKLOADS].map((each) => each.toLocaleString("en"));
  throw new DataUnavailableError({
    kind: "too-large",
    message: `${many} workloads match; the console shows at most ${most}.`,
    hint: "Narrow the filter, for example with env=prod role=web.",
  });
}
