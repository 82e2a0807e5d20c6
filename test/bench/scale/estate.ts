import { podWorkloadId } from "@ringwall/kubernetes";
import { document } from "../../support/chaos/estate.ts";
import type { Document } from "../../support/plane/operator.ts";

export const PODS_PER_NODE = 100;
export const PODS_PER_APP = 20;
const APPS_PER_NAMESPACE = 5;

/** The application that may reach every pod's metrics port. Its pods are never replaced. */
const MONITOR = 0;
const PORTS = { next: 443, previous: 8443, metrics: 9100 } as const;
const OFFICE = "192.168.0.0/16";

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
 * A slot is the place of one pod, and of the pods that replace it.
 */
export class Estate {
  readonly pods: number;
  readonly nodes: number;
  readonly apps: number;
  readonly revisions: Revisions;

  constructor(pods: number, revisions?: Revisions) {
    const step = PODS_PER_NODE * PODS_PER_APP;
    if (!(pods > 0 && pods % step === 0)) throw new Error(`${pods} is not a multiple of ${step}`);
    this.pods = pods;
    this.nodes = pods / PODS_PER_NODE;
    this.apps = pods / PODS_PER_APP;
    this.revisions = revisions ?? { pods: new Array(pods).fill(0), appPorts: {}, sharedPort: 9200 };
  }

  /** Yields every Kubernetes object. */
  *objects(): Generator<object> {
    for (let node = 0; node < this.nodes; node += 1) {
      const spec = { podCIDR: `${networkOf(node)}.0/24` };
      yield { kind: "Node", metadata: { name: nodeName(node) }, spec };
    }
    for (let app = 0; app < this.apps; app += 1) {
      const namespace = namespaceOf(app);
      if (app % APPS_PER_NAMESPACE === 0) {
        yield { kind: "Namespace", metadata: { name: namespace } };
        yield monitorPolicy(namespace);
      }
      const spec = { selector: { app: appName(app) }, ports: [{ port: PORTS.next }] };
      yield { kind: "Service", metadata: { namespace, name: appName(app) }, spec };
    }
    for (let slot = 0; slot < this.pods; slot += 1) yield this.pod(slot);
  }

  /** Returns the Pod object that is in a slot now. */
  pod(slot: number): object {
    const app = appOf(slot);
    const name = this.#podName(slot);
    const ports = [
      { name: "https", containerPort: PORTS.next },
      { name: "metrics", containerPort: PORTS.metrics },
    ];
    const labels = { app: appName(app), team: namespaceOf(app), "pod-template-hash": `h${app}` };
    return {
      kind: "Pod",
      metadata: { namespace: namespaceOf(app), name, uid: `uid-${name}`, labels },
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

  /** Returns the sorted peers that an application must admit on each port. */
  expectedPeers(app: number): Map<number, string[]> {
    const [next, previous] = this.neighbours(app);
    const addresses = (of: number) =>
      slotsOf(of)
        .map((slot) => `${this.address(slot)}/32`)
        .sort();
    const port = this.revisions.appPorts[app];
    const peers = new Map<number, string[]>([
      [PORTS.next, addresses(next)],
      [PORTS.previous, addresses(previous)],
      [PORTS.metrics, addresses(MONITOR)],
      [this.revisions.sharedPort, [OFFICE]],
    ]);
    return port === undefined ? peers : peers.set(port, [OFFICE]);
  }

  /** Returns the application for the change with this number. Consecutive ones are far apart. */
  appToChange(change: number): number {
    return MONITOR + 1 + ((change * 37) % (this.apps - 1));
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
    return podWorkloadId(namespaceOf(appOf(slot)), this.#podName(slot));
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

/** Returns the text with which the workload id of each pod of an application starts. */
export function idPrefixOf(app: number): string {
  return podWorkloadId(namespaceOf(app), `${appName(app)}-`);
}

function appName(app: number): string {
  return `app-${app}`;
}

function namespaceOf(app: number): string {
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
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespaceOf(MONITOR) } },
    podSelector: { matchLabels: { app: appName(MONITOR) } },
  };
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: { namespace, name: "monitor" },
    spec: { podSelector: {}, ingress: [{ from: [monitor], ports: [{ port: PORTS.metrics }] }] },
  };
}
