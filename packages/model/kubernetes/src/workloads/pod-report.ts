import { create } from "@bufbuild/protobuf";
import { isServiceKey, WEIGHT_ANNOTATION } from "@ringwall/endpointmeta";
import {
  type ClusterPort,
  ClusterPortSchema,
  Protocol,
  parseProtocol,
  type ReportWorkloadRequest,
  WorkloadSource,
} from "@ringwall/wire";
import { workloadReport } from "../report.ts";
import type { Pod } from "./pod.ts";
import {
  declaresEndpoint,
  podAnnotations,
  serviceRows,
  targetOf,
  withoutTraffic,
} from "./pod-annotations.ts";
import { type PodLabels, podLabels } from "./pod-labels.ts";
import { CLUSTER_PORTS_MAX, type Service } from "./service.ts";
import { nodeWorkloadId, podWorkloadId } from "./workload-id.ts";

/** The part of a report that replicas have in common, and its inputs other than their labels. */
interface SharedReport {
  readonly state: string;
  readonly services: readonly Service[];
  readonly report: ReportWorkloadRequest;
}

const latestShared = new WeakMap<PodLabels, SharedReport>();

/**
 * Builds the report for an unfinished pod, given the services that select it. A pod that is not ready
 * or is being deleted stays a peer, but is an endpoint only of services that set
 * `publishNotReadyAddresses`; without such a service it is draining. While it is being deleted but
 * still ready, its `clusterPorts` say so, and routes use it as a last resort. A host-network pod
 * serves at its node's address but is not a peer, because allowing that address would allow everything
 * on the node. It is not a guest either: the node's own policy covers it.
 *
 * A report shares its lists and maps with its pod and with replicas, so it must not be modified.
 */
export function podReport(
  pod: Pod,
  services: readonly Service[],
  options: { readonly strict: boolean },
): ReportWorkloadRequest {
  const isReady = pod.ready && !pod.deleting;
  const labels = podLabels(pod);
  const state = JSON.stringify([pod.ready, pod.deleting, options.strict, pod.annotations]);
  let shared = latestShared.get(labels);
  if (shared?.state !== state || !isSameList(shared.services, services)) {
    shared = { state, services, report: sharedReport(pod, services, isReady, options.strict) };
    latestShared.set(labels, shared);
  }
  const ips = pod.ips as string[];
  return {
    ...shared.report,
    id: podWorkloadId(pod.namespace, pod.name),
    addresses: pod.hostNetwork ? shared.report.addresses : ips,
    serviceAddresses: pod.hostNetwork ? ips : shared.report.serviceAddresses,
    host: nodeWorkloadId(pod.node),
    instance: pod.node === "" ? "" : pod.runtimeUid,
    attributes: { namespace: pod.namespace, node: pod.node, pod: pod.name, uid: pod.uid },
  };
}

function isSameList(a: readonly Service[], b: typeof a): boolean {
  return a.length === b.length && a.every((service, at) => service === b[at]);
}

/** Builds a pod's report without the fields in which its replicas differ. */
function sharedReport(
  pod: Pod,
  services: readonly Service[],
  isReady: boolean,
  strict: boolean,
): ReportWorkloadRequest {
  const draining = !isReady && !services.some((service) => service.publishesNotReady);
  const keys = serviceKeys(pod, services);
  const annotations = podAnnotations(pod, services);
  const serviceAnnotations = keys.flatMap((key) => {
    const service = services.find((each) => keyOf(each) === key);
    const declared = service === undefined ? [annotations] : serviceRows(pod, service);
    // Draining applies to the whole workload, so a single service is withheld by its weight.
    const isWithheld = !isReady && !draining && service?.publishesNotReady !== true;
    const rows = isWithheld ? declared.map(withoutTraffic) : declared;
    return rows.length === 1 && rows.every((row) => isSameRow(row, annotations))
      ? []
      : rows.map((row) => ({ service: key, annotations: row }));
  });
  return workloadReport({
    id: "",
    source: WorkloadSource.KUBERNETES,
    namespace: pod.namespace,
    labels: podLabels(pod).labels,
    addresses: [],
    serviceAddresses: [],
    services: keys,
    annotations,
    serviceAnnotations,
    hostNetwork: pod.hostNetwork,
    clusterPorts: services
      .flatMap((service) => clusterPorts(pod, service, isReady))
      .slice(0, CLUSTER_PORTS_MAX),
    outbounds: [],
    attributes: {},
    draining,
    existingOnly: false,
    strict,
  });
}

/**
 * Returns the keys of the services that a pod serves: those that select it, plus one named after
 * its service account if the pod declares an endpoint. The `default` account is excluded, because
 * all pods that specify no account share it.
 */
function serviceKeys(pod: Pod, services: readonly Service[]): string[] {
  const account = `${pod.namespace}/${pod.serviceAccount}`;
  const own =
    pod.serviceAccount !== "default" && declaresEndpoint(pod) && isServiceKey(account)
      ? [account]
      : [];
  return [...new Set([...own, ...services.map(keyOf)])].sort();
}

function clusterPorts(pod: Pod, service: Service, isReady: boolean): ClusterPort[] {
  if (service.clusterIps.length === 0) return [];
  const valid = (port = 0) => (Number.isInteger(port) && port > 0 && port <= 65_535 ? port : 0);
  const isPublished = isReady || service.publishesNotReady;
  const hasWeight = Number(pod.annotations[WEIGHT_ANNOTATION] ?? 1) > 0;
  const isTerminating = !isPublished && pod.ready && hasWeight;
  return service.ports.map((port) => {
    const target = valid(targetOf(port, pod));
    return create(ClusterPortSchema, {
      service: keyOf(service),
      addresses: [...service.clusterIps],
      protocol: parseProtocol(port.protocol) ?? Protocol.UNSPECIFIED,
      port: valid(port.port),
      targetPort: isPublished ? target : 0,
      ...(isTerminating && target > 0 && port.protocol !== "SCTP" && { terminatingPort: target }),
    });
  });
}

function keyOf({ namespace, name }: Service): string {
  return `${namespace}/${name}`;
}

function isSameRow(a: Readonly<Record<string, string>>, b: typeof a): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
