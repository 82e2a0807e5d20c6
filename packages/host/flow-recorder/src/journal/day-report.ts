import { FlowGapKind } from "@ringwall/wire";
import { DAY_S, type DayPage, type RecordingGap } from "./day-page.ts";

/** A day's pages of both directions, which are sent as one FlowPage. */
export interface DayReport {
  readonly inbound: DayPage;
  /** Undefined if no outbound flows were recorded on that day. */
  readonly outbound: DayPage | undefined;
  readonly outboundGaps: readonly RecordingGap[];
  /** Changes with every change that the control plane needs promptly. */
  readonly news: string;
  /** Increases when a gap grows. */
  readonly longer: number;
}

/**
 * Combines a day's pages. A FlowPage and the heartbeats that extend it have one end time for both
 * directions. If the outbound reading is behind, the rest of the day is therefore reported as a gap,
 * until a later page replaces this one.
 */
export function dayReport(inbound: DayPage, outbound: DayPage | undefined): DayReport {
  const isBehind = outbound !== undefined && outbound.untilS < inbound.untilS;
  const outboundGaps = [...(outbound?.gaps ?? [])];
  if (isBehind) {
    const rest = { fromS: outbound.untilS, toS: (inbound.day + 1) * DAY_S };
    outboundGaps.push({ kind: FlowGapKind.AGENT_SILENT, ...rest, lost: 0, detail: "" });
  }
  return {
    inbound,
    outbound,
    outboundGaps,
    news: [inbound.news, inbound.repeats, outbound?.news, outbound?.repeats, isBehind].join(),
    longer: inbound.longer + (outbound?.longer ?? 0),
  };
}
