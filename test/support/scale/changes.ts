import type { ClusterServer } from "@ringwall/testkit";
import type { Operator } from "../plane/operator.ts";
import { unixMs } from "../timing.ts";
import { withDeadline } from "./deadline.ts";
import {
  appOf,
  DNS_SLOTS,
  type Estate,
  MONITOR,
  PODS_PER_APP,
  PODS_PER_NODE,
  PORTS,
  slotsOf,
} from "./estate.ts";
import type { Nodes } from "./nodes.ts";
import type { Expectation } from "./protocol.ts";

/** A replacement updates the new pod, the DNS pods and the pods of both neighbouring applications. */
export const UPDATES_PER_REPLACEMENT = 1 + DNS_SLOTS.length + 2 * PODS_PER_APP;

type Admits = NonNullable<Expectation["admits"]>;

interface ChangesDeps {
  readonly estate: Estate;
  readonly cluster: ClusterServer;
  readonly operator: Operator;
  readonly nodes: Nodes;
}

/** Changes the estate. Each method returns the milliseconds until the last affected node has the change. */
export class Changes {
  readonly #deps: ChangesDeps;
  #replacements = 0;
  #commits = 0;
  #newestPod: string | undefined;

  constructor(deps: ChangesDeps) {
    this.#deps = deps;
  }

  /** The workload id of the pod that was created last. */
  get newestPod(): string | undefined {
    return this.#newestPod;
  }

  /** Replaces an ordinary pod. `narrow` is for it and its neighbours, and `dns` for the DNS pods. */
  async replacePod(): Promise<{ narrow: number; dns: number }> {
    const { estate } = this.#deps;
    const change = this.#replacements++;
    const app = estate.appToChange(change);
    const slot = app * PODS_PER_APP + (change % PODS_PER_APP);
    const peer = this.#replace(slot);
    const id = estate.workloadId(slot);
    const [next, previous] = estate.neighbours(app);
    const [narrow, dns] = await Promise.all([
      this.#time(`the new pod ${id}`, [
        { node: estate.nodeOf(slot), idPrefix: id, count: 1 },
        ...this.#admit(slotsOf(next), { port: PORTS.previous, peer }),
        ...this.#admit(slotsOf(previous), { port: PORTS.next, peer }),
      ]),
      this.#time(`the DNS client ${id}`, this.#admit(DNS_SLOTS, { port: PORTS.dns, peer })),
    ]);
    return { narrow, dns };
  }

  /** Replaces a pod that its whole namespace admits. */
  replaceInLargeNamespace(): Promise<number> {
    const { pods, firstLargeApp } = this.#deps.estate;
    const first = firstLargeApp * PODS_PER_APP;
    const slots = Array.from({ length: pods - first }, (_, index) => first + index);
    const admits = { port: PORTS.mesh, peer: this.#replace(first) };
    return this.#time("a new pod in the large namespace", this.#admit(slots, admits));
  }

  /** Replaces a pod that every pod admits. */
  replaceMonitor(): Promise<number> {
    const admits = { port: PORTS.metrics, peer: this.#replace(MONITOR * PODS_PER_APP) };
    return this.#time("a new monitor", everyPodAdmits(this.#deps.estate, admits));
  }

  /** Commits a rule for one application. */
  changeOneApp(): Promise<number> {
    const { estate, operator } = this.#deps;
    const change = this.#commits++;
    const [app, port] = [estate.appToChange(change), 10_000 + change];
    estate.revisions.appPorts[app] = port;
    return this.#time("a rule for one application", this.#admit(slotsOf(app), { port }), () =>
      operator.commit([estate.appRuleset(app)], `open port ${port}`),
    );
  }

  /** Commits a rule for every pod. */
  changeEveryPod(): Promise<number> {
    const { estate, operator } = this.#deps;
    const port = ++estate.revisions.sharedPort;
    return this.#time("a rule for every pod", everyPodAdmits(estate, { port }), () =>
      operator.commit([estate.sharedRuleset()], `open port ${port}`),
    );
  }

  /** Replaces the pod in a slot. Returns the new one as a peer. */
  #replace(slot: number): string {
    const { estate, cluster } = this.#deps;
    replacePodIn(cluster, estate, slot);
    this.#newestPod = estate.workloadId(slot);
    return `${estate.address(slot)}/32`;
  }

  #admit(slots: readonly number[], admits: Admits): Expectation[] {
    const { estate } = this.#deps;
    return slots.map((slot) => ({
      node: estate.nodeOf(slot),
      idPrefix: estate.idPrefixOf(appOf(slot)),
      count: 1,
      admits,
    }));
  }

  async #time(what: string, expectations: readonly Expectation[], change?: () => Promise<void>) {
    const reached = this.#deps.nodes.reach(expectations);
    const startMs = unixMs();
    await change?.();
    return (
      (await withDeadline(
        `a change was lost: ${what} did not reach every affected node`,
        reached,
      )) - startMs
    );
  }
}

/** Deletes a pod, and creates another one with a new name and address. */
export function replacePodIn(cluster: ClusterServer, estate: Estate, slot: number): void {
  cluster.delete(estate.pod(slot));
  estate.revisions.pods[slot] = (estate.revisions.pods[slot] ?? 0) + 1;
  cluster.put(estate.pod(slot));
}

/** Expects a rule for every pod on all nodes. */
function everyPodAdmits({ nodes }: Estate, admits: Admits): Expectation[] {
  const expected = { idPrefix: "", count: PODS_PER_NODE, admits };
  return Array.from({ length: nodes }, (_, node) => ({ node, ...expected }));
}
