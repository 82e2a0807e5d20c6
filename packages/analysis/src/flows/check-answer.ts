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
import { type CalledFlow, MOST_NAMED } from "./broken-flows.ts";
import type { FlowCheck } from "./check-flows.ts";
import { gapReason } from "./evidence.ts";
import { wireFlow } from "./stored-day.ts";

/** Byte budget for each list of flows in a response. A flow takes less than 1 KB. */
const NAMED_BYTES = 300_000;

const VERDICTS: Readonly<Record<FlowCheck["verdict"], FlowCheckVerdict>> = {
  safe: FlowCheckVerdict.SAFE,
  unsafe: FlowCheckVerdict.UNSAFE,
  unknown: FlowCheckVerdict.UNKNOWN,
};

/** Converts a check result to its API response. Hosts have reported their flows up to `untilS`. */
export function checkAnswer(check: FlowCheck, untilS: number): CheckFlowsResponse {
  return create(CheckFlowsResponseSchema, {
    verdict: VERDICTS[check.verdict],
    broken: named(check.broken),
    brokenCount: check.brokenCount,
    unanswered: named(check.unanswered, MOST_NAMED / 10),
    ephemeral: named(check.ephemeral, MOST_NAMED / 10),
    missing: check.missing
      .slice(0, MOST_NAMED)
      .map(({ workload, gap }) => missingOf(workload, gap)),
    missingCount: check.missing.length,
    untilUnixS: BigInt(untilS),
  });
}

/** Converts a gap in a workload's flow data to its API message. */
export function missingOf(workload: string, gap: FlowGap): MissingEvidence {
  return create(MissingEvidenceSchema, { workload, gap, reason: gapReason(gap) });
}

/**
 * Returns the leading flows that fit the byte budget. Sizes vary, as sources can have many labels.
 */
function named(flows: readonly CalledFlow[], most = MOST_NAMED): BrokenFlow[] {
  const list: BrokenFlow[] = [];
  let bytes = 0;
  for (const { workload, source, ...flow } of flows.slice(0, most)) {
    const one = create(BrokenFlowSchema, {
      workload,
      caller: source.party,
      flow: wireFlow({ source, ...flow }),
    });
    bytes += toBinary(BrokenFlowSchema, one).length;
    if (bytes > NAMED_BYTES) break;
    list.push(one);
  }
  return list;
}
