import type { ConvergenceResponse, MissingAgent, WorkloadStatus } from "@ringwall/wire";

/** A workload that lacks a commit, with the reason that `--wait` prints. */
export type MissingHost = Pick<MissingAgent, "workload" | "reason" | "detail">;

/** How far a commit has come. The gateways decide that, as they do for `--wait`. */
export interface Rollout {
  /** `offline`: only offline hosts lack the commit. `unknown`: no gateway answers. */
  readonly state: "converged" | "offline" | "under-way" | "held" | "unknown";
  readonly hosts: number;
  readonly acked: number;
  /** At most 1,000 of the hosts that lack the commit. */
  readonly missing: readonly MissingHost[];
}

/** Reasons for which no acknowledged version counts. */
const OVERRIDING_REASONS: ReadonlySet<string> = new Set(["refused", "held", "unknown"]);

/**
 * Derives a commit's rollout from the gateways' answer. `versions` has the version that the commit
 * produced for each workload that still exists, and is undefined if that is not known exactly.
 */
export function computeRollout(
  convergence: ConvergenceResponse | undefined,
  versions: ReadonlyMap<string, bigint> | undefined,
  statuses: ReadonlyMap<string, WorkloadStatus>,
): Rollout {
  if (convergence === undefined) return { state: "unknown", hosts: 0, acked: 0, missing: [] };
  const { rendered, heldReason } = convergence;
  let { agents: hosts, acked, offline } = convergence;
  let missing = convergence.missing.map(
    ({ workload, reason, detail }): MissingHost => ({ workload, reason, detail }),
  );
  // Gateways that have forgotten a commit check the whole fleet against its latest policies.
  // Leave out the hosts that lack only a later change.
  if (versions !== undefined && rendered && missing.length === hosts - acked) {
    missing = missing.filter(
      ({ workload, reason }) =>
        OVERRIDING_REASONS.has(reason) ||
        !hasVersion(statuses.get(workload), versions.get(workload) ?? 1n),
    );
    hosts = versions.size + missing.filter(({ workload }) => !versions.has(workload)).length;
    acked = hosts - missing.length;
    offline = missing.filter(({ reason }) => reason === "offline").length;
  }
  const progress = { hosts, acked, missing };
  if (heldReason !== "") return { state: "held", ...progress };
  if (!rendered || acked + offline < hosts) return { state: "under-way", ...progress };
  return { state: acked === hosts ? "converged" : "offline", ...progress };
}

/** Returns whether an agent has acknowledged a version or a later one of the same log. */
export function hasVersion(status: WorkloadStatus | undefined, version: bigint): boolean {
  if (status === undefined || version === 0n) return false;
  return status.ackedVersion >= version && status.ackedVersion <= status.headVersion;
}
