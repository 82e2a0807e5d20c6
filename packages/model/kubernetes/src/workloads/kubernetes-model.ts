import { equals } from "@bufbuild/protobuf";
import type { ClusterServiceSpec } from "@ringwall/policy";
import { type ReportWorkloadRequest, ReportWorkloadRequestSchema } from "@ringwall/wire";
import { isObject, type Json } from "./json.ts";
import { isOlder } from "./meta.ts";
import { listItems } from "./objects.ts";
import { type Pod, readPod } from "./pod.ts";
import { podLabels } from "./pod-labels.ts";
import { podReport } from "./pod-report.ts";
import { readService, type Service, selects } from "./service.ts";
import { ServiceSlices } from "./service-slices.ts";
import { hasTruncatedId, nodeWorkloadId, podWorkloadId } from "./workload-id.ts";

/** Maximum tombstones per kind. They stop a late event from resurrecting a deleted object. */
const DELETED_KEPT = 100_000;

/** A Kubernetes object that could not be fully converted. */
export interface KubernetesProblem {
  /** `<namespace>/<name>` of the object, or its path in the input document. */
  readonly object: string;
  readonly code: "not-an-object" | "no-name" | "labels-dropped" | "id-taken";
  readonly message: string;
}

/** The registry writes needed since the last `takeChanges` call. */
export interface KubernetesChanges {
  readonly reports: readonly ReportWorkloadRequest[];
  /** Ids of workloads that are gone. */
  readonly removes: readonly string[];
}

interface ModelOptions {
  readonly strict?: boolean;
  /** If true, a pod gets no report until it is scheduled on a node. */
  readonly scheduledOnly?: boolean;
  /** If true, a service whose selector changes also keeps its former pods, until `endOverlap`. */
  readonly overlapsSelectors?: boolean;
  /** Called when an object gets a problem, or its problem changes. */
  readonly onProblem?: (problem: KubernetesProblem) => void;
  /** Called for each change to the result of `pods`. */
  readonly onPod?: (before: Pod | undefined, after: Pod | undefined) => void;
}

/**
 * Tracks a cluster's pods and services and derives workloads from them. Events may be late,
 * duplicated or out of order: each object's newest version wins, and deleted objects stay deleted.
 */
export class KubernetesModel {
  readonly #strict: boolean;
  readonly #scheduledOnly: boolean;
  readonly #overlapsSelectors: boolean;
  readonly #onProblem: ModelOptions["onProblem"];
  readonly #onPod: ModelOptions["onPod"];
  readonly #pods = new Map<string, Pod>();
  readonly #services = new Map<string, Service>();
  /** The services as they were before their selectors changed, by UID. */
  readonly #formerServices = new Map<string, Service>();
  /** Nearly every workload has one pod, for which a set would take three times the memory. */
  readonly #podsByWorkload = new Map<string, readonly Pod[]>();
  readonly #podsByNamespace = new Map<string, Set<string>>();
  readonly #podsByNode = new Map<string, Set<string>>();
  readonly #deletedNodes = new Set<string>();
  readonly #servicesByNamespace = new Map<string, Set<string>>();
  readonly #deleted = { pod: new Set<string>(), service: new Set<string>() };
  readonly #reports = new Map<string, ReportWorkloadRequest>();
  readonly #dirty = new Set<string>();
  readonly #problems = new Map<string, KubernetesProblem>();
  readonly #slices = new ServiceSlices();
  #routing: readonly ClusterServiceSpec[] | undefined;

  constructor(options: ModelOptions = {}) {
    this.#onProblem = options.onProblem;
    this.#onPod = options.onPod;
    this.#strict = options.strict ?? false;
    this.#scheduledOnly = options.scheduledOnly ?? false;
    this.#overlapsSelectors = options.overlapsSelectors ?? false;
  }

