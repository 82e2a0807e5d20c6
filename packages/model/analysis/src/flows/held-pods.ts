import { matches } from "@ringwall/labels";
import {
  type Configuration,
  holdReasonOf,
  type WorkloadSpec,
  withHeldPodsIsolated,
  workloadRoles,
} from "@ringwall/policy";
import { closingWorkloads } from "../connections/connection-changes.ts";

/**
 * Returns the pods for which a change may close connections once the cluster's policies are
 * available again. Without those policies, a pod appears to accept everything. Throws
 * FleetTooLargeError.
 */
export function closingHeldPods(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  weakened: readonly string[] = [],
): string[] {
  const isolated = withHeldPodsIsolated(after);
  if (isolated === after) return [];
  const closing = closingWorkloads(withHeldPodsIsolated(before), isolated, workloads, weakened);
  const ids = new Set([...closing.inbound, ...closing.outbound]);
  const holding = after.rulesets.filter((spec) => holdReasonOf(spec) !== undefined);
  const roles = workloadRoles(after, workloads);
  const isHeld = (at: number) =>
    holding.some(({ scope }) => matches(scope, roles[at]?.labels ?? {}));
  return workloads.filter(({ id }, at) => ids.has(id) && isHeld(at)).map(({ id }) => id);
}
