import { OperatorError } from "@ringwall/basics";
import { effectiveWorkloads } from "@ringwall/policy";
import { type FleetSnapshot, readFleet } from "../fleet/fleet.ts";
import type { Operator } from "../operator.ts";

/**
 * Runs `commit`, which must leave workloads enforced, with a reader of the fleet for its edit.
 * A workload's `enforced` mark outlasts the commit
 * that weakened it until a renderer clears it, and only the version-keeper can tell. If it names such
 * workloads, the edit runs again without their marks.
 */
export async function commitEnforcing<Committed>(
  commit: (readCurrentFleet: (operator: Operator) => Promise<FleetSnapshot>) => Promise<Committed>,
): Promise<Committed> {
  const weakened = new Set<string>();
  for (;;) {
    try {
      return await commit(async (operator) =>
        withoutQuarantineLabels(await readFleet(operator), weakened),
      );
    } catch (error) {
      const added = unenforcedIn(error).filter((id) => !weakened.has(id));
      if (added.length === 0) throw error;
      for (const id of added) weakened.add(id);
    }
  }
}

function unenforcedIn(error: unknown): readonly string[] {
  const ids = error instanceof OperatorError ? error.details.data?.unenforced : undefined;
  return Array.isArray(ids) ? ids : [];
}

function withoutQuarantineLabels(fleet: FleetSnapshot, ids: ReadonlySet<string>): FleetSnapshot {
  if (ids.size === 0) return fleet;
  const specs = fleet.workloads.map(({ workload }) =>
    ids.has(workload.id) ? { ...workload, enforced: false } : workload,
  );
  return { ...fleet, workloads: effectiveWorkloads(fleet.authored, specs) };
}
