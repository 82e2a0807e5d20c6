import { create } from "@bufbuild/protobuf";
import type { Operator } from "@ringwall/client";
import { PolicyTree, type RulesetSpec } from "@ringwall/policy";
import { AgentState, WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { FleetView } from "../fleet-view.ts";
import { LiveFleet } from "../live-fleet.ts";

/** Creates a fully loaded test fleet: workloads with a `role` label, all SYNCED. */
export function createTestFleet(
  roles: Readonly<Record<string, string>>,
  rulesets: readonly RulesetSpec[] = [],
) {
  // The client is never called, because all facts are set directly.
  const live = new LiveFleet({} as Operator, () => undefined, new AbortController().signal);
  const records = Object.entries(roles).map(([id, role], at) =>
    create(WorkloadRecordSchema, {
      id,
      labels: { role },
      addresses: [`10.0.${at >> 8}.${at & 255}`],
    }),
  );
  live.workloads.set({ byId: new Map(records.map((each) => [each.id, each])), isWhole: true });
  const tree = { head: undefined, environment: "", files: [] };
  const configuration = { ...new PolicyTree().effective().configuration, rulesets };
  live.configuration.set({ tree, configuration, authored: configuration, findings: [] });
  /** Marks the given agents DEGRADED and all others SYNCED. */
  const degrade = (...bad: readonly string[]) => {
    const statuses = Object.keys(roles).map((workload) => {
      const state = bad.includes(workload) ? AgentState.DEGRADED : AgentState.SYNCED;
      return create(WorkloadStatusSchema, { workload, state });
    });
    live.states.set(new Map(statuses.map((each) => [each.workload, each])));
  };
  degrade();
  return { live, fleetView: new FleetView(live), degrade };
}
