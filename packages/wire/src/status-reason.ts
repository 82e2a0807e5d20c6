import { ProblemKind } from "./gen/ringwall/v1/session_pb.ts";
import { AgentState, StatusReason, type WorkloadStatus } from "./gen/ringwall/v1/status_pb.ts";

/** How `WorkloadStatus.detail` starts for each reason. Programs read `reason` instead. */
const PREFIXES: ReadonlyMap<StatusReason, string> = new Map([
  [StatusReason.AGENT_TOO_OLD, "agent does not support its policy:"],
  [StatusReason.PARKED, "parked:"],
  [StatusReason.NOT_ENFORCED, "not enforced:"],
  [StatusReason.DUPLICATE, "copied: refusing a second agent at"],
  [StatusReason.NAMES_NOT_LEARNED, "names not learned:"],
  [StatusReason.BRIDGES_NOT_CUT, "bridges not cut:"],
  [StatusReason.CONNECTIONS_NOT_ENDED, "connections not ended:"],
  [StatusReason.ADDRESSES_NOT_REPORTED, "addresses not reported:"],
  [StatusReason.SOCKETS_NOT_MOVED, "sockets not moved:"],
  [StatusReason.GUESTS_NOT_ROUTED, "guests not routed:"],
  [StatusReason.NOT_ROUTED, "not routed:"],
  [StatusReason.CONTAINERS_NOT_FOLLOWED, "containers not followed:"],
  [StatusReason.CONTAINERS_WAITING, "containers waiting:"],
  [StatusReason.CONNECTIONS_NOT_RESET, "connections not reset:"],
  [StatusReason.RULES_NOT_VERIFIED, "rules not verified:"],
  [StatusReason.EXEMPTIONS_NOT_UPDATED, "exemptions not updated:"],
  [StatusReason.NOT_GUARDED, "not guarded:"],
  [StatusReason.GUESTS_NOT_GUARDED, "guests not guarded:"],
  [StatusReason.PODS_OPEN_AT_BOOT, "pods open at boot:"],
  [StatusReason.CLOCK_WRONG, "clock wrong:"],
]);

/** The reason that each problem of an agent is shown as, most serious first. */
export const PROBLEM_REASONS: ReadonlyMap<ProblemKind, StatusReason> = new Map([
  [ProblemKind.RULES_NOT_VERIFIED, StatusReason.RULES_NOT_VERIFIED],
  [ProblemKind.BRIDGES_NOT_CUT, StatusReason.BRIDGES_NOT_CUT],
  [ProblemKind.CONTAINERS_NOT_FOLLOWED, StatusReason.CONTAINERS_NOT_FOLLOWED],
  [ProblemKind.CONTAINERS_WAITING, StatusReason.CONTAINERS_WAITING],
  [ProblemKind.UNSPECIFIED, StatusReason.OTHER],
  [ProblemKind.CONNECTIONS_NOT_ENDED, StatusReason.CONNECTIONS_NOT_ENDED],
  [ProblemKind.EXEMPTIONS_NOT_UPDATED, StatusReason.EXEMPTIONS_NOT_UPDATED],
  [ProblemKind.NOT_GUARDED, StatusReason.NOT_GUARDED],
  [ProblemKind.GUESTS_NOT_GUARDED, StatusReason.GUESTS_NOT_GUARDED],
  [ProblemKind.ADDRESSES_NOT_REPORTED, StatusReason.ADDRESSES_NOT_REPORTED],
  [ProblemKind.NAMES_NOT_LEARNED, StatusReason.NAMES_NOT_LEARNED],
  [ProblemKind.NOT_ROUTED, StatusReason.NOT_ROUTED],
  [ProblemKind.SOCKETS_NOT_MOVED, StatusReason.SOCKETS_NOT_MOVED],
  [ProblemKind.GUESTS_NOT_ROUTED, StatusReason.GUESTS_NOT_ROUTED],
  [ProblemKind.CONNECTIONS_NOT_RESET, StatusReason.CONNECTIONS_NOT_RESET],
  [ProblemKind.CLOCK_WRONG, StatusReason.CLOCK_WRONG],
  // It can last for good, and must not hide a problem that is in effect now.
  [ProblemKind.PODS_OPEN_AT_BOOT, StatusReason.PODS_OPEN_AT_BOOT],
]);

/** The reasons of a DEGRADED workload that denies every new connection that its latest policy does. */
const WHOLLY_IN_FORCE: ReadonlySet<StatusReason | undefined> = new Set([
  StatusReason.CONNECTIONS_NOT_ENDED,
  StatusReason.EXEMPTIONS_NOT_UPDATED,
  StatusReason.NOT_GUARDED,
  StatusReason.GUESTS_NOT_GUARDED,
  StatusReason.ADDRESSES_NOT_REPORTED,
  StatusReason.NAMES_NOT_LEARNED,
  StatusReason.SOCKETS_NOT_MOVED,
  StatusReason.GUESTS_NOT_ROUTED,
  StatusReason.NOT_ROUTED,
  StatusReason.CONNECTIONS_NOT_RESET,
  StatusReason.PODS_OPEN_AT_BOOT,
  StatusReason.CLOCK_WRONG,
]);

/** True if a problem lets through new connections that the policy denies. That holds up a rollout. */
export function leavesPolicyIncomplete(kind: ProblemKind): boolean {
  return !WHOLLY_IN_FORCE.has(PROBLEM_REASONS.get(kind));
}

/** The fields of a status that say why the workload is in its state. */
export type ReasonFields = Pick<WorkloadStatus, "reason" | "cause" | "detail">;

/** Returns the fields for a reason, including the sentence for people. */
export function encodeReason(reason: StatusReason, text: string): ReasonFields {
  const prefix = PREFIXES.get(reason);
  if (prefix !== undefined) return { reason, cause: text, detail: `${prefix} ${text}` };
  return { reason: text === "" ? StatusReason.UNSPECIFIED : reason, cause: "", detail: text };
}

/** For users of the library: returns a status's reason and cause. A missing or unknown reason is OTHER. */
export function decodeReason(
  status: Partial<ReasonFields> | undefined,
): Pick<ReasonFields, "reason" | "cause"> {
  const { reason = StatusReason.OTHER, cause = "" } = status ?? {};
  return PREFIXES.has(reason) ? { reason, cause } : { reason: StatusReason.OTHER, cause: "" };
}

/** True if the workload has confirmed that all of its latest policy is in force. */
export function enforcesLatestPolicy(
  status: (Pick<WorkloadStatus, "state"> & Partial<ReasonFields>) | undefined,
): boolean {
  if (status?.state !== AgentState.DEGRADED) return status?.state === AgentState.SYNCED;
  return WHOLLY_IN_FORCE.has(status.reason);
}
