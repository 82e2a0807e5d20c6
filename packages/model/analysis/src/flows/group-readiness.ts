import {
  type Configuration,
  type InventorySpec,
  type WorkloadSpec,
  workloadRoles,
} from "@ringwall/policy";
import type { WorkloadFlow } from "./broken-flows.ts";
import {
  checkFlows,
  type FlowCheck,
  type FlowCheckInput,
  type WorkloadFlowGap,
} from "./check-flows.ts";
import type { RecordedFleet } from "./unused-rules.ts";

/** The input of `groupReadiness`. */
export interface ReadinessInput extends RecordedFleet, Pick<FlowCheckInput, "holdersSince"> {
  /** The label keys that group the workloads. */
  readonly keys: readonly string[];
  /** True for a pod on its node's network, whose own mode has no effect. */
  readonly isOnHostNetwork: (workload: string) => boolean;
}

/** What enforcing one group of workloads would do to the recorded flows. */
export interface GroupReadiness {
  /** The value of each key; empty if the workloads lack the label. */
  readonly values: readonly string[];
  readonly workloads: number;
  /** Number of workloads that are not enforced yet. */
  readonly pending: number;
  readonly verdict: FlowCheck["verdict"];
  readonly brokenCount: number;
  /** The newly denied flow with the most connections. */
  readonly broken: WorkloadFlow | undefined;
  /** One gap for each workload that has any. */
  readonly missing: readonly WorkloadFlowGap[];
}

/**
 * Returns, for each group that is not fully enforced, the verdict of `checkFlows` on enforcing it.
 * One check covers all groups, because a flow is evaluated only against the rules of the workload
 * that recorded it. Throws FleetTooLargeError.
 */
export function* groupReadiness(input: ReadinessInput): Generator<void, GroupReadiness[], void> {
  const { configuration, workloads, keys, inbound, isOnHostNetwork } = input;
  const members = workloadRoles(configuration, workloads).map(({ mode, labels }, at) => {
    const id = workloads[at]?.id ?? "";
    const values = keys.map((key) => (Object.hasOwn(labels, key) ? (labels[key] ?? "") : ""));
    return { id, values, isPending: mode !== "enforced" && !isOnHostNetwork(id) };
  });
  const broken = new Map<string, { readonly count: number; readonly top: WorkloadFlow }>();
  const gaps = new Map<string, WorkloadFlowGap>();
  const { missing } = yield* checkFlows({
    ...input,
    ...inbound,
    before: configuration,
    after: withAllEnforced(configuration, workloads),
    onChecked: (workload, direction, flows, [gap]) => {
      // A gap may name a deleted replica, which belongs to no group.
      if (gap !== undefined) gaps.set(workload, gap);
      for (const flow of flows) {
        const known = broken.get(workload);
        const isTop = known === undefined || flow.connections > known.top.connections;
        const top = isTop ? { ...flow, workload, direction } : known.top;
        broken.set(workload, { count: (known?.count ?? 0) + 1, top });
      }
    },
  });
  for (const gap of missing) if (!gaps.has(gap.workload)) gaps.set(gap.workload, gap);
  return [...Map.groupBy(members, ({ values }) => JSON.stringify(values)).values()]
    .map((group): GroupReadiness => {
      const flows = group.flatMap(({ id }) => broken.get(id) ?? []);
      const missing = group.flatMap(({ id }) => gaps.get(id) ?? []);
      return {
        values: group[0]?.values ?? [],
        workloads: group.length,
        pending: group.filter(({ isPending }) => isPending).length,
        verdict: flows.length > 0 ? "unsafe" : missing.length > 0 ? "unknown" : "safe",
        brokenCount: flows.reduce((sum, { count }) => sum + count, 0),
        broken: flows.sort((a, b) => b.top.connections - a.top.connections)[0]?.top,
        missing,
      };
    })
    .filter(({ pending }) => pending > 0);
}

/** Sets the mode in each workload's own inventory unit, as `ringwall mode` does. */
function withAllEnforced(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
): Configuration {
  const { inventory } = configuration;
  const named = new Set(inventory.map(({ workload }) => workload));
  const added = workloads
    .filter(({ id }) => !named.has(id))
    .map(({ id }) => ({ name: id, workload: id }));
  return {
    ...configuration,
    inventory: [...inventory, ...added].map(
      (unit): InventorySpec => (unit.workload === undefined ? unit : { ...unit, mode: "enforced" }),
    ),
  };
}
