import { diffLists, LIMITS } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import type { Pod } from "../../workloads/pod.ts";
import { digestOf } from "../../workloads/pod-labels.ts";
import type { PodAspect, PodGroup, PodGroups } from "../pod-groups.ts";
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

/** The rulesets of the pods that have the same labels. */
interface GroupBody extends Body {
  /** The selectors that match those pods. */
  readonly selectors: readonly TrackedSelector[];
}

interface TrackedSelector extends KeyedSelector {
  /** The number of times that rulesets have it as their scope or as a peer. */
  uses: number;
  /** The rulesets that have it as their scope. */
  readonly rulesets: Set<CostedRuleset>;
  /** The number of addresses of the pods that it matches. */
  addresses: number;
  /** The nodes whose results depend on that number. */
  readonly nodes: Set<string>;
}

/** A longer key of a list is replaced by its digest. */
const LIST_KEY_CHARACTERS = 128;

/**
 * Tracks which policies exceed a budget while pods and policies come and go. The result depends only
 * on the present ones. A pod's change evaluates its own node again, and now and then the nodes on
 * which it is a peer. A policy's change evaluates the nodes of the pods that it selects.
 *
 * The registrar applies the budgets. An agent would have to receive a large policy before it could
 * refuse it, and would disagree with `explain`. Serving policies in order of arrival would let an early
 * tenant keep all later ones out.
 */
export class BudgetTracker {
  readonly #budgets: Budgets;
  readonly #pods: PodGroups;
  #policies: readonly TranslatedPolicy[] = [];
  readonly #selectors = new Map<string, TrackedSelector>();
  readonly #index = new SelectorIndex<TrackedSelector>();
  readonly #bodies = new Map<PodGroup, GroupBody>();
  /** The number of pods of each group on each node. */
  readonly #nodes = new Map<string, Map<PodGroup, number>>();
  readonly #dirtyNodes = new Set<string>();
  readonly #excessByNode = new Map<string, readonly Excess[]>();
  #excess: readonly NodeExcess[] = [];

  /** `pods` must be empty, and may only be changed through `replacePod`. */
  constructor(pods: PodGroups, budgets: Budgets) {
    this.#pods = pods;
    this.#budgets = budgets;
  }

  /** Records that a pod has appeared, changed or gone. Returns the aspects that this changes. */
  replacePod(before: Pod | undefined, after: Pod | undefined): readonly PodAspect[] {
    const { left, joined, aspects } = this.#pods.replace(before, after);
    const [was, is] = [before, after].map((pod) => pod && `${pod.node} ${addressCount(pod)}`);
    if (left === joined && was === is) return aspects;
    if (after && joined) this.#count(after, joined, 1);
    if (before && left) this.#count(before, left, -1);
    if (left?.pods.size === 0) this.#bodies.delete(left);
    return aspects;
  }

