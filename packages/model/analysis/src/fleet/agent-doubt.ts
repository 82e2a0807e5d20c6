/** Why an agent that has a policy may not apply the current rules. `explain` and a live `test` both ask this. */
import { AgentState, isUnsupportedAgent, notEnforcingCause, StatusReason } from "@ringwall/wire";
import { isDelayed, isEnforcementUnknown } from "./enforcement.ts";
import type { FleetModel } from "./fleet-model.ts";
import type { GapKind, VerdictGap } from "./verdict.ts";

const FAULTS: ReadonlyMap<AgentState, string> = new Map([
  [AgentState.DEGRADED, "DEGRADED"],
  [AgentState.HELD, "HELD"],
  [AgentState.UNKNOWN, "UNKNOWN"],
]);

/**
 * Returns why nothing shows that the rules of the workload `id` are in force. A guest's `GuestReport` says
 * which of its connections are not filtered. The example's agents count as if they filtered packets.
 */
export function agentDoubt(fleet: FleetModel, id: string): VerdictGap | undefined {
  const [record, status] = [fleet.records.get(id), fleet.statuses.get(id)];
  const agent = fleet.hosts.get(id) ?? id;
  const gap = (kind: GapKind, cause: string): VerdictGap => ({
    kind,
    workload: id,
    message: `${cause}, so this may still pass`,
  });
  if (isEnforcementUnknown(record, status))
    return gap("host-offline", `${agent}, the host of ${id}, is offline`);
  if (status === undefined) return gap("host-offline", `no gateway reports on ${id}`);
  const { state, reason } = status;
  if (reason === StatusReason.AGENT_TOO_OLD)
    return gap("agent-too-old", `the agent of ${id} does not support these rules`);
  const unsupported = unsupportedAgentGap(fleet, id);
  if (unsupported !== undefined) return unsupported;
  if (notEnforcingCause(fleet.statuses.get(agent)?.facts) === "file-backend")
    return fileBackendGap(agent);
  if (state === AgentState.OFFLINE) return gap("host-offline", `${id} is offline`);
  if (isDelayed(status)) return gap("not-synced", `${id} does not get its latest policy`);
  const fault = reason === StatusReason.NOT_ENFORCED ? undefined : FAULTS.get(state);
  return fault === undefined ? undefined : gap("not-synced", `${id} is ${fault}`);
}

export function fileBackendGap(id: string): VerdictGap {
  const message = `the agent of ${id} only writes its rules to a file (--backend file)`;
  return { kind: "file-backend", workload: id, message };
}

/** Returns a gap if the agent that enforces the workload `id` is of an unsupported release. */
export function unsupportedAgentGap(fleet: FleetModel, id: string): VerdictGap | undefined {
  const host = fleet.hosts.get(id) ?? id;
  const status = fleet.statuses.get(host);
  if (status === undefined || !isUnsupportedAgent(status)) return undefined;
  const message = `${host} runs the unsupported agent ${status.agentVersion}, which may decide otherwise`;
  return { kind: "agent-too-old", workload: host, message };
}
