import { create } from "@bufbuild/protobuf";
import { type FlowGap, FlowGapKind, FlowGapSchema } from "@ringwall/wire";
import type { Span } from "./flow-table.ts";
import { DAY_S, type FlowDirection, type StoredDay } from "./stored-day.ts";

/**
 * Seconds by which flow data may lag. Agents poll the kernel every minute and send a heartbeat
 * every ten seconds, and gateways write STATUS every ten seconds.
 */
export const FLOW_LAG_S = 180;
/** The shortest window of flows. It leaves a minute for the clocks of clients. */
export const MIN_FLOW_WINDOW_MS: number = (FLOW_LAG_S + 60) * 1_000;
/** Why a shorter window is refused. */
export const SHORT_FLOW_WINDOW: string = `the shortest window is ${MIN_FLOW_WINDOW_MS / 60_000}m, because hosts need up to ${FLOW_LAG_S / 60} minutes to report a flow`;

/** A host's flow reporting status, from its last heartbeat. */
export interface HostFlowStatus {
  /** False if the host has no gateway session. */
  readonly isOnline: boolean;
  /** Id of today's newest page that contained a new flow. 0 if the host records no flows. */
  readonly pageId: number;
  /**
   * That page contains every distinct flow up to this time, in Unix seconds by the host's clock.
   */
  readonly untilS: number;
  /**
   * Time of the last heartbeat, in Unix seconds. Caps the coverage that a host can claim, however
   * far ahead its clock is.
   */
  readonly heardS: number;
}

/**
 * Returns the gaps in a workload's flow data: periods that no page covers, plus the gaps that its
 * host reported. If the heartbeat confirms that the stored page is the newest, the page's coverage
 * extends to the heartbeat's `untilS`. Data that the host collected but that has not arrived is a
 * gap.
 */
export function missingEvidence(
  days: readonly StoredDay[],
  status: HostFlowStatus | undefined,
  { sinceS, untilS }: Span,
): readonly FlowGap[] {
  const gaps: FlowGap[] = [];
  const today = days.at(-1)?.day;
  const isNewest = (page: StoredDay) => page.day === today && page.id >= (status?.pageId ?? 0);
  for (let day = Math.floor(sinceS / DAY_S); day * DAY_S < untilS; day += 1) {
    const [fromS, toS] = [Math.max(sinceS, day * DAY_S), Math.min(untilS, (day + 1) * DAY_S)];
    const page = days.findLast((each) => each.day === day);
    if (page === undefined) {
      addGap(gaps, fromS, toS, isLate(day, untilS) ? lateKind(status) : FlowGapKind.NO_PAGE);
      continue;
    }
    if (!page.isRecorded) {
      addGap(gaps, fromS, toS, FlowGapKind.OUTBOUND_NOT_RECORDED);
      continue;
    }
    addGap(gaps, fromS, Math.min(page.fromS, toS), FlowGapKind.NO_PAGE);
    const knownS = knownUntilS(page, status, page.day === today);
    addGap(
      gaps,
      Math.max(fromS, knownS),
      toS,
      isNewest(page) ? quietKind(status) : lateKind(status),
    );
    const reported = page.gaps.filter((gap) => gap.toUnixS >= fromS && gap.fromUnixS <= toS);
    gaps.push(...reported);
  }
  // A host whose clock is ahead may already have started the next day's page.
  const newest = days.at(-1);
  if (newest !== undefined && newest.day * DAY_S >= untilS && !isNewest(newest)) {
    addGap(gaps, Math.max(sinceS, untilS - 1), untilS, lateKind(status));
  }
  return gaps;
}

/** Returns the time up to which a page is current. Only the page of the latest day can outlast its `untilS`. */
function knownUntilS(page: StoredDay, status: HostFlowStatus | undefined, isLatest = true): number {
  if (status === undefined) return page.untilS;
  const isConfirmed = isLatest && page.id >= status.pageId;
  return Math.min(Math.max(page.untilS, isConfirmed ? status.untilS : 0), status.heardS);
}

/** Returns a workload's pages, with its ongoing flows last seen when its host last confirmed them. */
export function withOngoingFlows(
  days: readonly StoredDay[],
  status: () => HostFlowStatus | undefined,
): readonly StoredDay[] {
  const page = days.at(-1);
  if (page?.hasOngoing !== true) return days;
  const untilS = Math.min(knownUntilS(page, status()), (page.day + 1) * DAY_S);
  return days.with(-1, page.ongoingUntil(untilS));
}

/**
 * Returns the gap of a reader that leaves out the flows last seen before the span. If their host
 * does not report repeats, they may have recurred since its page.
 */
