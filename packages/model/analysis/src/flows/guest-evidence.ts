import { create } from "@bufbuild/protobuf";
import { type FlowGap, FlowGapKind, FlowGapSchema } from "@ringwall/wire";
import { type HostFlowStatus, missingEvidence } from "./evidence.ts";
import type { Span } from "./flow-table.ts";
import type { StoredDay } from "./stored-day.ts";

/** Stands in for the status of a run that is over, so that a page that it lacks is NO_PAGE. */
const NO_STATUS: HostFlowStatus = { isOnline: true, pageId: 0, untilS: 0, heardS: Infinity };

/**
 * Returns the gaps in a guest's flow data. A guest has no traffic before it starts or after it is
 * deleted, so neither time is a gap, provided that its host saw the start and reported the end.
 */
export function missingGuestEvidence(
  days: readonly StoredDay[],
  status: HostFlowStatus | undefined,
  span: Span,
  isRegistered: boolean,
): readonly FlowGap[] {
  const ofRuns = days.filter(({ run }) => run !== undefined);
  const runs = [...Map.groupBy(ofRuns, ({ runS }) => runS)].sort(([a], [b]) => a - b);
  const gaps: FlowGap[] = [];
  const addGap = (fromS: number, toS: number, detail: string) => {
    const [from, to] = [Math.max(fromS, span.sinceS), Math.min(toS, span.untilS)];
    if (from >= to) return;
    const times = { fromUnixS: BigInt(from), toUnixS: BigInt(to) };
    gaps.push(create(FlowGapSchema, { kind: FlowGapKind.NO_PAGE, ...times, detail }));
  };
  let coveredS = 0;
  for (const [at, [startS, pages]] of runs.entries()) {
    const newest = pages.at(-1);
    if (newest === undefined) continue;
    if (newest.run?.fromStart !== true) addGap(coveredS, startS, "its start was not observed");
    const endS = Math.max(...pages.map(({ run }) => Number(run?.endUnixS ?? 0n)));
    const isLast = isRegistered && at === runs.length - 1;
    const isRunning = isLast && endS === 0;
    coveredS = isRunning ? span.untilS : endS || newest.untilS;
    const own = { sinceS: Math.max(span.sinceS, startS), untilS: Math.min(span.untilS, coveredS) };
    if (own.sinceS <= own.untilS) {
      for (const gap of missingEvidence(pages, isRunning ? status : NO_STATUS, own)) gaps.push(gap);
    }
    if (endS === 0 && !isRunning) {
      // This gap may lie in the last minutes, which the span leaves out. A pod can be younger than that.
      const fromS = Math.min(coveredS, span.untilS - 1);
      addGap(fromS, newest.lastRunningS, "its last flows have not arrived");
    } else if (isLast) addGap(coveredS, span.untilS, "it has no address on its host");
  }
  return gaps;
}
