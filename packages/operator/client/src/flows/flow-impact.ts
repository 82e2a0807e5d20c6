import { create } from "@bufbuild/protobuf";
import {
  type ConnectionChange,
  checkFlowsSync,
  closingWorkloads,
  encodeFlowCheck,
  type FlowDirection,
  FlowTable,
  onlyFallbacks,
  protocolOf,
  recordedPort,
} from "@ringwall/analysis";
import { containsTraffic } from "@ringwall/policy";
import {
  type BrokenFlow,
  type CheckFlowsResponse,
  FlowCheckVerdict,
  type FlowFile,
  FlowFileSchema,
  type FlowGap,
  FlowGapKind,
  FlowGapSchema,
  type FlowRecord,
  type MissingEvidence,
} from "@ringwall/wire";
import type { BeforeAfter } from "../change/before-after.ts";
import type { Change } from "../change/change.ts";
import { prepareCommitRequest } from "../change/commit.ts";
import { withSizeLimitError } from "../change/connection-effect.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { listFlows, namespacesSelector } from "./flows.ts";
import { mergeBrokenFlows } from "./merge-broken-flows.ts";

/** The result of checking a change against observed flows. */
export interface FlowImpact {
  readonly answer: CheckFlowsResponse;
  /** Start and end of the checked window, in Unix seconds. */
  readonly sinceS: number;
  readonly untilS: number;
}

/** Observed traffic on connections that a change closes. */
export interface ObservedTraffic {
  readonly connections: number;
  /** Time of the latest flow, in Unix seconds. */
  readonly lastS: number;
  /** True if the response was truncated, so `connections` is a lower bound. */
  readonly isLeast: boolean;
}

/** The default window of a check against observed flows. */
export const WEEK_MS = 7 * 86_400_000;
const CHECK_TIMEOUT_MS = 30_000;

/**
 * Asks the flow-keepers which flows of the last `windowMs` (default 7 days) a change would deny.
 * `weakened` lists hosts that the author explicitly takes out of enforced mode. Uploads the
 * change's blobs, as a dry run does. Throws OperatorError.
 */
export async function checkFlowImpact(
  operator: Operator,
  change: Change,
  weakened: readonly string[],
  nowMs: number,
  windowMs = WEEK_MS,
): Promise<FlowImpact> {
  const draft = await prepareCommitRequest(operator, change, weakened);
  const answer = await operator.call(
    "flow.check",
    { draft, withinMs: BigInt(windowMs) },
    { timeoutMs: CHECK_TIMEOUT_MS },
  );
  const untilS = Math.floor(nowMs / 1_000);
  const sinceS = untilS - Math.ceil(windowMs / 1_000);
  return { answer: mergeBrokenFlows(unwrapResponse("flow.check", answer)), sinceS, untilS };
}

/**
 * Checks a change against flows that were exported to a file. The window is the last `windowMs` before the export,
 * by default everything in the file. Workloads and times that the file does not cover count as missing evidence.
 */
export function checkRecordedFlowImpact(
  { before, after, workloads, edited = [] }: BeforeAfter,
  file: FlowFile,
  windowMs?: number,
): FlowImpact {
  const untilS = Number(file.timeUnixMs / 1_000n);
  const recordedS = Number(file.sinceUnixMs / 1_000n);
  const sinceS = windowMs === undefined ? recordedS : untilS - Math.ceil(windowMs / 1_000);
  const span = { sinceS, untilS };
  const noRecordUntil = (toS: number) =>
    create(FlowGapSchema, {
      kind: FlowGapKind.NO_PAGE,
      fromUnixS: BigInt(sinceS),
      toUnixS: BigInt(toS),
    });
  const beforeFile = sinceS < recordedS ? [noRecordUntil(recordedS)] : [];
  const evidence = (
    direction: FlowDirection,
    records: readonly FlowRecord[],
    recordedGaps: readonly MissingEvidence[],
  ) => {
    const table = new FlowTable(direction);
    const gaps = new Map<string, FlowGap[]>();
    for (const record of records) table.put(record);
    for (const { workload, gap } of recordedGaps) {
      if (gap === undefined || (windowMs !== undefined && gap.toUnixS < sinceS)) continue;
      gaps.set(workload, [...(gaps.get(workload) ?? []), gap]);
    }
    const missing = (id: string): readonly FlowGap[] => [
      ...beforeFile,
      ...(gaps.get(id) ?? (table.days(id).length === 0 ? [noRecordUntil(untilS)] : [])),
    ];
    return { table, missing };
  };
  const inbound = evidence("inbound", file.records, file.missing);
  const outbound = evidence("outbound", file.outboundRecords, file.outboundMissing);
  const check = withSizeLimitError(() =>
    checkFlowsSync({ before, after, workloads, span, ...inbound, outbound, alsoReplayed: edited }),
  );
  return { answer: mergeBrokenFlows(encodeFlowCheck(check, span.untilS)), ...span };
}

