import { OperatorError } from "@ringwall/basics";
import { count, type Operator } from "@ringwall/client";
import type { ServiceStatusResponse } from "@ringwall/wire";
import type { Out } from "./out.ts";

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

/** Asks the registrar that tracks leases. A field is absent if it has nothing to report. */
export async function readUnconfirmedPeers(
  operator: Operator,
  services: readonly ServiceStatusResponse[],
): Promise<UnconfirmedPeers> {
  const registrar = services.find(({ slots }) => slots.includes("registrar.leases"));
  if (registrar === undefined) return {};
  const leases = await operator.call("lease.get", {}).catch((error: unknown) => {
    // The slot may be moving to another instance, which starts without a freeze.
    if (!(error instanceof OperatorError)) throw error;
  });
  const frozenLeases = Math.max(0, ...(leases?.frozen ?? []).map(({ held }) => held));
  const pods = registrar.missingPods;
  return {
    ...(pods && {
      missingPods: { count: pods.count, workloads: pods.workloads, reason: pods.reason },
    }),
    ...(frozenLeases > 0 && { frozenLeases }),
  };
}

/** Formats the workloads and the remedies for `ringwall status`. */
export function unconfirmedPeerLines({ paint }: Out, peers: UnconfirmedPeers): string[] {
  const { missingPods: pods, frozenLeases } = peers;
  const lines: string[] = [];
  if (pods !== undefined) {
    const more = pods.count - pods.workloads.length;
    lines.push(
      `missing pods   ${paint.red(`still allowing ${count(pods.count, "pod")} that the cluster does not list,`)}`,
      ...[
        `because ${pods.reason}:`,
        ...pods.workloads.map((id) => `  ${id}`),
        ...(more > 0 ? [`  and ${more} more`] : []),
        "Check the registrar's cluster and rights. If the pods are gone:",
        "  kubectl get pods,svc -A -o json |",
        "    ringwall import kubernetes --prune -f -",
      ].map((line) => `               ${line}`),
    );
  }
  if (frozenLeases !== undefined) {
    lines.push(
      `leases         ${paint.red(`still allowing ${count(frozenLeases, "workload")} whose heartbeats stopped at once`)}`,
      "               To list them: ringwall leases show",
      "               If they are gone: ringwall leases lift --reason TEXT",
    );
  }
  return lines;
}
