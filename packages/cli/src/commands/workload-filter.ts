import { OperatorError } from "@ringwall/basics";
import {
  type FilterableWorkload,
  type FleetSnapshot,
  parseFilter,
  type WorkloadFilter,
} from "@ringwall/client";
import { LabelsError } from "@ringwall/labels";

/** Parses a workload filter. Throws OperatorError `usage` if it is invalid. */
export function parseFilterOption(text: string): WorkloadFilter {
  try {
    return parseFilter(text);
  } catch (error) {
    if (!(error instanceof LabelsError)) throw error;
    throw new OperatorError("usage", error.message, {
      hint: "write a filter such as 'app=web|api env=prod state=DEGRADED'; all keys must match",
    });
  }
}

/** Converts workloads to filter input, with an empty agent state because none was fetched. */
export function toFilterInput(estate: FleetSnapshot): readonly FilterableWorkload[] {
  return estate.workloads.map(({ workload: { id }, labels, mode }) => ({
    id,
    labels,
    mode,
    state: "",
  }));
}
