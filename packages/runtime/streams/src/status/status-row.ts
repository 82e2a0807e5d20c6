import {
  AgentState,
  EnforcementMode,
  failsToEnforce,
  type GuestMark,
  isUnsupportedAgent,
  leavesPolicyIncomplete,
  notEnforcingCause,
  StatusReason,
  toHex,
  type WorkloadStatus,
} from "@ringwall/wire";

const NO_DIGESTS: readonly string[] = [];

/** A page of STATUS, which is kept encoded. */
export interface StoredStatusPage {
  readonly subject: string;
  readonly gateway: string;
  /** Position in the gateway's guest log; 0 for a page that is rewritten in place. */
  readonly logPosition: number;
  readonly payload: Uint8Array;
  /** Estimated time of the write, on this process's monotonic clock. */
  readonly writtenMs: number;
}

/** One agent's session with one gateway. The rows of a host and its guests share it. */
export interface AgentLink {
  /** The agent's own workload. */
  readonly workload: string;
  /** Time of the agent's last message, on the gateway's wall clock and on our monotonic clock. */
  seenUnixMs: number;
  seenMs: number;
  /** Monotonic time at which the gateway last wrote about the session. */
  writtenMs: number;
  guestFlowsUntilS: number;
  /** The mark that the gateway wrote last. */
  mark: GuestMark | undefined;
}

/** The frequently needed fields of a workload's row in STATUS. */
export interface StatusRow {
  readonly page: StoredStatusPage;
  readonly link: Readonly<AgentLink>;
  readonly session: number;
  /** The host of a guest; empty for any other workload. */
  readonly host: string;
  readonly parked: readonly string[];
  /** As stored. With a `ticket` it is PENDING, and only a reader of VERSIONS can tell more. */
  readonly state: AgentState;
  readonly reason: StatusReason;
  /** Empty if synced. */
  readonly detail: string;
  readonly epoch: bigint;
  /** As stored. With a `ticket`, the host's mark may cover a later version. */
  readonly ackedVersion: number;
  /** The number under which a guest's host acknowledges for it; 0 if it does not. */
  readonly ticket: number;
  /** False if a guest's own host does not enforce it. */
  readonly isEnforceable: boolean;
  /** Like `isEnforceable`, and also false if the agent reports that some of the policy is not installed. */
  readonly isWhollyInForce: boolean;
  /** True if the workload's own agent filters no packets. */
  readonly isNotEnforcing: boolean;
  /** True if that agent is also in enforced mode, and so needs an alert. */
  readonly failsToEnforce: boolean;
  readonly hasUnsupportedAgent: boolean;
  readonly driftCount: bigint;
  readonly hasForeignGuests: boolean;
  readonly flowsId: number;
  /** As stored. `flowsUntilS` returns the current value. */
  readonly storedFlowsUntilS: number;
  readonly sharesFlowsUntil: boolean;
  /** `WorkloadStatus.wideSets`, in hex. */
  readonly wideSets: string;
}

export function toStatusRow(
  status: WorkloadStatus,
  page: StoredStatusPage,
  link: AgentLink,
): StatusRow {
  const { reason } = status;
  // A guest keeps its mode if the only doubt about it comes from another host.
  const isOnlyListed = status.guestGaps.length > 0 && status.mode !== EnforcementMode.UNSPECIFIED;
  const isEnforceable =
    !status.notEnforced && (reason !== StatusReason.NOT_ENFORCED || isOnlyListed);
  const isOnlyStored =
    status.host === "" && status.ackedVersion > 0n && status.ackedDigest.length === 0;
  return {
    page,
    link,
    session: Number(status.session),
    host: status.host === "" ? "" : link.workload,
    parked: status.parkedDigests.length === 0 ? NO_DIGESTS : status.parkedDigests.map(toHex),
    state: status.state,
    reason,
    detail: status.state === AgentState.SYNCED ? "" : status.detail,
    epoch: status.epoch,
    ackedVersion: Number(status.ackedVersion),
    ticket: status.ticket,
    isEnforceable,
    isWhollyInForce:
      isEnforceable && !isOnlyStored && !status.problems.some(leavesPolicyIncomplete),
    isNotEnforcing: notEnforcingCause(status.facts) !== undefined,
    failsToEnforce: failsToEnforce(status.facts, status.mode),
    hasUnsupportedAgent: isUnsupportedAgent(status),
    driftCount: status.driftCount,
    hasForeignGuests: status.foreignGuests.length > 0,
    flowsId: Number(status.flowsId),
    storedFlowsUntilS: Number(status.flowsUntilUnixS),
    sharesFlowsUntil: status.sharesFlowsUntil,
    wideSets: status.wideSets === undefined ? "" : toHex(status.wideSets),
  };
}

/** Returns the time up to which the page `flowsId` has all of a workload's flows, in Unix seconds. */
export function flowsUntilS({ storedFlowsUntilS, sharesFlowsUntil, link }: StatusRow): number {
  return Math.max(storedFlowsUntilS, sharesFlowsUntil ? link.guestFlowsUntilS : 0);
}
