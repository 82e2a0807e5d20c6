/**
 * Decides which policies fit on one node. Each namespace gets its cheapest policies first, up to its
 * budget. The node's budget then goes to the namespaces in order of what they have used so far
 * (max-min fairness), so a shortage hits the namespace that needs the most.
 */
import type { TranslatedPolicy } from "../policy-translator.ts";
import { sum } from "../sum.ts";
import type { Budgets } from "./budgets.ts";
import { ALLOW_COPIES_MAX, KIB, type PeerCost, type RulesetCost } from "./ruleset-cost.ts";

/** Namespaces keep this part of a node's budget, however much the cluster-wide policies need. */
const NAMESPACES_SHARE_MIN = 1 / 4;

/** A ruleset that has rules. */
export interface CostedRuleset extends RulesetCost {
  /** Sorts rulesets by policy and position. It does not depend on the other policies. */
  readonly id: string;
  readonly policy: TranslatedPolicy;
}

/** The rulesets that select a pod, in order. */
export interface RulesetList {
  /** Equal for equal lists. */
  readonly key: string;
  readonly rulesets: readonly CostedRuleset[];
}

/** The rulesets from which a pod's body is rendered. */
export interface Body {
  readonly namespace: string;
  readonly own: RulesetList;
  readonly clusterWide: RulesetList;
}

/** A policy that does not fit. */
export interface Excess {
  readonly policy: TranslatedPolicy;
  /** The namespace that is charged. Undefined if the cluster-wide policies alone need too much. */
  readonly namespace: string | undefined;
  readonly budget: "namespace" | "node";
  /** What all policies under that budget need. */
  readonly neededMib: number;
}

/** Costs in KiB. Parts with the same key exist once on a node. */
type Parts = Map<string, number>;

/** Memory that a namespace gets or is refused as a whole. */
interface Claim {
  readonly policy: TranslatedPolicy;
  readonly parts: Parts;
}

/** Returns the cost of a rule's peers, including the pods among them. */
type PeerKib = (peers: PeerCost) => number;

/** Returns what does not fit. The result does not depend on the order of `bodies`. */
export function fitNode(bodies: readonly Body[], peerKib: PeerKib, budgets: Budgets): Excess[] {
  const smallerMib = Math.min(budgets.namespaceMib, budgets.nodeMib);
  if (upperBoundKib(bodies, peerKib) <= smallerMib * 1024) return [];
  const distinct = sortedDistinct(bodies, (body) => `${body.namespace} ${bodyKey(body)}`);
  const namespaces = [...Map.groupBy(distinct, ({ namespace }) => namespace)];
  const clusterWide = policyClaims(distinct, "clusterWide", peerKib);
  const common = new Usage();
  for (const { parts } of clusterWide) common.add(parts);
  for (const [, own] of namespaces) common.add(listParts(clusterWideLists(own).slice(0, 1)));

  const excess: Excess[] = [];
  const queue: { claim: Claim; namespace: string; usedKib: number }[] = [];
  for (const [namespace, own] of namespaces) {
    const [used, needed] = [new Usage(common), new Usage(common)];
    const claims = [...variantClaims(own), ...policyClaims(own, "own", peerKib)];
    for (const { parts } of claims) needed.add(parts);
    for (const claim of claims) {
      if (used.add(claim.parts, budgets.namespaceMib)) {
        queue.push({ claim, namespace, usedKib: used.kib });
      } else {
        const neededMib = Math.ceil(needed.mib);
        excess.push({ policy: claim.policy, namespace, budget: "namespace", neededMib });
      }
    }
  }

  const [used, needed] = [new Usage(common), new Usage(common)];
  for (const { claim } of queue) needed.add(claim.parts);
  const neededMib = Math.ceil(common.mib + needed.mib);
  if (neededMib <= budgets.nodeMib) return excess;
  const roomMib = Math.max(budgets.nodeMib - common.mib, budgets.nodeMib * NAMESPACES_SHARE_MIN);
  for (const { claim, namespace } of queue.sort((a, b) => a.usedKib - b.usedKib)) {
    if (used.add(claim.parts, roomMib)) continue;
    excess.push({ policy: claim.policy, namespace, budget: "node", neededMib });
  }
  const largest = clusterWide.at(-1);
  if (largest !== undefined && common.mib + used.mib > budgets.nodeMib) {
    excess.push({ policy: largest.policy, namespace: undefined, budget: "node", neededMib });
  }
  return excess;
}

