import { podWorkloadId } from "@ringwall/kubernetes";
import { document } from "../chaos/estate.ts";
import type { Document } from "../plane/operator.ts";

export const PODS_PER_NODE = 100;
export const PODS_PER_APP = 20;
const APPS_PER_NAMESPACE = 5;

const LARGE_NAMESPACE_APPS = 100;
/** One rule takes at most 65,536 peers, so the DNS policy has a rule for each zone. */
const MAX_PODS_PER_ZONE = 50_000;

/** The application that may reach every pod's metrics port. */
export const MONITOR = 0;
/** The application whose first pods serve DNS. */
const DNS = 1;
export const DNS_SLOTS: readonly number[] = slotsOf(DNS).slice(0, 2);
/** The application that gets a route for all callers. */
export const ROUTED = 3;
const ROUTED_CLUSTER_IP = "10.96.0.10";
export const PORTS = { next: 443, previous: 8443, metrics: 9100, dns: 53, mesh: 7000 } as const;
const LARGE_NAMESPACE = "large";
const OFFICE = "192.168.0.0/16";

/** The slots from `first` to just before `end`. */
export type SlotRange = readonly [first: number, end: number];

/** Everything that changes during a run. */
export interface Revisions {
  /** How often the pod in each slot was replaced. */
  readonly pods: number[];
  /** The port that an application opens to the office, if any. */
  readonly appPorts: Record<number, number>;
  /** The port that every pod opens to the office. */
  sharedPort: number;
}

/**
 * A Kubernetes cluster of applications in a ring. Each has 20 pods on different nodes, a Service,
 * and a ruleset that admits both neighbours. Five applications share a namespace, whose
 * NetworkPolicy admits the monitor. One more ruleset applies to every pod, and all are enforced.
 * Two DNS pods admit every pod. The last 2,000 pods, or the last fifth if that is less, share one
 * namespace that admits itself.
 *
 * A slot is the place of one pod, and of the pods that replace it.
 */
export class Estate {
  readonly pods: number;
  readonly nodes: number;
  readonly apps: number;
  /** The first application of the large namespace. */
  readonly firstLargeApp: number;
  readonly revisions: Revisions;
  readonly #zones: number;

  constructor(pods: number, revisions?: Revisions) {
    const step = PODS_PER_NODE * PODS_PER_APP;
    if (!(pods > 0 && pods % step === 0)) throw new Error(`${pods} is not a multiple of ${step}`);
    this.pods = pods;
    this.nodes = pods / PODS_PER_NODE;
    this.apps = pods / PODS_PER_APP;
    this.firstLargeApp = this.apps - Math.min(LARGE_NAMESPACE_APPS, this.apps / 5);
    this.#zones = Math.max(2, Math.ceil(pods / MAX_PODS_PER_ZONE));
    this.revisions = revisions ?? { pods: new Array(pods).fill(0), appPorts: {}, sharedPort: 9200 };
  }

