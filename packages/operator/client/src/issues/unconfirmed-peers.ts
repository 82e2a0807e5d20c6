import type { GetLeasesResponse, ServiceStatusResponse } from "@ringwall/wire";
import { count } from "../count.ts";
import { createIssue, type StatusIssue } from "./status-issue.ts";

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

/** Returns the registrar that tracks leases, if it is among `services`. */
export function findLeaseTracker(
  services: readonly ServiceStatusResponse[],
): ServiceStatusResponse | undefined {
  return services.find(({ slots }) => slots.includes("registrar.leases"));
}

/** A field is absent if there is nothing to report. */
export function unconfirmedPeers(
  services: readonly ServiceStatusResponse[],
  leases: GetLeasesResponse | undefined,
): UnconfirmedPeers {
  const frozenLeases = Math.max(0, ...(leases?.frozen ?? []).map(({ held }) => held));
  const pods = findLeaseTracker(services)?.missingPods;
  return {
    ...(pods && {
      missingPods: { count: pods.count, workloads: pods.workloads, reason: pods.reason },
    }),
    ...(frozenLeases > 0 && { frozenLeases }),
  };
}

export function unconfirmedPeerIssues(peers: UnconfirmedPeers): StatusIssue[] {
  const { missingPods: pods, frozenLeases } = peers;
  const issues: StatusIssue[] = [];
  if (pods !== undefined) {
    const more = pods.count - pods.workloads.length;
    const text = `still allowing ${count(pods.count, "pod")} that the cluster does not list,`;
    issues.push(
      createIssue("missing-pods", "", text, [
        `because ${pods.reason}:`,
        ...pods.workloads.map((id) => `  ${id}`),
        ...(more > 0 ? [`  and ${more} more`] : []),
        "Check the registrar's cluster and rights. If the pods are gone:",
        "  kubectl get pods,svc -A -o json |",
        "    ringwall import kubernetes --prune -f -",
      ]),
    );
  }
  if (frozenLeases !== undefined) {
    const text = `still allowing ${count(frozenLeases, "workload")} whose heartbeats stopped at once`;
    issues.push(
      createIssue("frozen-leases", "", text, [
        "To list them: ringwall leases show",
        "If they are gone: ringwall leases lift --reason TEXT",
      ]),
    );
  }
  return issues;
}
