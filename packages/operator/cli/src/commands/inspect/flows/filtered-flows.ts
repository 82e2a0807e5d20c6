import { FlowTable, type ObservedFlow } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  addRecordedLabels,
  type FilterableWorkload,
  type FlowEnds,
  filterableFleet,
  leftOutFinder,
  leftOutText,
  listFlows,
  listStatus,
  needsStatus,
  parseFilter,
  partWordNotes,
  peerMatcher,
  peerNeedsFleet,
  portMatcher,
  type RecordedFlows,
  type RecordedLabels,
  readFleet,
  recorderMatcher,
  recorderNeedsFleet,
  recorderSelector,
  withRecordedWorkloads,
} from "@ringwall/client";
import type { Out } from "../../../output/out.ts";
import type { Session } from "../../../session.ts";

/** The flows that `ringwall flows` was asked for. */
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
  { operator, out }: Session,
  { selector, peer }: FlowEnds,
): Promise<readonly FilterableWorkload[]> {
  const isNeeded = recorderNeedsFleet(selector);
  if (!peerNeedsFleet(peer) && !isNeeded) return [];
  const client = await operator();
  const filters = [selector, peer].map((text) => parseFilter(text, []));
  const statuses = filters.some(needsStatus) ? await listStatus(client) : [];
  try {
    return filterableFleet(await readFleet(client), statuses);
  } catch (error) {
    if (!(error instanceof OperatorError) || error.code === "interrupted") throw error;
    // The flows name their peers, so a peer's id can be found while the registry is down.
    if (isNeeded || peer.includes("=")) throw error;
    out.warn(`--peer is matched without the registry, so not by node: ${error.message}`);
    return [];
  }
}

/** Fetches the flows that match a request. `fleet` comes from `readFilterFleet`. */
export async function readFilteredFlows(
  { operator }: Session,
  request: FlowRequest,
  fleet: readonly FilterableWorkload[],
): Promise<FilteredFlows> {
  const isPort = portMatcher(request.port);
  const selector = recorderSelector(request.selector);
  const found = await listFlows(await operator(), { ...request, selector });
  const labels: RecordedLabels = new Map();
  for (const record of found.records) addRecordedLabels(labels, record);
  const known = withRecordedWorkloads(fleet, labels);
  const isRecorder = recorderMatcher(request.selector, known);
  const isPeer = peerMatcher(request.peer, known);
  const records = found.records.filter(({ workload }) => isRecorder(workload));
  const table = new FlowTable(request.outbound ? "outbound" : "inbound");
  for (const record of found.records) table.put(record);
  const span = { sinceS: Math.floor(request.sinceMs / 1000) };
  const finder = leftOutFinder(request, known);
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
      flows: [...table.flowsTo(id, span)].filter((flow) => isPeer(flow) && isPort(flow)),
    })),
  };
}

/** Says on stderr which words were read as part of an id, and how many workloads were left out. */
export function explainFilters(
  out: Out,
  { selector, peer }: FlowEnds,
  known: readonly FilterableWorkload[],
  leftOut = 0,
): void {
  const notes = [selector, peer].flatMap((text) =>
    partWordNotes(text, known, { areIdsExact: true }),
  );
  for (const note of new Set(notes)) out.note(note);
  if (leftOut > 0) out.warn(leftOutText(leftOut));
}
