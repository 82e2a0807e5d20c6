/** The fields of `status --json` that have more structure than a problem's text. */
import type { Facts } from "@ringwall/problems";
import { AgentState, StatusReason } from "@ringwall/wire";

/** A workload whose identity a second live agent uses. */
export interface CopiedHost {
  readonly id: string;
  /** Human-readable location of the second agent. */
  readonly copyAt: string;
}

/** Workloads that seem to be gone, but stay allowed because too many vanished at once. */
export interface UnconfirmedPeers {
  /** Registered pods that the cluster does not list. `workloads` has the first few. */
  readonly missingPods?: {
    readonly count: number;
    readonly workloads: readonly string[];
    readonly reason: string;
  };
  /** The number of workloads without heartbeats whose expiry is frozen. */
  readonly frozenLeases?: number;
}

export function copiedHosts({ agents = [] }: Facts): CopiedHost[] {
  return agents.flatMap((agent) => {
    const { reason, cause = "" } = agent;
    const isCopied = agent.state === AgentState.DEGRADED && reason === StatusReason.DUPLICATE;
    return isCopied ? { id: agent.workload, copyAt: cause } : [];
  });
}

/** A field is absent if there is nothing to report. */
export function unconfirmedPeers({ services = [], freezes = [] }: Facts): UnconfirmedPeers {
  const frozenLeases = Math.max(0, ...freezes.map(({ held }) => held));
  const pods = services.find(({ missingPods }) => missingPods)?.missingPods;
  return {
    ...(pods && {
      missingPods: { count: pods.count, workloads: pods.workloads, reason: pods.reason },
    }),
    ...(frozenLeases > 0 && { frozenLeases }),
  };
}