  /** Yields every Kubernetes object. */
  *objects(): Generator<object> {
    for (let node = 0; node < this.nodes; node += 1) {
      const spec = { podCIDR: `${networkOf(node)}.0/24` };
      yield { kind: "Node", metadata: { name: nodeName(node) }, spec };
    }
    for (let app = 0; app < this.apps; app += 1) {
      const namespace = this.#namespaceOf(app);
      if (app % APPS_PER_NAMESPACE === 0 && app <= this.firstLargeApp) {
        yield { kind: "Namespace", metadata: { name: namespace } };
        yield monitorPolicy(namespace);
      }
      yield this.#service(app);
    }
    yield networkPolicy(LARGE_NAMESPACE, "mesh", {}, [{ podSelector: {} }]);
    const zones = Array.from({ length: this.#zones }, (_, zone) => ({
      namespaceSelector: {},
      podSelector: { matchLabels: { zone: `z${zone}` } },
    }));
    yield networkPolicy(teamOf(DNS), "dns", { matchLabels: { role: "dns" } }, zones);
    for (let slot = 0; slot < this.pods; slot += 1) yield this.pod(slot);
  }

  /** Returns the objects that send every pod's calls to `ROUTED` through a route. */
  routeObjects(): object[] {
    const [namespace, name] = [this.#namespaceOf(ROUTED), appName(ROUTED)];
    const port = PORTS.next;
    const spec = {
      parentRefs: [{ group: "", kind: "Service", name, port }],
      rules: [{ backendRefs: [{ name, port }] }],
    };
    const apiVersion = "gateway.networking.k8s.io/v1";
    return [
      this.#service(ROUTED, { clusterIP: ROUTED_CLUSTER_IP }),
      { apiVersion, kind: "TCPRoute", metadata: { namespace, name }, spec },
    ];
  }

  /** Returns the Pod object that is in a slot now. */
  pod(slot: number, moreLabels: Readonly<Record<string, string>> = {}): object {
    const app = appOf(slot);
    const name = this.#podName(slot);
    const ports = [
      { name: "https", containerPort: PORTS.next },
      { name: "metrics", containerPort: PORTS.metrics },
    ];
    const labels = {
      app: appName(app),
      team: this.#namespaceOf(app),
      "pod-template-hash": `h${app}`,
      zone: `z${app % this.#zones}`,
      ...(DNS_SLOTS.includes(slot) && { role: "dns" }),
      ...moreLabels,
    };
    return {
      kind: "Pod",
      metadata: { namespace: this.#namespaceOf(app), name, uid: `uid-${name}`, labels },
      spec: { nodeName: nodeName(this.nodeOf(slot)), containers: [{ name: "main", ports }] },
      status: {
        phase: "Running",
        podIP: this.address(slot),
        conditions: [{ type: "Ready", status: "True" }],
      },
    };
  }

  tree(): Document[] {
    const everyPod = "kubernetes.io/namespace=*";
    return [
      ...Array.from({ length: this.apps }, (_, app) => this.appRuleset(app)),
      this.sharedRuleset(),
      document("kubernetes-policies", "cluster", { kind: "KubernetesPolicies", scope: everyPod }),
      document("inventory", "pods", { kind: "Inventory", selector: everyPod, mode: "enforced" }),
    ];
  }

  appRuleset(app: number): Document {
    const [next, previous] = this.neighbours(app);
    const port = this.revisions.appPorts[app];
    const rules = [
      rule("next", { workloads: { app: [appName(next)] } }, PORTS.next),
      rule("previous", { workloads: { app: [appName(previous)] } }, PORTS.previous),
      ...(port === undefined ? [] : [rule("office", { cidr: OFFICE }, port)]),
    ];
    const scope = { app: [appName(app)] };
    return document("ruleset", appName(app), { kind: "Ruleset", scope, rules });
  }

  sharedRuleset(): Document {
    const rules = [rule("office", { cidr: OFFICE }, this.revisions.sharedPort)];
    const scope = "kubernetes.io/namespace=*";
    return document("ruleset", "shared", { kind: "Ruleset", scope, rules });
  }

  /** Returns the peers that a pod must admit on each port: a prefix, or a range of slots. */
  expectedPeers(slot: number): Map<number, string | SlotRange> {
    const app = appOf(slot);
    const [next, previous] = this.neighbours(app);
    const peers = new Map<number, string | SlotRange>([
      [PORTS.next, rangeOf(next)],
      [PORTS.previous, rangeOf(previous)],
      [PORTS.metrics, rangeOf(MONITOR)],
      [this.revisions.sharedPort, OFFICE],
    ]);
    if (DNS_SLOTS.includes(slot)) peers.set(PORTS.dns, rangeOf(0, this.apps));
    if (app >= this.firstLargeApp) peers.set(PORTS.mesh, rangeOf(this.firstLargeApp, this.apps));
    const port = this.revisions.appPorts[app];
    return port === undefined ? peers : peers.set(port, OFFICE);
  }

  /** Returns an ordinary application for the change with this number. Consecutive ones are far apart. */
  appToChange(change: number): number {
    return DNS + 1 + ((change * 37) % (this.firstLargeApp - DNS - 1));
  }

  /** Returns the text with which the workload id of each pod of an application starts. */
  idPrefixOf(app: number): string {
    return podWorkloadId(this.#namespaceOf(app), `${appName(app)}-`);
  }

  neighbours(app: number): [next: number, previous: number] {
    return [(app + 1) % this.apps, (app + this.apps - 1) % this.apps];
  }

  nodeOf(slot: number): number {
    return slot % this.nodes;
  }

  slotsOn(node: number): number[] {
    return Array.from({ length: PODS_PER_NODE }, (_, index) => node + index * this.nodes);
  }

  /** A replacement gets another address from its node's range. */
  address(slot: number): string {
    const half = (this.revisions.pods[slot] ?? 0) % 2;
    return `${networkOf(this.nodeOf(slot))}.${2 + Math.floor(slot / this.nodes) + 128 * half}`;
  }

  workloadId(slot: number): string {
    return podWorkloadId(this.#namespaceOf(appOf(slot)), this.#podName(slot));
  }

  #service(app: number, moreSpec: object = {}): object {
    const name = appName(app);
    const spec = { selector: { app: name }, ports: [{ port: PORTS.next }], ...moreSpec };
    return { kind: "Service", metadata: { namespace: this.#namespaceOf(app), name }, spec };
  }

  #namespaceOf(app: number): string {
    return app < this.firstLargeApp ? teamOf(app) : LARGE_NAMESPACE;
  }

  #podName(slot: number): string {
    return `${appName(appOf(slot))}-${slot % PODS_PER_APP}-r${this.revisions.pods[slot]}`;
  }
}

export function nodeName(node: number): string {
  return `node-${node}`;
}

export function appOf(slot: number): number {
  return Math.floor(slot / PODS_PER_APP);
}

export function slotsOf(app: number): number[] {
  return Array.from({ length: PODS_PER_APP }, (_, replica) => app * PODS_PER_APP + replica);
}

function rangeOf(firstApp: number, endApp = firstApp + 1): SlotRange {
  return [firstApp * PODS_PER_APP, endApp * PODS_PER_APP];
}

function appName(app: number): string {
  return `app-${app}`;
}

function teamOf(app: number): string {
  return `team-${Math.floor(app / APPS_PER_NAMESPACE)}`;
}

function networkOf(node: number): string {
  return `10.${node >> 8}.${node & 255}`;
}

function rule(name: string, peer: object, port: number): object {
  return { name, peers: [peer], entries: [{ protocol: "tcp", ports: [String(port)] }] };
}

function monitorPolicy(namespace: string): object {
  const monitor = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": teamOf(MONITOR) } },
    podSelector: { matchLabels: { app: appName(MONITOR) } },
  };
  return networkPolicy(namespace, "metrics", {}, [monitor]);
}

/** Returns a policy with one rule for each peer, on the port with the policy's name. */
function networkPolicy(
  namespace: string,
  name: keyof typeof PORTS,
  podSelector: object,
  peers: readonly object[],
): object {
  const ingress = peers.map((peer) => ({ from: [peer], ports: [{ port: PORTS[name] }] }));
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace, name },
    spec: { podSelector, ingress },
  };
}
