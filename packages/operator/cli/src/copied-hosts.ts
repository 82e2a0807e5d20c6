import { abbreviateLines } from "@ringwall/basics";
import { listStatus, type Operator } from "@ringwall/client";
import { AgentState, decodeReason, StatusReason, type WorkloadStatus } from "@ringwall/wire";

/** Maximum number of copied hosts listed by name; the rest are only counted. */
const MAX_LISTED = 5;

/** A workload whose identity a second live agent uses. */
export interface CopiedHost {
  readonly id: string;
  /** Human-readable location of the second agent. */
  readonly copyAt: string;
}

/** Returns the workloads for which gateways are refusing a second agent. */
export async function listCopiedHosts(operator: Operator): Promise<CopiedHost[]> {
  return copiedHosts(await listStatus(operator, [], [AgentState.DEGRADED]));
}

/** Like `listCopiedHosts`, for statuses that are already loaded. */
export function copiedHosts(degraded: readonly WorkloadStatus[]): CopiedHost[] {
  return degraded.flatMap((status) => {
    const { reason, cause } = decodeReason(status);
    return reason === StatusReason.DUPLICATE ? { id: status.workload, copyAt: cause } : [];
  });
}

/** Formats copied hosts for `status` and `doctor`. */
export function copiedLines(hosts: readonly CopiedHost[]): string[] {
  const lines = hosts.map(({ id, copyAt }) => `${id}: refusing a second agent at ${copyAt}`);
  return abbreviateLines(lines, MAX_LISTED);
}
