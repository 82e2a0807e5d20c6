import { type ClusterServer, eventually } from "@ringwall/testkit";
import type { StateReport } from "./fixture.ts";
import type { Release } from "./release.ts";

const DEADLINE_MS = 120_000;

/** The name of the pods that were deleted so long ago that only a version floor is left of them. */
export const FORGOTTEN_JOB = "old-job";

/** Pods that a fixture's release created and deleted. Each set has new uids and the same names. */
export function jobPods(generation: number, job = "job"): object[] {
  return [1, 2, 3].map((n) => ({
    kind: "Pod",
    metadata: {
      namespace: "shop",
      name: `${job}-${n}`,
      uid: `${job}-${n}-${generation}`,
      labels: { app: "queue" },
    },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: `10.4.0.${100 + n}` },
  }));
}

/** Waits until exactly `count` of those pods have a policy. Returns their versions by workload id. */
export async function awaitJobVersions(
  release: Pick<Release, "read">,
  count: number,
  job = "job",
): Promise<Record<string, number>> {
  const list = async () => {
    const { workloads } = await release.read<StateReport>("get", "workloads");
    return workloads.filter(({ id, version }) => id.startsWith(`shop_${job}-`) && version > 0);
  };
  const jobs = await eventually("the pods", list, ({ length }) => length === count, DEADLINE_MS);
  return Object.fromEntries(jobs.map(({ id, version }) => [id, version]));
}

/** Creates and deletes the pods twice, and returns their last versions. */
export async function churnPods(
  release: Release,
  server: ClusterServer,
  job = "job",
): Promise<Record<string, number>> {
  let versions: Record<string, number> = {};
  for (const generation of [1, 2]) {
    const pods = jobPods(generation, job);
    for (const pod of pods) server.put(pod);
    versions = await awaitJobVersions(release, pods.length, job);
    for (const pod of pods) server.delete(pod);
    await awaitJobVersions(release, 0, job);
  }
  return versions;
}
