import { groupBy, LIMITS } from "@ringwall/policy";
import type { Pod } from "../../workloads/pod.ts";
import { digestOf } from "../../workloads/pod-labels.ts";
import { labelledPod } from "../cluster-index.ts";
import type { TranslatedPolicy } from "../policy-translator.ts";
import { sum } from "../sum.ts";
import type { Budgets } from "./budgets.ts";
import {
  type Body,
  type CostedRuleset,
  type Excess,
  fitNode,
  type RulesetList,
} from "./fit-node.ts";
import { type KeyedSelector, KIB, type PeerCost, rulesetCost } from "./ruleset-cost.ts";
import { SelectorIndex } from "./selector-index.ts";

/** A policy that does not fit, with the first such node by name. */
export interface NodeExcess extends Excess {
  readonly node: string;
}

/** The pods that have the same labels. */
interface PodGroup extends Body {
  /** The keys of the selectors that match them. */
  readonly selectors: readonly string[];
  pods: number;
}

interface TrackedSelector extends KeyedSelector {
  /** The number of addresses of the pods that it matches. */
  addresses: number;
  /** The nodes whose results depend on that number. */
  readonly nodes: Set<string>;
}

/**
 * Tracks which of a fixed list of policies exceed a budget while pods come and go. The result depends
 * only on the present pods. A pod's change evaluates its own node again, and now and then the nodes
 * on which it is a peer.
 */
export class BudgetTracker {
  readonly #budgets: Budgets;
  readonly #byScope: ReadonlyMap<string, readonly CostedRuleset[]>;
  readonly #selectors = new Map<string, TrackedSelector>();
  readonly #index: SelectorIndex;
  readonly #groups = new Map<string, PodGroup>();
  /** The number of pods of each group on each node. */
  readonly #nodes = new Map<string, Map<PodGroup, number>>();
  readonly #dirtyNodes = new Set<string>();
  readonly #excessByNode = new Map<string, readonly Excess[]>();
  #excess: readonly NodeExcess[] = [];

  /** `previous` saves matching the selectors and pods that it knows, and is not changed. */
  constructor(
    policies: readonly TranslatedPolicy[],
    pods: readonly Pod[],
    budgets: Budgets,
    previous?: BudgetTracker,
  ) {
    const rulesets = policies
      .flatMap((policy) => policy.rulesets.map((spec) => ({ policy, cost: rulesetCost(spec) })))
      .filter(({ cost }) => cost.peers.length > 0)
      .map(({ policy, cost }, id): CostedRuleset => ({ ...cost, policy, id }));
    for (const { scope, peers } of rulesets) {
      for (const { key, spec } of [scope, ...peers.flatMap(({ selectors }) => selectors)]) {
        this.#selectors.set(key, { key, spec, addresses: 0, nodes: new Set() });
      }
    }
    this.#budgets = budgets;
    this.#byScope = groupBy(rulesets, ({ scope }) => scope.key);
    this.#index = new SelectorIndex(this.#selectors.values());
    if (rulesets.length === 0) return;
    if (previous !== undefined) this.#inheritGroups(previous, pods);
    for (const pod of pods) this.#count(pod, 1);
  }