  /** The current conversion problems, at most one per object. */
  get problems(): readonly KubernetesProblem[] {
    return [...this.#problems.values()];
  }

  /** Adds or updates a pod, a service, or a list of them. Other kinds are ignored. */
  put(value: unknown, place = "document"): void {
    for (const item of listItems(value, place)) {
      if (!isObject(item.value)) {
        this.#problem(item.place, "not-an-object", "expected a Kubernetes object");
      } else if (item.value.kind === "Pod") {
        const pod = readPod(item.value);
        if (pod === undefined) this.#problem(item.place, "no-name", "a pod without metadata.name");
        else this.putPod(pod);
      } else if (item.value.kind === "Service") {
        this.#putService(item.value, item.place);
      }
    }
  }

  /** Adds or updates a pod that is already parsed. */
  putPod(pod: Pod): void {
    const before = this.#pods.get(pod.uid);
    const outdated = before !== undefined && isOlder(pod.resourceVersion, before.resourceVersion);
    if (outdated || this.#deleted.pod.has(pod.uid)) return;
    const id = podWorkloadId(pod.namespace, pod.name);
    const owner = this.#newest(id);
    this.#pods.set(pod.uid, pod);
    this.#podsByWorkload.set(id, this.#otherPodsOf(id, pod.uid).concat(pod));
    if (pod.node !== "") link(this.#podsByNode, nodeWorkloadId(pod.node), pod.uid);
    link(this.#podsByNamespace, pod.namespace, pod.uid);
    this.#podsChanged(id, owner);
  }

  /** Applies the deletion of a pod or service. */
  delete(value: unknown): void {
    if (!isObject(value) || (value.kind !== "Pod" && value.kind !== "Service")) return;
    const gone = value.kind === "Pod" ? readPod(value) : readService(value);
    if (gone === undefined) return;
    addTombstone(this.#deleted[gone.kind], gone.uid);
    if (gone.kind === "pod") {
      this.#dropPod(gone.uid);
    } else {
      this.#dropService(gone.uid);
    }
  }

  /**
   * Withdraws the pods of the node with this workload id, or reports them again. Kubernetes itself
   * deletes such pods only about a minute after their node.
   */
  setNodeDeleted(id: string, isDeleted: boolean): void {
    if (isDeleted) addTombstone(this.#deletedNodes, id);
    else if (!this.#deletedNodes.delete(id)) return;
    for (const uid of this.#podsByNode.get(id) ?? []) {
      const pod = this.#pods.get(uid);
      if (pod !== undefined) this.#dirty.add(podWorkloadId(pod.namespace, pod.name));
    }
  }

  /**
   * Replaces all objects of a kind with a full list, ignoring known versions and tombstones. A
   * cluster restored from a backup has older versions, and objects that were deleted since.
   */
  replace(kind: "pod" | "service", items: readonly unknown[]): void {
    if (kind === "pod") {
      for (const uid of [...this.#pods.keys()]) this.#dropPod(uid);
    } else {
      for (const uid of [...this.#services.keys()]) this.#dropService(uid);
    }
    this.#deleted[kind].clear();
    for (const item of items) this.put(item);
  }

  /** Takes the list of hand-written EndpointSlices. `undefined`, as at first, means that they are unread. */
  replaceSlices(items: readonly unknown[] | undefined): void {
    this.#slices.replace(items);
    this.#routing = undefined;
  }

  /** Applies a change of one EndpointSlice after that list. */
  updateSlice(value: unknown, isDeleted: boolean): void {
    this.#slices.update(value, isDeleted);
    this.#routing = undefined;
  }

  /** The services that still have the pods of a former selector. */
  get overlapping(): Service[] {
    return [...this.#formerServices.values()];
  }

  /** Leaves the service with this UID only the pods of its present selector. */
  endOverlap(uid: string): void {
    const former = this.#formerServices.get(uid);
    this.#formerServices.delete(uid);
    if (former !== undefined) this.#touchSelected(former, undefined);
  }

  /** True if `takeChanges` has workloads left to check. */
  get hasChanges(): boolean {
    return this.#dirty.size > 0;
  }

  /**
   * Returns the changes since the last call, in byte order of id. Checks at most `limit` workloads,
   * and leaves the others for the next call.
   */
  takeChanges(limit = Number.POSITIVE_INFINITY): KubernetesChanges {
    const ids: string[] = [];
    for (const id of this.#dirty) {
      if (ids.length >= limit) break;
      ids.push(id);
      this.#dirty.delete(id);
    }
    const reports: ReportWorkloadRequest[] = [];
    const removes: string[] = [];
    for (const id of ids.sort()) {
      const before = this.#reports.get(id);
      const after = this.#reportOf(id);
      if (after === undefined) {
        this.#reports.delete(id);
        if (before !== undefined) removes.push(id);
      } else if (before === undefined || !equals(ReportWorkloadRequestSchema, before, after)) {
        this.#reports.set(id, after);
        reports.push(after);
      }
    }
    return { reports, removes };
  }

  /** Returns a report for every workload, in byte order of id. */
  reports(): ReportWorkloadRequest[] {
    const reportOf = (id: string) =>
      this.#dirty.has(id) ? this.#reportOf(id) : this.#reports.get(id);
    return [...this.#podsByWorkload.keys()].sort().flatMap((id) => reportOf(id) ?? []);
  }

  /** Returns the pod behind every workload, in byte order of id. */
  pods(): Pod[] {
    return [...this.#podsByWorkload.keys()].sort().flatMap((id) => this.#newest(id) ?? []);
  }

  /** Returns every pod of the cluster, including those that have no workload. */
  allPods(): Pod[] {
    return [...this.#pods.values()];
  }

  /** Returns all services. It is the same list until one of them changes. */
  services(): readonly ClusterServiceSpec[] {
    this.#routing ??= this.#slices.describe([...this.#services.values()]);
    return this.#routing;
  }

  /** Returns the services that select a pod, in order of their names. */
  servicesOf(pod: Pod): Service[] {
    const services: Service[] = [];
    for (const uid of this.#servicesByNamespace.get(pod.namespace) ?? []) {
      const service = this.#services.get(uid);
      const former = this.#formerServices.get(uid);
      if (service && (selects(service, pod.labels) || (former && selects(former, pod.labels))))
        services.push(service);
    }
    return services.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns all services with their selectors and the names of their ports. */
  serviceObjects(): Service[] {
    return [...this.#services.values()];
  }

  /** Returns the results of `pods` that a service selects. */
  selectedPods(service: Service): Pod[] {
    return [...(this.#podsByNamespace.get(service.namespace) ?? [])].flatMap((uid) => {
      const pod = this.#pods.get(uid);
      if (pod === undefined || !selects(service, pod.labels)) return [];
      return this.#newest(podWorkloadId(pod.namespace, pod.name)) === pod ? pod : [];
    });
  }

  /** Returns each ClusterIP of the services without a selector, with the service's key. */
  selectorlessServices(): [address: string, service: string][] {
    // Callers may truncate the list, and the API server's service is the one that everybody dials.
    const rank = (key: string) => (key === "default/kubernetes" ? "" : key);
    return [...this.#services.values()]
      .filter(({ selector }) => Object.keys(selector).length === 0)
      .flatMap((each) => each.clusterIps.map((ip): [string, string] => [ip, nameOf(each)]))
      .sort(([, a], [, b]) => (rank(a) < rank(b) ? -1 : 1));
  }

  /** Handles a change among the pods that map to a workload id, and updates their problems. */
  #podsChanged(id: string, previousOwner: Pod | undefined): void {
    this.#dirty.add(id);
    const owner = this.#newest(id);
    if (owner !== previousOwner) this.#onPod?.(previousOwner, owner);
    for (const pod of this.#podsOf(id)) {
      const object = nameOf(pod);
      const { dropped } = podLabels(pod);
      if (owner !== undefined && !pod.finished && nameOf(owner) !== object) {
        const message = `not registered: its id ${id} belongs to ${nameOf(owner)}; rename the pod`;
        this.#problem(object, "id-taken", message);
      } else if (dropped.length > 0) {
        const message = `too many labels; a digest replaces these: ${dropped.join(", ")}`;
        this.#problem(object, "labels-dropped", message);
      } else {
        this.#problems.delete(object);
      }
    }
  }

  #putService(value: Json, place: string): void {
    const service = readService(value);
    if (service === undefined) {
      this.#problem(place, "no-name", "a service without metadata.name");
      return;
    }
    const before = this.#services.get(service.uid);
    const outdated =
      before !== undefined && isOlder(service.resourceVersion, before.resourceVersion);
    if (outdated || this.#deleted.service.has(service.uid)) return;
    const isReselected = JSON.stringify(before?.selector) !== JSON.stringify(service.selector);
    if (this.#overlapsSelectors && before && isReselected)
      this.#formerServices.set(service.uid, this.#formerServices.get(service.uid) ?? before);
    this.#services.set(service.uid, service);
    this.#routing = undefined;
    link(this.#servicesByNamespace, service.namespace, service.uid);
    this.#touchSelected(service, before);
  }

  #dropPod(uid: string): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    const id = podWorkloadId(pod.namespace, pod.name);
    const owner = this.#newest(id);
    this.#pods.delete(uid);
    const others = this.#otherPodsOf(id, uid);
    if (others.length > 0) this.#podsByWorkload.set(id, others);
    else this.#podsByWorkload.delete(id);
    unlink(this.#podsByNode, nodeWorkloadId(pod.node), uid);
    unlink(this.#podsByNamespace, pod.namespace, uid);
    this.#problems.delete(nameOf(pod));
    this.#podsChanged(id, owner);
  }

  #dropService(uid: string): void {
    const service = this.#services.get(uid);
    if (service !== undefined) {
      this.endOverlap(uid);
      this.#services.delete(uid);
      this.#routing = undefined;
      unlink(this.#servicesByNamespace, service.namespace, uid);
      this.#touchSelected(service, undefined);
    }
  }

  #touchSelected(service: Service, before: Service | undefined): void {
    for (const uid of this.#podsByNamespace.get(service.namespace) ?? []) {
      const pod = this.#pods.get(uid);
      const selected = (each: Service | undefined) =>
        each !== undefined && pod !== undefined && selects(each, pod.labels);
      if (pod !== undefined && (selected(service) || selected(before))) {
        this.#dirty.add(podWorkloadId(pod.namespace, pod.name));
      }
    }
  }

  #reportOf(id: string): ReportWorkloadRequest | undefined {
    const pod = this.#newest(id);
    if (pod === undefined || (this.#scheduledOnly && pod.node === "")) return undefined;
    if (this.#deletedNodes.has(nodeWorkloadId(pod.node))) return undefined;
    return podReport(pod, this.servicesOf(pod), { strict: this.#strict });
  }

  /**
   * Returns the newest unfinished pod for a workload id. A replaced pod of the same name may
   * linger. If different names map to the id, a truncated one wins: the other name spells out its
   * hash, which does not happen by accident.
   */
  #newest(id: string): Pod | undefined {
    const pods = this.#podsOf(id).filter((pod) => !pod.finished);
    if (pods.length <= 1) return pods[0];
    pods.sort((a, b) => b.createdUnixMs - a.createdUnixMs || (a.uid < b.uid ? 1 : -1));
    const first = pods.findLast((pod) => hasTruncatedId(pod.namespace, pod.name)) ?? pods.at(-1);
    return first && pods.find((pod) => nameOf(pod) === nameOf(first));
  }

  #podsOf(id: string): readonly Pod[] {
    return this.#podsByWorkload.get(id) ?? [];
  }

  #otherPodsOf(id: string, uid: string): Pod[] {
    return this.#podsOf(id).filter((pod) => pod.uid !== uid);
  }

  #problem(object: string, code: KubernetesProblem["code"], message: string): void {
    if (this.#problems.get(object)?.message === message) return;
    const problem = { object, code, message };
    this.#problems.set(object, problem);
    this.#onProblem?.(problem);
  }
}

function nameOf({ namespace, name }: Pod | Service): string {
  return `${namespace}/${name}`;
}

function addTombstone(tombstones: Set<string>, key: string): void {
  tombstones.add(key);
  if (tombstones.size <= DELETED_KEPT) return;
  const [oldest = ""] = tombstones;
  tombstones.delete(oldest);
}

function link(index: Map<string, Set<string>>, key: string, uid: string): void {
  const uids = index.get(key);
  if (uids === undefined) {
    index.set(key, new Set([uid]));
  } else {
    uids.add(uid);
  }
}

function unlink(index: Map<string, Set<string>>, key: string, uid: string): void {
  const uids = index.get(key);
  uids?.delete(uid);
  if (uids?.size === 0) index.delete(key);
}
