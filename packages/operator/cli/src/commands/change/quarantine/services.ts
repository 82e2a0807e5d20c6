import type { FleetSnapshot } from "@ringwall/client";
import type { Quarantine } from "@ringwall/policy";
import { WorkloadSource } from "@ringwall/wire";
import { titledList } from "../../../output/titled-list.ts";

const PODS_SHOWN = 10;

/** A quarantined pod that Kubernetes Services still select. */
export interface ServingPod {
  readonly workload: string;
  readonly namespace: string;
  readonly pod: string;
  /** The names of the Services, which are in the pod's namespace. */
  readonly services: readonly string[];
}

/** Finds the quarantined pods that Services select. Their probes still pass, so they stay endpoints. */
export function findServingPods(
  { records }: Pick<FleetSnapshot, "records">,
  quarantines: readonly Quarantine[],
): ServingPod[] {
  return quarantines.flatMap(({ workload }) => {
    const record = records.get(workload);
    if (record?.source !== WorkloadSource.KUBERNETES) return [];
    const { namespace, pod } = record.attributes;
    // A headless Service has only rows.
    const keys = [...record.clusterPorts, ...record.rows].map(({ service }) => service);
    const services = [...new Set(keys)].map((key) => key.slice(key.indexOf("/") + 1)).sort();
    return namespace && pod && services.length > 0 ? { workload, namespace, pod, services } : [];
  });
}

/** Formats the pods with the next step, followed by an empty line. The commands are for the first pod. */
export function servingPodLines(pods: readonly ServingPod[]): string[] {
  const [first] = pods;
  if (first === undefined) return [];
  const kubectl = `  kubectl -n ${first.namespace}`;
  return [
    "Kubernetes Services go on sending calls to a quarantined pod, and those fail:",
    ...pods
      .slice(0, PODS_SHOWN)
      .flatMap(({ workload, services }) => titledList(`Services of ${workload}`, services)),
    ...(pods.length > PODS_SHOWN ? [`  and those of ${pods.length - PODS_SHOWN} more pods`] : []),
    "To take a pod out, remove a label KEY that their SELECTOR has. The quarantine",
    "holds, and a Deployment that selects the same label starts a replacement:",
    `${kubectl} get service -o wide ${first.services.join(" ")}`,
    `${kubectl} label pod ${first.pod} KEY-`,
    "",
  ];
}