/**
 * Checks a change that is not a commit, such as an edit of a cluster's policies. Fetches the flows
 * of the namespaces that it affects. Throws OperatorError.
 */
export async function checkListedFlowImpact(
  operator: Operator,
  sides: BeforeAfter,
  nowMs: number,
  windowMs = WEEK_MS,
): Promise<FlowImpact> {
  const { before, after, workloads, model, edited = [] } = sides;
  const sinceMs = nowMs - Math.ceil(windowMs / 1_000) * 1_000;
  const closing = withSizeLimitError(() =>
    closingWorkloads(before, after, workloads, [], model && onlyFallbacks(model.exemptions)),
  );
  const list = async (direction: FlowDirection) => {
    const ids = new Set([...closing[direction], ...edited]);
    if (ids.size === 0) return { records: [], missing: [] };
    const selector = namespacesSelector(workloads.filter(({ id }) => ids.has(id)));
    return listFlows(operator, { selector, sinceMs, outbound: direction === "outbound" });
  };
  const [inbound, outbound] = await Promise.all([list("inbound"), list("outbound")]);
  const file = create(FlowFileSchema, {
    timeUnixMs: BigInt(nowMs),
    sinceUnixMs: BigInt(sinceMs),
    records: [...inbound.records],
    missing: [...inbound.missing],
    outboundRecords: [...outbound.records],
    outboundMissing: [...outbound.missing],
  });
  return checkRecordedFlowImpact(sides, file);
}

/** False if a change closes nothing on any workload, which is much cheaper to tell than its connections. */
export function mayDenyFlows({ before, after, workloads }: BeforeAfter): boolean {
  const { inbound, outbound } = withSizeLimitError(() =>
    closingWorkloads(before, after, workloads),
  );
  return inbound.length + outbound.length > 0;
}

/** True if the change denies no observed flow and the flow data is complete. */
export function isSafe({ answer }: FlowImpact): boolean {
  return answer.verdict === FlowCheckVerdict.SAFE;
}

/** Sums the denied flows that belong to one closed connection. Undefined if there are none. */
export function observedTraffic(
  { answer }: FlowImpact,
  change: ConnectionChange,
): ObservedTraffic | undefined {
  const called = new Set(change.called);
  const matching = answer.broken.filter(
    (broken) => called.has(destinationOf(broken)) && belongsToChange(change, broken),
  );
  // A connection that both ends would deny is recorded twice.
  const inbound = matching.filter(({ outbound }) => !outbound);
  const flows = (inbound.length > 0 ? inbound : matching).flatMap(({ flow }) => flow ?? []);
  if (flows.length === 0) return undefined;
  return {
    connections: flows.reduce((sum, { connections }) => sum + Number(connections), 0),
    lastS: flows.reduce((last, { lastUnixS }) => Math.max(last, Number(lastUnixS)), 0),
    isLeast: answer.brokenCount > answer.broken.length,
  };
}

/**
 * True if a flow belongs to this change. Comparing the port is enough, because each port of a
 * workload is closed to only one set of callers.
 */
function belongsToChange({ kind, connections }: ConnectionChange, { flow }: BrokenFlow): boolean {
  if (kind === "all-but") return true;
  const protocol = flow && protocolOf(flow.protocol);
  if (flow === undefined || protocol === undefined) return false;
  const port = recordedPort(flow.protocol, flow.port);
  return connections.some(
    ({ ports }) =>
      containsTraffic(ports, protocol, flow.port) ||
      (port === undefined && ports.some((range) => range.protocol === protocol)),
  );
}

function destinationOf({ outbound, workload, caller }: BrokenFlow): string {
  return outbound ? (caller?.workload ?? "") : workload;
}
