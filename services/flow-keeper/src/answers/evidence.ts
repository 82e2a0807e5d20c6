import { create } from "@bufbuild/protobuf";
import {
  FLOW_LAG_S,
  type FlowTable,
  missingEvidence,
  missingGuestEvidence,
  type Span,
  unknownRepeats,
} from "@ringwall/analysis";
import { type FlowGap, FlowGapKind, FlowGapSchema } from "@ringwall/wire";
import type { QueryDeps } from "./query-deps.ts";

/** Returns a function that lists the gaps in a workload's flow data. */
export function createFlowGapLookup(
  table: FlowTable,
  { statusOf, estate, log }: Pick<QueryDeps, "statusOf" | "estate" | "log">,
  { sinceS, untilS }: Span,
): (workload: string) => readonly FlowGap[] {
  let purgedS: number | undefined;
  const span = { sinceS, untilS: untilS - FLOW_LAG_S };
  const isRegistered = (id: string) => estate.get(id) !== undefined;
  return (workload) => {
    if (estate.isOnHostNetwork(workload)) return [];
    const [days, status] = [table.days(workload), statusOf(workload)];
    if (days.at(-1)?.run === undefined) return missingEvidence(days, status, span);
    const gaps = missingGuestEvidence(days, status, span, isRegistered(workload));
    purgedS ??= log.purgedBeforeS(isRegistered);
    if (purgedS <= sinceS || !isRegistered(workload)) return gaps;
    const purged = create(FlowGapSchema, {
      kind: FlowGapKind.NO_PAGE,
      fromUnixS: BigInt(sinceS),
      toUnixS: BigInt(purgedS),
      detail: "flows of deleted guests may have been purged",
    });
    return [purged, ...gaps];
  };
}

/**
 * Like `createFlowGapLookup`, for a list of the flows in a window. A check has fewer gaps, because it
 * replays a workload's newest page whatever the window.
 */
export function createListGapLookup(
  table: FlowTable,
  deps: QueryDeps,
  span: Span,
  gapSpan: Span,
): (workload: string) => readonly FlowGap[] {
  const gapsOf = createFlowGapLookup(table, deps, gapSpan);
  const reported = { ...span, untilS: span.untilS - FLOW_LAG_S };
  return (workload) => [...unknownRepeats(table.days(workload), reported), ...gapsOf(workload)];
}

/** The time that the first hosts get to join, if the first commit comes later. */
const JOINING_S = 600;

/** Returns the part of a span in which this installation existed: since its first commit or its first flows. */
export function sinceInstallation(
  { drafts, log }: Pick<QueryDeps, "drafts" | "log">,
  span: Span,
): Span {
  const table = log.tables.inbound;
  let startS = Math.ceil((drafts.log.firstCommitUnixMs ?? Number.POSITIVE_INFINITY) / 1000);
  for (const id of startS > span.sinceS ? table.workloads : []) {
    const [first] = table.days(id);
    if (first !== undefined) startS = Math.min(startS, first.fromS + JOINING_S);
  }
  // An earlier page can start a little before the span.
  const isYoung = Number.isFinite(startS) && startS > span.sinceS + JOINING_S;
  return isYoung ? { ...span, sinceS: startS } : span;
}
