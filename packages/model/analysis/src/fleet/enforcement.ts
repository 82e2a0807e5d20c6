/** Whether an agent enforces a workload: its own agent, or that of its host. */
import {
  AgentState,
  describeSourceDrops,
  readHostFacts,
  StatusReason,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";

/** Returns the host of a guest, or the empty string for any other workload. */
export function hostOf(record: WorkloadRecord | undefined): string {
  return record?.host ?? "";
}

/** Returns the node whose policy applies to a host-network pod, or else the empty string. */
export function sharedNodeOf(record: WorkloadRecord | undefined): string {
  return record?.hostNetwork === true && record.keys.length === 0 ? record.node : "";
}

/**
 * True if no agent has ever installed a policy on the workload, or its host reports that a guest's
 * policy is not in force. Gateways forget offline agents when they restart, so without a session
 * the registry's record of an agent or a host decides.
 */
export function hasNeverEnforced(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): boolean {
  return notEnforcedReason(status) !== undefined || hasNoPolicy(record, status);
}

/** True if no agent has ever installed a policy for the workload. */
export function hasNoPolicy(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): boolean {
  if (status === undefined || status.session === 0n) {
    return record?.leased !== true && hostOf(record) === "";
  }
  // A held agent runs a policy that the control plane does not know.
  const hasPolicy = status.ackedVersion > 0n || status.ackedDigest.length > 0;
  return !hasPolicy && status.state !== AgentState.HELD;
}

/** Returns a guest's host's reason for not enforcing it, if it has given one. */
export function notEnforcedReason(status: WorkloadStatus | undefined): string | undefined {
  return status?.reason === StatusReason.NOT_ENFORCED ? status.cause : undefined;
}

/**
 * True for a guest whose host is offline. Unlike a host's own rules, a guest's depend on a running
 * agent that binds them to its current addresses, so they may or may not be in force.
 */
export function isEnforcementUnknown(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): boolean {
  return hostOf(record) !== "" && (status?.state ?? AgentState.OFFLINE) === AgentState.OFFLINE;
}

/**
 * True for a connected host that is behind, if its gateway says why. A push that is on its way has no
 * detail, and a guest often waits a moment for its next instance.
 */
export function isDelayed({ state, host, detail, headVersion }: WorkloadStatus): boolean {
  return state === AgentState.PENDING && host === "" && detail !== "" && headVersion > 0n;
}

/** Says that `hasNoPolicy` is true. */
export function noPolicyText(id: string): string {
  return `no agent has ever installed a policy on ${id}`;
}

/**
 * True if a host's agent cuts open connections and forwarding under a quarantine. Undefined without
 * a session, because the agent has then reported no facts.
 */
export function canIsolate(status: WorkloadStatus | undefined): boolean | undefined {
  if (readHostFacts(status?.facts).isolatesQuarantines) return true;
  return (status?.session ?? 0n) > 0n ? false : undefined;
}

function absentDetail(record: WorkloadRecord | undefined): string {
  const node = record?.node ?? "";
  if (hostOf(record) !== "") return `its host ${hostOf(record)} is not connected`;
  return node === "" ? "no agent has connected" : `${node} has not joined as a node`;
}

/** Explains why a workload is in its state, also for guests and pods without a session. */
export function detailOf(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): string {
  if (sharedNodeOf(record) !== "") return `on the network of ${sharedNodeOf(record)}`;
  const isHosted = hostOf(record) !== "" || (record?.node ?? "") !== "";
  const hasNoSession = status?.state === AgentState.OFFLINE && status.session === 0n;
  if (status === undefined || (isHosted && hasNoSession)) return absentDetail(record);
  const [drops] = status.sourceDrops;
  return status.detail || (drops ? describeSourceDrops(drops) : "");
}
