import type { WorkloadRecord, WorkloadStatus } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { type WorkloadView, workloadViews } from "../fleet/inventory-view.ts";
import type { FilterableWorkload } from "./filter-terms.ts";

/** Returns the id of a pod's node or of a guest's host, or else the empty string. */
export function nodeOfRecord(record: WorkloadRecord | undefined): string {
  // An inventory adapter can name a pod's node only in an attribute.
  const named = record?.attributes.node?.toLowerCase().replaceAll(".", "__");
  return record?.node || record?.host || named || "";
}

/** Returns the fields of a workload that filters match. */
export function toFilterable(fleet: FleetSnapshot, view: WorkloadView): FilterableWorkload {
  const { id, mode, state, addresses, agent } = view;
  return {
    id,
    labels: Object.fromEntries(view.labels.map(({ key, value }) => [key, value])),
    mode,
    state,
    ...(view.stopped && { stopped: true }),
    addresses,
    node: nodeOfRecord(fleet.records.get(id)),
    agentVersion: agent,
  };
}

/** Returns the registered workloads, in their order. `statuses` matter only if `needsStatus`. */
export function filterableFleet(
  fleet: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
): FilterableWorkload[] {
  return workloadViews(fleet, statuses).map((view) => toFilterable(fleet, view));
}
