import { messageOf } from "@ringwall/basics";
import { matchesFilter, parseFilter, type WorkloadFilter } from "@ringwall/client";
import { DataUnavailableError } from "./cached-value.ts";
import type { FleetMember } from "./fleet-view.ts";

/** Maximum number of workloads in a list or matrix. */
export const MAX_WORKLOADS = 25_000;

/** A filter parsed from possibly incomplete input. */
export interface TypedFilter {
  /** The valid prefix of the input. Empty matches all workloads. */
  readonly text: string;
  readonly filter: WorkloadFilter;
  /** The parse error for the remaining input. Empty if there is none. */
  readonly problem: string;
}

const MATCH_ALL: WorkloadFilter = { selector: {}, words: [], without: [] };

/** Parses a filter as the user types, dropping trailing terms until the rest is valid. */
export function readFilter(text: string): TypedFilter {
  try {
    return { text, filter: parseFilter(text), problem: "" };
  } catch (error) {
    const problem = messageOf(error);
    const whole = text.replace(/\s*\S*$/, "");
    if (whole === text || whole === "") return { text: "", filter: MATCH_ALL, problem };
    return { ...readFilter(whole), problem };
  }
}

/** Returns the members that match a filter. */
export function filterMembers<Each extends FleetMember>(
  members: readonly Each[],
  filter: WorkloadFilter,
): Each[] {
  return members.filter((member) => matchesFilter(filter, member));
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
