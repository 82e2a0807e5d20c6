import { AgentState, type WorkloadRecord, type WorkloadStatus } from "@ringwall/wire";

/** What people see in place of SYNCED for a service without containers. No agent reports it. */
const STOPPED = "STOPPED";

/**
 * True for a Compose service that has its policy, but no running container. In any other state, the
 * record may be out of date, and that state matters more.
 */
export function isStopped(
  record: WorkloadRecord | undefined,
  status: WorkloadStatus | undefined,
): boolean {
  if (record?.container === undefined || status?.state !== AgentState.SYNCED) return false;
  return record.addresses.length === 0 && record.runsWithoutAddress !== true;
}

/** Returns the state to show to people. */
export function shownState(workload: {
  readonly state: string;
  readonly stopped?: boolean | undefined;
}): string {
  return workload.stopped === true ? STOPPED : workload.state;
}
