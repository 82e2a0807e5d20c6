import { hasNeverEnforced } from "@ringwall/analysis";
import {
  AgentState,
  decodeReason,
  StatusReason,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { NOT_ENFORCING_FIX, NOT_ENFORCING_REASONS, type NotEnforcing } from "../not-enforcing.ts";
import { createIssue, type StatusIssue } from "./status-issue.ts";

/** The states that are always an issue. OFFLINE is one only for a workload that is behind. */
export const FAULTY_STATES: readonly AgentState[] = [
  AgentState.DEGRADED,
  AgentState.HELD,
  AgentState.UNKNOWN,
];

const MAY_ALLOW = "may still allow what a commit has closed";

/** Returns one issue for each workload in one of `FAULTY_STATES`. */
export function agentIssues(statuses: readonly WorkloadStatus[]): StatusIssue[] {
  return statuses.flatMap((status) => {
    const { workload, state, detail } = status;
    if (state === AgentState.HELD) return createIssue("agent-held", workload, detail);
    if (state === AgentState.UNKNOWN) return createIssue("unknown", workload, detail);
    return state === AgentState.DEGRADED ? degradedIssue(status) : [];
  });
}

function degradedIssue(status: WorkloadStatus): StatusIssue {
  const { workload, detail } = status;
  const { reason, cause } = decodeReason(status);
  switch (reason) {
    case StatusReason.DUPLICATE:
      return createIssue("copied", workload, `refusing a second agent at ${cause}`);
    case StatusReason.AGENT_TOO_OLD:
      return createIssue(
        "old-agent",
        workload,
        "agent too old, gets no updates until you upgrade it",
      );
    case StatusReason.NOT_ENFORCED:
      return createIssue("unfiltered", workload, cause);
    default:
      return createIssue("degraded", workload, detail);
  }
}

/** The example's agents are meant to filter nothing, so they are no issue. */
export function notEnforcingIssues(workloads: readonly NotEnforcing[]): StatusIssue[] {
  return workloads
    .filter(({ cause }) => cause !== "example")
    .map(({ id, cause }) =>
      createIssue("not-enforcing", id, `${NOT_ENFORCING_REASONS[cause]}; ${NOT_ENFORCING_FIX}`),
    );
}

/** True if a workload is offline and has not acknowledged its latest policy. */
export function isOfflineAndBehind({ state, headVersion, ackedVersion }: WorkloadStatus): boolean {
  return state === AgentState.OFFLINE && headVersion > 0n && ackedVersion !== headVersion;
}

/**
 * Returns one issue for each enforced host that is offline and behind. A guest counts for its host.
 * The registry tells which are enforced, because a gateway knows the mode only of a policy that it
 * has loaded. Without `records`, any workload may be enforced.
 */
export function offlineIssues(
  statuses: readonly WorkloadStatus[],
  records: ReadonlyMap<string, WorkloadRecord> | undefined,
): StatusIssue[] {
  const issues = new Map<string, StatusIssue>();
  for (const status of statuses.filter(isOfflineAndBehind)) {
    const { workload, host } = status;
    const record = records?.get(workload);
    if (records !== undefined && record?.enforced !== true) continue;
    if (host === "" || !issues.has(host))
      issues.set(host || workload, offlineIssue(status, record));
  }
  return [...issues.values()];
}

function offlineIssue(status: WorkloadStatus, record: WorkloadRecord | undefined): StatusIssue {
  const { workload, host, session } = status;
  const issue = (text: string): StatusIssue => createIssue("offline", host || workload, text);
  if (record === undefined) return issue("offline and behind; its mode is unknown");
  if (host !== "") return issue(`offline, and its enforced guests ${MAY_ALLOW}`);
  if (hasNeverEnforced(record, status))
    return createIssue("no-agent", workload, "enforced, but no agent has installed its policy");
  // A gateway that has restarted does not know what an offline agent has acknowledged.
  if (session === 0n) return issue("enforced and offline; the policy that it runs is unknown");
  return issue(`enforced, offline and behind, so it ${MAY_ALLOW}`);
}