export function unknownRepeats(days: readonly StoredDay[], { sinceS, untilS }: Span): FlowGap[] {
  const gaps: FlowGap[] = [];
  const page = days.at(-1);
  if (page === undefined || page.reportsRepeats || page.isFinal) return gaps;
  if ([...page.sources(sinceS)].length < page.size)
    addGap(gaps, Math.max(sinceS, page.untilS), untilS, FlowGapKind.REPEATS_UNKNOWN);
  return gaps;
}

/** True for the last day of the window, whose page may still be in transit. */
function isLate(day: number, untilS: number): boolean {
  return (day + 1) * DAY_S >= untilS;
}

/** Returns the reason why an expected page has not arrived. */
function lateKind(status: HostFlowStatus | undefined): FlowGapKind {
  if (status === undefined || !status.isOnline) return FlowGapKind.OFFLINE;
  return status.pageId === 0 ? FlowGapKind.NO_PAGE : FlowGapKind.ON_ITS_WAY;
}

/** Returns the reason why a host has reported nothing after its newest page. */
function quietKind(status: HostFlowStatus | undefined): FlowGapKind {
  return status?.isOnline === true ? FlowGapKind.AGENT_SILENT : FlowGapKind.OFFLINE;
}

/**
 * Appends an uncovered period, merging it into the previous gap if adjacent and of the same kind.
 */
function addGap(gaps: FlowGap[], fromS: number, toS: number, kind: FlowGapKind): void {
  if (fromS >= toS) return;
  const last = gaps.at(-1);
  const isOne = last?.kind === kind && last.toUnixS === BigInt(fromS);
  const fromUnixS = isOne ? last.fromUnixS : BigInt(fromS);
  if (isOne) gaps.pop();
  gaps.push(create(FlowGapSchema, { kind, fromUnixS, toUnixS: BigInt(toS) }));
}

const REASONS: Readonly<Record<FlowGapKind, string>> = {
  [FlowGapKind.UNSPECIFIED]: "its host reported no reason",
  [FlowGapKind.SET_FULL]: "its kernel's flow set was full",
  [FlowGapKind.AGENT_SILENT]: "its agent collected no flows",
  [FlowGapKind.TABLE_REMOVED]: "its nftables flow table was removed",
  [FlowGapKind.HOST_RESTARTED]: "its host restarted",
  [FlowGapKind.NO_CONNTRACK]: "connections older than the capture can't be listed",
  [FlowGapKind.NO_KERNEL]: "its agent's backend cannot record flows",
  [FlowGapKind.CLOCK_SET_BACK]: "its clock was set back",
  [FlowGapKind.NO_PAGE]: "no flow data exists for this period",
  [FlowGapKind.ON_ITS_WAY]: "its latest flow data has not arrived yet",
  [FlowGapKind.OFFLINE]: "its agent is offline and will report when it reconnects",
  [FlowGapKind.SOURCE_IN_PART]: "a source is only partly allowed, or cannot be identified",
  [FlowGapKind.OUTBOUND_NOT_RECORDED]: "not recorded; outbound flows were not supported",
  [FlowGapKind.TARGET_IN_PART]: "a flow's ICMP type or SCTP port is not recorded",
  [FlowGapKind.VRRP_STANDBY]: "VRRP would be denied after a failover",
  [FlowGapKind.ADDRESS_REUSED]: "traffic at its address may have been another guest's",
  [FlowGapKind.GUEST_TOO_NEW]: "neither it nor a replica of it was recorded yet",
  [FlowGapKind.NAME_UNKNOWN]: "a domain rule may or may not match",
  [FlowGapKind.INTERFACE_UNKNOWN]: "a flow's interface is not recorded",
  [FlowGapKind.REPEATS_UNKNOWN]: "its agent reports known flows only hourly",
};

const OUTBOUND_REASONS: Readonly<Partial<Record<FlowGapKind, string>>> = {
  [FlowGapKind.SOURCE_IN_PART]: "a destination is only partly allowed, or is unknown",
};

/** Returns a human-readable reason for a gap. */
export function flowGapReason(
  { kind, lost, detail }: FlowGap,
  direction: FlowDirection = "inbound",
): string {
  // The detail of a guest's missing page is the whole reason.
  if (kind === FlowGapKind.NO_PAGE && detail !== "") {
    return direction === "inbound" ? detail : `outbound: ${detail}`;
  }
  // An unknown kind still counts as a gap.
  const cause = REASONS[kind] ?? REASONS[FlowGapKind.UNSPECIFIED];
  const reason = direction === "inbound" ? cause : `outbound: ${OUTBOUND_REASONS[kind] ?? cause}`;
  const count = lost === 0n ? "" : ` (${lost} not recorded)`;
  return `${reason}${count}${detail === "" ? "" : `: ${detail}`}`;
}