  /** Replaces the policies. Those that are the same objects as before cost nothing. */
  setPolicies(policies: readonly TranslatedPolicy[]): void {
    const { removed, added } = diffLists(this.#policies, policies);
    this.#policies = policies;
    const [gone, come] = [removed.flatMap(costedRulesets), added.flatMap(costedRulesets)];
    // Adding first keeps the selectors that an edit leaves alone.
    const created = come.flatMap(selectorsOf).flatMap((selector) => this.#hold(selector) ?? []);
    for (const ruleset of come) this.#selectors.get(ruleset.scope.key)?.rulesets.add(ruleset);
    for (const ruleset of gone) this.#selectors.get(ruleset.scope.key)?.rulesets.delete(ruleset);
    const dropped = gone.flatMap(selectorsOf).filter((selector) => this.#release(selector));
    const scopes = [...gone, ...come].map(({ scope }) => scope);
    const scopeKeys = new Set(scopes.map(({ key }) => key));
    const index = new SelectorIndex<TrackedSelector>();
    for (const selector of created) index.add(selector);
    const changed = [...created, ...dropped, ...scopes].map(({ spec }) => spec);
    for (const group of this.#pods.candidates(changed)) {
      this.#updateGroup(group, index.matching(group.labels), scopeKeys);
    }
  }

  /** Returns what exceeds a budget. While every node fits, the result stays the same object. */
  excess(): readonly NodeExcess[] {
    let mayDiffer = false;
    for (const node of this.#dirtyNodes) {
      const bodies = Array.from(this.#nodes.get(node)?.keys() ?? [], (group) =>
        this.#bodyOf(group),
      );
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

  /** Returns the selector if this is its first use. */
  #hold({ key, spec }: KeyedSelector): TrackedSelector | undefined {
    const known = this.#selectors.get(key);
    if (known !== undefined) {
      known.uses += 1;
      return undefined;
    }
    const selector: TrackedSelector = {
      key,
      spec,
      uses: 1,
      rulesets: new Set(),
      addresses: 0,
      nodes: new Set(),
    };
    this.#selectors.set(key, selector);
    this.#index.add(selector);
    return selector;
  }

  /** Returns true if this was the selector's last use. */
  #release({ key }: KeyedSelector): boolean {
    const selector = this.#selectors.get(key);
    if (selector === undefined) return false;
    selector.uses -= 1;
    if (selector.uses > 0) return false;
    this.#index.delete(selector);
    return this.#selectors.delete(key);
  }

  /** `created` are the new selectors that match the group. `scopes` have gained or lost rulesets. */
  #updateGroup(
    group: PodGroup,
    created: readonly TrackedSelector[],
    scopes: ReadonlySet<string>,
  ): void {
    const all = [...this.#bodyOf(group).selectors, ...created];
    const isSelected = all.some(({ key }) => scopes.has(key));
    if (!isSelected && created.length === 0 && all.every(({ uses }) => uses > 0)) return;
    this.#bodies.set(
      group,
      createBody(
        group,
        all.filter(({ uses }) => uses > 0),
      ),
    );
    const scheduled = [...group.pods].filter(({ node }) => node !== "");
    const addresses = sum(scheduled, addressCount);
    for (const selector of created) selector.addresses += addresses;
    if (isSelected) for (const { node } of scheduled) this.#dirtyNodes.add(node);
  }

  #bodyOf(group: PodGroup): GroupBody {
    let body = this.#bodies.get(group);
    if (body === undefined) {
      body = createBody(group, this.#index.matching(group.labels));
      this.#bodies.set(group, body);
    }
    return body;
  }

  #count(pod: Pod, group: PodGroup, step: 1 | -1): void {
    const { selectors } = this.#bodyOf(group);
    if (pod.node === "") return;
    for (const selector of selectors) this.#countPeer(selector, step * addressCount(pod));
    const groups = this.#nodes.get(pod.node) ?? new Map<PodGroup, number>();
    const count = (groups.get(group) ?? 0) + step;
    if (count === 0 || !groups.has(group)) this.#dirtyNodes.add(pod.node);
    if (count === 0) groups.delete(group);
    else groups.set(group, count);
    if (groups.size === 0) this.#forgetNode(pod.node);
    else this.#nodes.set(pod.node, groups);
  }

  #forgetNode(node: string): void {
    this.#nodes.delete(node);
    for (const { nodes } of this.#selectors.values()) nodes.delete(node);
    // `excess` is not called while the policies cannot be read.
    if (!this.#excessByNode.has(node)) this.#dirtyNodes.delete(node);
  }

  #countPeer(selector: TrackedSelector, addresses: number): void {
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

/** Returns those of a policy's rulesets that have rules. */
const costedRulesets = memoize((policy: TranslatedPolicy): CostedRuleset[] =>
  policy.rulesets
    .map((spec, at) => ({
      ...rulesetCost(spec),
      policy,
      id: `${policy.name} ${String(at).padStart(3, "0")}`,
    }))
    .filter(({ peers }) => peers.length > 0),
);

function selectorsOf({ scope, peers }: CostedRuleset): KeyedSelector[] {
  return [scope, ...peers.flatMap(({ selectors }) => selectors)];
}

function createBody({ namespace }: PodGroup, selectors: readonly TrackedSelector[]): GroupBody {
  const all = selectors
    .flatMap(({ rulesets }) => [...rulesets])
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return {
    namespace,
    own: listOf(all.filter(({ policy }) => policy.namespace !== undefined)),
    clusterWide: listOf(all.filter(({ policy }) => policy.namespace === undefined)),
    selectors,
  };
}

function listOf(rulesets: readonly CostedRuleset[]): RulesetList {
  const ids = rulesets.map(({ id }) => id).join();
  return { key: ids.length > LIST_KEY_CHARACTERS ? digestOf(ids) : ids, rulesets };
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
