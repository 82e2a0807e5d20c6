import type { ObservedFlow } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import type { FilterableWorkload } from "../filter/filter-terms.ts";
import { filterableFleet } from "../filter/filterable-fleet.ts";
import {
  addRecordedLabels,
  type FlowEnds,
  otherDirectionEnds,
  peerNeedsFleet,
  portMatcher,
  type RecordedLabels,
  recorderNeedsFleet,
  recorderSelector,
  withRecordedWorkloads,
} from "../filter/flow-filter.ts";
import { needsStatus, parseFilter } from "../filter/workload-filter.ts";
import { readFleet } from "../fleet/fleet.ts";
import { listStatus } from "../fleet/status.ts";
import type { Operator } from "../operator.ts";
import { flowTableOf } from "./flow-download.ts";
import { flowMatchers } from "./flow-matchers.ts";
import { flowRowKey } from "./flow-rows.ts";
import { listFlows, type RecordedFlows } from "./flows.ts";

/** A question for recorded flows. */
export interface FlowRequest extends FlowEnds {
  readonly port: string;
  readonly windowMs: number;
  /** The start of that window. */
  readonly sinceMs: number;
  readonly onlyNotAllowed: boolean;
  readonly outbound: boolean;
}

/** The records and gaps of the matching workloads, and the matching flows of each. */
interface FilteredFlows extends RecordedFlows {
  readonly workloads: readonly { readonly id: string; readonly flows: readonly ObservedFlow[] }[];
  /** The deleted workloads to which the filters cannot be applied. */
  readonly leftOut: ReadonlySet<string>;
  /** The fleet, and the deleted workloads that the records name. */
  readonly known: readonly FilterableWorkload[];
}

/** Reads the fleet, if the filters need it. Throws OperatorError, also for an invalid filter. */
export async function readFilterFleet(
  operator: Operator,
  { selector, peer }: FlowEnds,
  warn: (text: string) => void,
): Promise<readonly FilterableWorkload[]> {
  const isNeeded = recorderNeedsFleet(selector);
  if (!peerNeedsFleet(peer) && !isNeeded) return [];
  const filters = [selector, peer].map((text) => parseFilter(text, []));
  const statuses = filters.some(needsStatus) ? await listStatus(operator) : [];
  try {
    return filterableFleet(await readFleet(operator), statuses);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    // The flows name their peers, so a peer's id can be found while the registry is down.
    if (isNeeded || peer.includes("=")) throw error;
    warn(`--peer is matched without the registry, so not by node: ${error.message}`);
    return [];
  }
}

/** Fetches the flows that match a request. `fleet` comes from `readFilterFleet`. */
export async function readFilteredFlows(
  operator: Operator,
  request: FlowRequest,
  fleet: readonly FilterableWorkload[],
): Promise<FilteredFlows> {
  // An invalid port is refused before any flow is fetched.
  portMatcher(request.port);
  const selector = recorderSelector(request.selector);
  const found = await listFlows(operator, { ...request, selector });
  const labels: RecordedLabels = new Map();
  for (const record of found.records) addRecordedLabels(labels, record);
  const known = withRecordedWorkloads(fleet, labels);
  const { isRecorder, isWanted, leftOut: finder } = flowMatchers(request, known);
  const records = found.records.filter(({ workload }) => isRecorder(workload));
  const table = flowTableOf(request.outbound, found.records);
  const span = { sinceS: Math.floor(request.sinceMs / 1000) };
  const ids = [...table.workloads];
  return {
    records,
    known,
    leftOut: new Set([
      ...ids.flatMap((id) => finder.inFlows(id, () => table.flowsTo(id, span))),
      ...found.missing.map(({ workload }) => workload).filter(finder.isLeftOut),
    ]),
    missing: found.missing.filter(({ workload }) => isRecorder(workload)),
    workloads: ids.filter(isRecorder).map((id) => ({
      id,
      flows: [...table.flowsTo(id, span)].filter(isWanted),
    })),
  };
}

/** Denials that a list leaves out, because they were recorded in the other direction. */
export type OtherDenials = { readonly request: FlowRequest } & (
  | { readonly flows: number; readonly withoutEvidence: number }
  | { readonly error: string }
);

/** Counts the rows that a list of denials has in the other direction. Undefined for any other list. */
export async function countOtherDenials(
  operator: Operator,
  request: FlowRequest,
  fleet: readonly FilterableWorkload[],
  warn: (text: string) => void,
): Promise<OtherDenials[] | undefined> {
  if (!request.onlyNotAllowed) return undefined;
  const found: OtherDenials[] = [];
  for (const ends of otherDirectionEnds(request)) {
    const other = { ...request, ...ends, outbound: !request.outbound };
    try {
      const known = fleet.length > 0 ? fleet : await readFilterFleet(operator, other, warn);
      const { workloads, missing, leftOut } = await readFilteredFlows(operator, other, known);
      found.push({
        request: other,
        flows: workloads.reduce((sum, { flows }) => sum + new Set(flows.map(flowRowKey)).size, 0),
        withoutEvidence: new Set([...missing.map(({ workload }) => workload), ...leftOut]).size,
      });
    } catch (error) {
      if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
      return [...found, { request: other, error: error.message }];
    }
  }
  return found;
}
