import { create, toBinary } from "@bufbuild/protobuf";
import {
  type BrokenFlow,
  BrokenFlowSchema,
  type CheckFlowsResponse,
  CheckFlowsResponseSchema,
  FlowCheckVerdict,
  type FlowGap,
  type MissingEvidence,
  MissingEvidenceSchema,
} from "@ringwall/wire";
import { MAX_LISTED_FLOWS, type WorkloadFlow } from "./broken-flows.ts";
import type { FlowCheck } from "./check-flows.ts";
import { flowGapReason } from "./evidence.ts";
import { encodeFlow, type FlowDirection } from "./stored-day.ts";

/** Byte budget for each list of flows in a response. A flow takes less than 1 KB. */
const LIST_BUDGET_BYTES = 300_000;

/** The wire value of each verdict. */
export const FLOW_CHECK_VERDICTS: Readonly<Record<FlowCheck["verdict"], FlowCheckVerdict>> = {
  safe: FlowCheckVerdict.SAFE,
  unsafe: FlowCheckVerdict.UNSAFE,
  unknown: FlowCheckVerdict.UNKNOWN,
};

/** Converts a check result to its API response. Hosts have reported their flows up to `untilS`. */
export function encodeFlowCheck(check: FlowCheck, untilS: number): CheckFlowsResponse {
  return create(CheckFlowsResponseSchema, {
    verdict: FLOW_CHECK_VERDICTS[check.verdict],
    broken: encodeFlowList(check.broken),
    brokenCount: check.brokenCount,
    unanswered: encodeFlowList(check.unanswered, MAX_LISTED_FLOWS / 10),
    ephemeral: encodeFlowList(check.ephemeral, MAX_LISTED_FLOWS / 10),
    missing: check.missing
      .slice(0, MAX_LISTED_FLOWS)
      .map(({ workload, gap, direction }) => encodeMissingEvidence(workload, gap, direction)),
    missingCount: check.missing.length,
    untilUnixS: BigInt(untilS),
  });
}

/** Converts a gap in a workload's flow data to its API message. */
export function encodeMissingEvidence(
  workload: string,
  gap: FlowGap,
  direction: FlowDirection = "inbound",
): MissingEvidence {
  const outbound = direction === "outbound";
  return create(MissingEvidenceSchema, {
    workload,
    gap,
    outbound,
    reason: flowGapReason(gap, direction),
  });
}

/**
 * Returns the leading flows that fit the byte budget. Sizes vary, as sources can have many labels.
 */
function encodeFlowList(flows: readonly WorkloadFlow[], most = MAX_LISTED_FLOWS): BrokenFlow[] {
  const list: BrokenFlow[] = [];
  let bytes = 0;
  for (const flow of flows.slice(0, most)) {
    const one = encodeBrokenFlow(flow);
    bytes += toBinary(BrokenFlowSchema, one).length;
    if (bytes > LIST_BUDGET_BYTES) break;
    list.push(one);
  }
  return list;
}

/** Converts a denied flow to its API message. */
export function encodeBrokenFlow({ workload, direction, ...flow }: WorkloadFlow): BrokenFlow {
  return create(BrokenFlowSchema, {
    workload,
    outbound: direction === "outbound",
    caller: flow.source.party,
    flow: encodeFlow(flow),
  });
}
