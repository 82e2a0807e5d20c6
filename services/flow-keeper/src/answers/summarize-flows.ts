import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Task } from "@ringwall/actor";
import {
  deniedTraffic,
  encodeBrokenFlow,
  encodeMissingEvidence,
  FLOW_CHECK_VERDICTS,
  type FlowTable,
  type GroupReadiness,
  groupReadiness,
  isRevisionLabel,
  unusedRules,
  withPublishedCalls,
} from "@ringwall/analysis";
import { ApiFailure } from "@ringwall/bus";
import { FLOW_DAYS } from "@ringwall/streams";
import type { FlowGap, SummarizeFlowsRequest, SummarizeFlowsResponseSchema } from "@ringwall/wire";
import { checkedWindowS, finish } from "./check-draft.ts";
import { createFlowGapLookup, sinceInstallation } from "./evidence.ts";
import type { QueryDeps } from "./query-deps.ts";

const MAX_KEYS = 8;
/** Limits that keep a response within one message. */
const MAX_GROUPS_PER_VERDICT = 100;
const MAX_RULES = 3_000;

/** Summarizes the fleet's observed flows. Throws ApiFailure and EffectFailed. */
export function* summarizeFlows(
  deps: QueryDeps,
  { withinMs, keys }: SummarizeFlowsRequest,
): Task<MessageInitShape<typeof SummarizeFlowsResponseSchema>> {
  const { context, drafts, estate, log, tables } = deps;
  checkRequest(withinMs, keys);
  const withinS = yield* checkedWindowS(deps, withinMs);
  const configuration = deps.forAnalysis(yield* drafts.head());
  const nowS = Math.floor(context.moment().wallMs / 1_000);
  const span = { sinceS: nowS - withinS, untilS: nowS };
  const evidence = (table: FlowTable, gapSpan = span) => {
    const [lookUp, known] = [
      createFlowGapLookup(table, deps, gapSpan),
      new Map<string, readonly FlowGap[]>(),
    ];
    const missing = (id: string) => known.get(id) ?? known.set(id, lookUp(id)).get(id) ?? [];
    return { table, missing };
  };
  const workloads = estate.members(drafts.log);
  const inbound = withPublishedCalls(tables.inbound, configuration, workloads);
  const { outbound } = tables;
  const fleet = {
    configuration,
    workloads,
    span,
    inbound: evidence(inbound),
    outbound: evidence(outbound),
  };
  const readiness = groupReadiness({
    ...fleet,
    keys,
    holdersSince: (...asked) => estate.holdersSince(...asked),
    isOnHostNetwork: (id) => estate.isOnHostNetwork(id),
  });
  const groups = keys.length === 0 ? [] : yield* finish(readiness);
  const hostsWithGaps = [...estate.guestHosts()].filter(
    (id) => fleet.inbound.missing(id).length > 0,
  );
  const mayHavePurged = log.purgedBeforeS((id) => estate.get(id) !== undefined) > span.sinceS;
  const rules = yield* finish(
    unusedRules({
      ...fleet,
      recordingNodeOf: (id) => estate.recordingNodeOf(id),
      guestGaps: hostsWithGaps.length + Number(mayHavePurged),
    }),
  );
  const existed = sinceInstallation(deps, span);
  const isYoung = existed !== span;
  const recent = isYoung && {
    inbound: evidence(inbound, existed),
    outbound: evidence(outbound, existed),
  };
  const { days, top } = yield* finish(deniedTraffic({ ...fleet, ...recent }));
  const unused = rules.filter(({ missing }) => missing === 0);
  const unknown = rules.filter(({ missing }) => missing > 0);
  return {
    sinceUnixS: BigInt(span.sinceS),
    untilUnixS: BigInt(span.untilS),
    groups: listedGroups(groups).map(encodeGroup),
    groupCount: groups.length,
    safeCount: groups.filter(({ verdict }) => verdict === "safe").length,
    unusedRules: [...unused, ...unknown].slice(0, MAX_RULES).map(({ direction, ...rule }) => ({
      ...rule,
      outbound: direction === "outbound",
    })),
    unusedCount: unused.length,
    unknownCount: unknown.length,
    days: days.map(({ day, denied, wouldBeDenied, missing }) => ({
      day,
      denied: BigInt(denied),
      wouldBeDenied: BigInt(wouldBeDenied),
      missing: missing.size,
    })),
    topDenied: top.map((flow) => ({ flow: encodeBrokenFlow(flow), enforced: flow.isEnforced })),
    missingCount: new Set(days.flatMap(({ missing }) => [...missing])).size,
    sample: inbound.hasSample,
    ...(isYoung && { installedUnixS: BigInt(Math.min(existed.sinceS, nowS)) }),
  };
}

function checkRequest(withinMs: bigint, keys: readonly string[]): void {
  if (withinMs > FLOW_DAYS * 86_400_000) {
    throw new ApiFailure("invalid", `flows are kept for ${FLOW_DAYS} days; use a shorter window`);
  }
  if (keys.length > MAX_KEYS) {
    throw new ApiFailure("invalid", `got ${keys.length} label keys; expected at most ${MAX_KEYS}`);
  }
  // Replicas share their flows, so they must stay in one group.
  const revision = keys.find(isRevisionLabel);
  if (revision !== undefined) {
    throw new ApiFailure("invalid", `cannot group by ${revision}: it changes with each rollout`);
  }
}

/** Returns the groups of each verdict that need the least work, and then the largest. */
function listedGroups(groups: readonly GroupReadiness[]): GroupReadiness[] {
  return (["safe", "unsafe", "unknown"] as const).flatMap((wanted) =>
    groups
      .filter(({ verdict }) => verdict === wanted)
      .sort(
        (a, b) =>
          a.brokenCount - b.brokenCount ||
          b.pending - a.pending ||
          (a.values.join(" ") < b.values.join(" ") ? -1 : 1),
      )
      .slice(0, MAX_GROUPS_PER_VERDICT),
  );
}

function encodeGroup({ values, verdict, broken, missing, ...counts }: GroupReadiness) {
  const [first] = missing;
  return {
    ...counts,
    values: [...values],
    verdict: FLOW_CHECK_VERDICTS[verdict],
    missingCount: missing.length,
    ...(broken && { broken: encodeBrokenFlow(broken) }),
    ...(first && { missing: encodeMissingEvidence(first.workload, first.gap, first.direction) }),
  };
}
