import { type EffectiveWorkload, findLockedOutWorkloads, findQuarantines } from "@ringwall/policy";
import type { FleetSnapshot } from "../fleet/fleet.ts";

/**
 * Returns the quarantined ones among `chosen` that no rule would let anyone reach if they stayed
 * enforced after their release. A commit's own check misses them, because they are enforced already.
 */
export function closedAfterRelease(
  { configuration, workloads }: FleetSnapshot,
  chosen: readonly EffectiveWorkload[],
): readonly string[] {
  const ids = new Set(chosen.map(({ workload }) => workload.id));
  const quarantines = findQuarantines(configuration).filter(({ workload }) => ids.has(workload));
  if (quarantines.length === 0) return [];
  const lifted = new Set(quarantines.flatMap(({ rulesets }) => rulesets));
  const released = quarantines.map(({ workload }) => workload);
  return findLockedOutWorkloads(
    { ...configuration, inventory: [], containers: [] },
    { ...configuration, rulesets: configuration.rulesets.filter((each) => !lifted.has(each)) },
    workloads.map(({ workload }) => ({ ...workload, enforced: !released.includes(workload.id) })),
  );
}