/** Counts as if bodies shared only their sets, which is much faster and enough for most nodes. */
function upperBoundKib(bodies: readonly Body[], peerKib: PeerKib): number {
  const counted = new Set<string>();
  const once = (peers: PeerCost): number => {
    if (counted.has(peers.key)) return 0;
    counted.add(peers.key);
    return peerKib(peers);
  };
  const rulesKib = ({ rulesets }: RulesetList): number =>
    sum(rulesets, ({ bodyKib, copyKib, peers }) => bodyKib + copyKib + sum(peers, once));
  // A pod can add a body without its namespace's rules too, in case those are closed.
  return sum(
    bodies,
    ({ own, clusterWide }) =>
      KIB.body + rulesKib(own) + rulesKib(clusterWide) + listKib(clusterWide),
  );
}

/** Returns a claim for each policy of one kind, the cheapest first. */
function policyClaims(
  bodies: readonly Body[],
  kind: "own" | "clusterWide",
  peerKib: PeerKib,
): Claim[] {
  const users = new Map<CostedRuleset, Body[]>();
  for (const body of sortedDistinct(bodies, bodyKey)) {
    for (const ruleset of body[kind].rulesets) {
      const list = users.get(ruleset) ?? [];
      users.set(ruleset, list);
      list.push(body);
    }
  }
  const claims = new Map<TranslatedPolicy, Parts>();
  for (const [ruleset, list] of [...users].sort(([a], [b]) => (a.id < b.id ? -1 : 1))) {
    const parts: Parts = claims.get(ruleset.policy) ?? new Map();
    claims.set(ruleset.policy, parts);
    for (const peers of ruleset.peers) parts.set(peers.key, peerKib(peers));
    parts.set(`copies ${ruleset.id}`, Math.min(list.length, ALLOW_COPIES_MAX) * ruleset.copyKib);
    if (kind === "clusterWide") continue;
    parts.set(`rules ${ruleset.id}`, list.length * ruleset.bodyKib);
    // A body that a namespace's policy sets apart repeats the cluster-wide rules too.
    for (const body of list) parts.set(bodyKey(body), listKib(body.clusterWide));
  }
  return [...claims]
    .map(([policy, parts]) => ({ policy, parts, kib: sum(parts.values(), (kib) => kib) }))
    .sort((a, b) => a.kib - b.kib);
}

/**
 * Through its pods' labels and port names, a namespace decides how many bodies the cluster-wide
 * policies alone give it. Returns its claim to all but the largest, in the name of the policy that
 * takes the most of it.
 */
function variantClaims(bodies: readonly Body[]): Claim[] {
  const lists = clusterWideLists(bodies).slice(1);
  const rulesets = lists.flatMap((list) => list.rulesets);
  return [...Map.groupBy(rulesets, ({ policy }) => policy)]
    .map(([policy, own]) => ({ policy, kib: sum(own, ({ bodyKib }) => bodyKib) }))
    .sort((a, b) => b.kib - a.kib)
    .slice(0, 1)
    .map(({ policy }) => ({ policy, parts: listParts(lists) }));
}

/** Returns the distinct lists of cluster-wide rulesets, the largest first. */
function clusterWideLists(bodies: readonly Body[]): RulesetList[] {
  const lists = bodies.map(({ clusterWide }) => clusterWide);
  return sortedDistinct(lists, ({ key }) => key).sort((a, b) => listKib(b) - listKib(a));
}

function listParts(lists: readonly RulesetList[]): Parts {
  return new Map(lists.map((list) => [`list ${list.key}`, listKib(list)]));
}

function listKib({ rulesets }: RulesetList): number {
  return KIB.body + sum(rulesets, ({ bodyKib }) => bodyKib);
}

function bodyKey({ own, clusterWide }: Body): string {
  return `body ${own.key} ${clusterWide.key}`;
}

function sortedDistinct<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] {
  const byKey = new Map(items.map((item) => [keyOf(item), item]));
  return [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, item]) => item);
}

/** Adds up parts, each once, and leaves out those that `base` has. */
class Usage {
  readonly #keys = new Set<string>();
  readonly #baseKeys: ReadonlySet<string> | undefined;
  kib = 0;

  constructor(base?: Usage) {
    this.#baseKeys = base === undefined ? undefined : base.#keys;
  }

  get mib(): number {
    return this.kib / 1024;
  }

  /** Adds all parts, or returns false and adds none if the total would exceed the limit. */
  add(parts: Parts, limitMib = Number.POSITIVE_INFINITY): boolean {
    const added = [...parts].filter(([key]) => !this.#keys.has(key) && !this.#baseKeys?.has(key));
    const total = this.kib + sum(added, ([, kib]) => kib);
    if (total > limitMib * 1024) return false;
    for (const [key] of added) this.#keys.add(key);
    this.kib = total;
    return true;
  }
}
