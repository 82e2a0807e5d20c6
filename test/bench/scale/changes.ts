import type { ClusterServer } from "@ringwall/testkit";
import type { Operator } from "../../support/plane/operator.ts";
import { unixMs } from "../fanout/protocol.ts";
import { withDeadline } from "./deadline.ts";
import { type Estate, idPrefixOf, PODS_PER_APP, PODS_PER_NODE, slotsOf } from "./estate.ts";
import type { Nodes } from "./nodes.ts";
import type { Expectation } from "./protocol.ts";

/** A replacement updates the new pod and the pods of both neighbouring applications. */
export const UPDATES_PER_REPLACEMENT = 1 + 2 * PODS_PER_APP;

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

  constructor(deps: ChangesDeps) {
    this.#deps = deps;
  }

  /** Deletes a pod, and creates another one with a new name and address. */
  replacePod(): Promise<number> {
    const { estate, cluster } = this.#deps;
    const change = this.#replacements++;
    const app = estate.appToChange(change);
    const slot = app * PODS_PER_APP + (change % PODS_PER_APP);
    const old = estate.pod(slot);
    estate.revisions.pods[slot] = (estate.revisions.pods[slot] ?? 0) + 1;
    const peer = `${estate.address(slot)}/32`;
    const expectations = [
      { node: estate.nodeOf(slot), idPrefix: estate.workloadId(slot), count: 1 },
      ...estate.neighbours(app).flatMap((neighbour) => this.#appAdmits(neighbour, peer)),
    ];
    return this.#time("the replacement of a pod", expectations, async () => {
      cluster.delete(old);
      cluster.put(estate.pod(slot));
    });
  }

  /** Commits a rule for one application. */
  changeOneApp(): Promise<number> {
    const { estate, operator } = this.#deps;
    const change = this.#commits++;
    const [app, port] = [estate.appToChange(change), 10_000 + change];
    estate.revisions.appPorts[app] = port;
    return this.#time("a rule for one application", this.#appAdmits(app, port), () =>
      operator.commit([estate.appRuleset(app)], `open port ${port}`),
    );
  }

  /** Commits a rule for every pod. */
  changeEveryPod(): Promise<number> {
    const { estate, operator } = this.#deps;
    const port = ++estate.revisions.sharedPort;
    return this.#time("a rule for every pod", everyPodAdmits(estate), () =>
      operator.commit([estate.sharedRuleset()], `open port ${port}`),
    );
  }

  #appAdmits(app: number, admits: string | number): Expectation[] {
    const idPrefix = idPrefixOf(app);
    const { estate } = this.#deps;
    return slotsOf(app).map((slot) => ({ node: estate.nodeOf(slot), idPrefix, count: 1, admits }));
  }

  async #time(what: string, expectations: readonly Expectation[], change: () => Promise<void>) {
    const reached = this.#deps.nodes.reach(expectations);
    const startMs = unixMs();
    await change();
    return (await withDeadline(`${what} did not reach every affected node`, reached)) - startMs;
  }
}

/** Expects the current rule for every pod on all nodes. */
function everyPodAdmits({ nodes, revisions }: Estate): Expectation[] {
  const expected = { idPrefix: "", count: PODS_PER_NODE, admits: revisions.sharedPort };
  return Array.from({ length: nodes }, (_, node) => ({ node, ...expected }));
}