  /** Records that a pod has appeared, changed or gone. */
  podChanged(before: Pod | undefined, after: Pod | undefined): void {
    if (this.#selectors.size === 0) return;
    const [was, is] = [before, after].map(
      (pod) => pod && `${labelledPod(pod).key} ${pod.node} ${addressCount(pod)}`,
    );
    if (was === is) return;
    if (after !== undefined) this.#count(after, 1);
    if (before !== undefined) this.#count(before, -1);
  }

  /** Returns what exceeds a budget. While every node fits, the result stays the same object. */
  excess(): readonly NodeExcess[] {
    let mayDiffer = false;
    for (const node of this.#dirtyNodes) {
      const bodies = [...(this.#nodes.get(node)?.keys() ?? [])];
      const excess = fitNode(bodies, (peers) => this.#peerKib(peers, node), this.#budgets);
      if (this.#excessByNode.delete(node) || excess.length > 0) mayDiffer = true;
      if (excess.length > 0) this.#excessByNode.set(node, excess);
    }
    this.#dirtyNodes.clear();
    if (!mayDiffer) return this.#excess;
    const first = new Map<string, NodeExcess>();
    for (const node of [...this.#excessByNode.keys()].sort()) {
      for (const excess of this.#excessByNode.get(node) ?? []) {
        const key = `${excess.policy.title} ${excess.namespace}`;
        if (!first.has(key)) first.set(key, { ...excess, node });
      }
    }
    this.#excess = [...first.values()];
    return this.#excess;
  }

  #inheritGroups(previous: BudgetTracker, pods: readonly Pod[]): void {
    const added = [...this.#selectors.values()].filter(({ key }) => !previous.#selectors.has(key));
    const index = new SelectorIndex(added);
    for (const pod of pods) {
      const { key, labels } = labelledPod(pod);
      const known = previous.#groups.get(key);
      if (known === undefined || this.#groups.has(key)) continue;
      const kept = known.selectors.filter((selector) => this.#selectors.has(selector));
      this.#addGroup(pod, [...kept, ...index.matching(labels)]);
    }
  }

  #addGroup(pod: Pod, selectors: readonly string[]): PodGroup {
    const all = selectors
      .flatMap((key) => this.#byScope.get(key) ?? [])
      .sort((a, b) => a.id - b.id);
    const group = {
      namespace: pod.namespace,
      own: listOf(all.filter(({ policy }) => policy.namespace !== undefined)),
      clusterWide: listOf(all.filter(({ policy }) => policy.namespace === undefined)),
      selectors,
      pods: 0,
    };
    this.#groups.set(labelledPod(pod).key, group);
    return group;
  }

  #count(pod: Pod, step: 1 | -1): void {
    const { key, labels } = labelledPod(pod);
    const group = this.#groups.get(key) ?? this.#addGroup(pod, this.#index.matching(labels));
    group.pods += step;
    if (group.pods === 0) this.#groups.delete(key);
    if (pod.node === "") return;
    for (const selector of group.selectors) this.#countPeer(selector, step * addressCount(pod));
    const groups = this.#nodes.get(pod.node) ?? new Map<PodGroup, number>();
    const count = (groups.get(group) ?? 0) + step;
    if (count === 0 || !groups.has(group)) this.#dirtyNodes.add(pod.node);
    if (count === 0) groups.delete(group);
    else groups.set(group, count);
    if (groups.size === 0) this.#nodes.delete(pod.node);
    else this.#nodes.set(pod.node, groups);
  }

  #countPeer(key: string, addresses: number): void {
    const selector = this.#selectors.get(key);
    if (selector === undefined) return;
    const before = selector.addresses;
    selector.addresses += addresses;
    if (selector.nodes.size === 0 || roundUp(before) === roundUp(selector.addresses)) return;
    for (const node of selector.nodes) this.#dirtyNodes.add(node);
    selector.nodes.clear();
  }

  #peerKib({ kib, selectors }: PeerCost, node: string): number {
    const addresses = sum(selectors, ({ key }) => {
      const selector = this.#selectors.get(key);
      selector?.nodes.add(node);
      return roundUp(selector?.addresses ?? 0);
    });
    return kib + Math.min(addresses, LIMITS.peersPerRule) * KIB.address;
  }
}

function listOf(rulesets: readonly CostedRuleset[]): RulesetList {
  const ids = rulesets.map(({ id }) => id).join();
  return { key: rulesets.length > 8 ? digestOf(ids) : ids, rulesets };
}

/** A scheduled pod that has no address yet is about to get one. */
function addressCount({ ips }: Pod): number {
  return Math.max(1, ips.length);
}

/** Rounds up to one of four steps between two powers of two, so that most pods change no cost. */
function roundUp(count: number): number {
  const step = Math.max(8, 2 ** (29 - Math.clz32(count)));
  return Math.ceil(count / step) * step;
}
