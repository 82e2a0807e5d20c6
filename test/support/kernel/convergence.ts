/**
 * Tells when a fleet has converged. SYNCED is not enough, because a status stays SYNCED until the
 * latest commit and the latest addresses have been rendered.
 */
import { type FleetSnapshot, listStatus, readClusterIndex, readFleet } from "@ringwall/client";
import { renderPolicies } from "@ringwall/engine/testing";
import { configurationAt } from "@ringwall/policy";
import { bodyDigest } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { toHex, type WorkloadStatus } from "@ringwall/wire";
import { NewPodInput } from "../../../services/renderer/src/registry/new-pod-input.ts";
import type { ControlPlane } from "../plane/control-plane.ts";
import { PatientOperator } from "../plane/patient-operator.ts";

const DEADLINE_MS = 120_000;

/**
 * Returns those of `ids` that have not acknowledged the policy that the snapshot renders to.
 * A node's policy also depends on the `namespaces` of a followed cluster.
 */
export function findOutdated(
  { tree, configuration, workloads }: FleetSnapshot,
  statuses: readonly WorkloadStatus[],
  ids: readonly string[],
  namespaces?: readonly string[],
): string[] {
  const specs = workloads.map(({ workload }) => workload);
  const newPods = new NewPodInput();
  for (const spec of specs) newPods.workloadChanged(undefined, spec);
  const current = configurationAt(configuration, Number(tree.head?.timeUnixMs ?? 0n));
  const rendered = newPods.addTo(current, namespaces);
  const policies = renderPolicies(rendered, specs, (id) => ids.includes(id));
  const acked = new Map(statuses.map((each) => [each.workload, toHex(each.ackedDigest)]));
  return ids.filter((id) => acked.get(id) !== bodyDigest(policies.get(id)));
}

/** Waits until these workloads enforce the latest commit and registry. From then on, no packet may leak. */
export async function awaitConvergence(plane: ControlPlane, ids: readonly string[]): Promise<void> {
  const operator = new PatientOperator(plane.bus);
  const outdated = async () => {
    const snapshot = await readFleet(operator);
    const index = await readClusterIndex(operator);
    return findOutdated(snapshot, await listStatus(operator), ids, index?.namespaces);
  };
  await eventually(
    "every policy is acknowledged",
    outdated,
    ({ length }) => length === 0,
    DEADLINE_MS,
  );
}
