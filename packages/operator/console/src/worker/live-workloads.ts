import type { Operator } from "@ringwall/client";
import type { WorkloadRecord } from "@ringwall/wire";

/** Workloads of the registry by their ids. */
export interface Records {
  readonly byId: ReadonlyMap<string, WorkloadRecord>;
  /** False while the first snapshot is still coming in. */
  readonly isWhole: boolean;
  /** Names of the Kubernetes Services without a selector, by ClusterIP. */
  readonly selectorlessServices?: Readonly<Record<string, string>>;
}

/**
 * Watches the registry. The first snapshot is published incrementally. After an interruption, the
 * new snapshot replaces the known records only once it is complete. `clusterChanged` is called
 * when the policies of the Kubernetes cluster may have changed.
 */
export async function followWorkloads(
  operator: Operator,
  known: Records | undefined,
  take: (records: Records) => void,
  signal: AbortSignal,
  clusterChanged: (hasRoutes?: boolean) => void = () => undefined,
): Promise<void> {
  let byId = new Map(known?.byId);
  let isWhole = known !== undefined;
  let selectorlessServices = known?.selectorlessServices ?? {};
  let hasSnapshot = known !== undefined;
  const frames = operator.follow(
    "workload.watch",
    (inbox) => ({ inbox, clusterPolicies: true }),
    signal,
  );
  for await (const { seq, body } of frames) {
    // This watch never resumes: each new stream starts with a snapshot.
    if (seq === 1n || body.case === "resync") {
      byId = new Map();
      isWhole = false;
    }
    if (body.case === "endOfSnapshot") clusterChanged();
    if (body.case === "workloads") {
      const { clusterPolicies } = body.value;
      if (clusterPolicies) clusterChanged(!!clusterPolicies.index?.followedRoutes?.digests.length);
      selectorlessServices = clusterPolicies?.index?.selectorlessServices ?? selectorlessServices;
      for (const record of body.value.upserts) byId.set(record.id, record);
      for (const id of body.value.removes) byId.delete(id);
    }
    if (body.case === "endOfSnapshot") isWhole = true;
    hasSnapshot ||= isWhole;
    if (isWhole || !hasSnapshot) take({ byId, isWhole, selectorlessServices });
  }
}
