import { diffLists, type RulesetSpec } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";
import type { Pod } from "../workloads/pod.ts";
import { mapLabelValue } from "../workloads/pod-labels.ts";
import { BudgetTracker, type NodeExcess } from "./budget/budget-tracker.ts";
import { type Budgets, DEFAULT_BUDGETS } from "./budget/budgets.ts";
import { ADDED_RULESETS_MAX, closeExcess } from "./budget/close-excess.ts";
import { type Aspect, ClusterIndex } from "./cluster-index.ts";
import { groupKey, PodGroups } from "./pod-groups.ts";
import { PolicyTranslator, type TranslatedPolicy } from "./policy-translator.ts";
import {
  type PolicyObject,
  type PolicyProblem,
  type PolicyReference,
  readCluster,
} from "./read-cluster.ts";

/** Every service keeps all rulesets in memory, so their total size needs a limit too. */
const CLUSTER_BYTES_MAX = 32 * 1024 * 1024;

/** No ruleset that isolates a namespace is larger. */
const ISOLATION_BYTES = 512;

/** A cluster's policies as rulesets, without Kubernetes' default. */
export interface ClusterTranslation {
  /** In order of the policies' names. A ruleset that did not change is the same object. */
  readonly rulesets: readonly RulesetSpec[];
  readonly policies: number;
  /** The namespaces that were read, sorted, except those that a pod's label has only as a digest. */
  readonly namespaces: readonly string[];
  readonly problems: readonly PolicyProblem[];
  /** The policy to blame for a problem, by the problem's `object`. */
  readonly references: ReadonlyMap<string, PolicyReference>;
}

/** The state that follows the pods, which a model shares with its copies. */
interface SharedState {
  readonly translator: PolicyTranslator;
  readonly pods: PodGroups;
  readonly tracker: BudgetTracker;
  /** False until a policy first needs the pods, so that a cluster without policies pays nothing. */
  hasPods: boolean;
}

/** The policies and namespaces of a cluster, kept current by lists and watch events. */
export class PolicyModel {
  readonly #policies = new Map<string, PolicyObject>();
  readonly #namespaces = new Map<string, Readonly<Record<string, string>>>();
  #shared: SharedState;
  readonly #budgets: Budgets;
  #latest: { translation: () => ClusterTranslation; aspects: ReadonlySet<Aspect> } | undefined;
  /** Undefined after a change of the namespaces. */
  #cluster: ClusterIndex | undefined;

  constructor(budgets: Budgets = DEFAULT_BUDGETS) {
    this.#budgets = budgets;
    const pods = new PodGroups();
    const tracker = new BudgetTracker(pods, budgets);
    this.#shared = { translator: new PolicyTranslator(), pods, tracker, hasPods: false };
  }

  /**
   * The result of the last translation, with the budgets applied to the present pods, or undefined if
   * a change since may have outdated it. Valid only if `podChanged` is told of every change of a pod.
   */
  get latest(): ClusterTranslation | undefined {
    return this.#latest?.translation();
  }

  /** Records that a pod has appeared, changed or gone. */
  podChanged(before: Pod | undefined, after: Pod | undefined): void {
    if (this.#shared.hasPods) {
      const changed = this.#shared.tracker.replacePod(before, after);
      if (changed.some((aspect) => this.#latest?.aspects.has(aspect))) this.#latest = undefined;
    } else if (after !== undefined && this.#policies.size > 0) {
      // Computing the labels of all pods at once would block a large cluster's registrar.
      groupKey(after);
    }
  }

  /** Returns one pod with an address for each set of labels. Returns none until a policy has needed the pods. */
  samplePods(): Pod[] {
    return [...this.#shared.pods.candidates([{}])].flatMap(({ pods }) => {
      for (const pod of pods) if (pod.ips.length > 0) return pod;
      return [];
    });
  }

  hasNamespace(name: string): boolean {
    return this.#namespaces.has(name);
  }

  namespaceLabels(name: string): Readonly<Record<string, string>> | undefined {
    return this.#namespaces.get(name);
  }

  /** Returns the policy with this `PolicyObject.name`. */
  policy(name: string): PolicyObject | undefined {
    return this.#policies.get(name);
  }

  /**
   * Returns a model to try an edit on, until a pod changes. It shares the pods and the caches, so only
   * the edit is translated.
   */
  copy(): PolicyModel {
    const copy = new PolicyModel(this.#budgets);
    copy.#shared = this.#shared;
    for (const [name, policy] of this.#policies) copy.#policies.set(name, policy);
    for (const [name, labels] of this.#namespaces) copy.#namespaces.set(name, labels);
    return copy;
  }

  /** Adds or replaces a policy or namespace. Other objects are ignored. */
  put(object: unknown): void {
    this.#latest = undefined;
    const { policies, namespaces } = readCluster(object);
    for (const policy of policies) this.#policies.set(policy.name, policy);
    if (namespaces.size > 0) this.#cluster = undefined;
    for (const [name, labels] of namespaces) this.#namespaces.set(name, labels);
  }

  delete(object: unknown): void {
    this.#latest = undefined;
    const { policies, namespaces } = readCluster(object);
    for (const { name } of policies) this.#policies.delete(name);
    if (namespaces.size > 0) this.#cluster = undefined;
    for (const name of namespaces.keys()) this.#namespaces.delete(name);
  }

  /** Replaces all objects of a kind, such as `Namespace` or `NetworkPolicy`. */
  replace(kind: string, items: readonly unknown[]): void {
    const size = this.#policies.size + this.#namespaces.size;
    if (kind === "Namespace") {
      this.#namespaces.clear();
      this.#cluster = undefined;
    }
    for (const [name, policy] of this.#policies) {
      if (policy.kind === kind) this.#policies.delete(name);
    }
    // A kind that the cluster does not have is listed as empty again after each outage.
    if (this.#policies.size + this.#namespaces.size < size) this.#latest = undefined;
    for (const item of items) this.put(item);
  }

  /** Does the slow part of the next translation in steps, between which the model may change. */
  prepare(listPods: () => readonly Pod[]): Iterable<void> {
    return this.#shared.translator.prepare([...this.#policies.values()], () =>
      this.#indexCluster(listPods),
    );
  }

  /** Translates the policies for exactly these pods. The result is wrong for a pod that is left out. */
  translate(pods: readonly Pod[], maxRulesets?: number, maxBytes?: number): ClusterTranslation {
    const { removed, added } = diffLists(this.#shared.pods.allPods(), pods);
    for (const pod of added) this.podChanged(undefined, pod);
    for (const pod of removed) this.podChanged(pod, undefined);
    this.#latest = undefined;
    return this.current(() => pods, maxRulesets, maxBytes);
  }

  /**
   * Returns `latest`, or translates what has changed. The pods are listed only once; from then on,
   * `podChanged` must be told of every change. Beyond `maxRulesets` or `maxBytes`, the namespaces that
   * need the most are isolated instead, so that the users of one namespace cannot use up a limit for
   * all others. Policies over a budget are closed.
   */
  current(
    listPods: () => readonly Pod[],
    maxRulesets = Number.POSITIVE_INFINITY,
    maxBytes = CLUSTER_BYTES_MAX,
  ): ClusterTranslation {
    return this.latest ?? this.#translate(this.#indexCluster(listPods), maxRulesets, maxBytes);
  }

  #indexCluster(listPods: () => readonly Pod[]): ClusterIndex {
    const shared = this.#shared;
    if (!shared.hasPods && this.#policies.size > 0) {
      for (const pod of listPods()) shared.tracker.replacePod(undefined, pod);
      shared.hasPods = true;
    }
    this.#cluster ??= new ClusterIndex(this.#namespaces, shared.pods);
    return this.#cluster;
  }

  #translate(cluster: ClusterIndex, maxRulesets: number, maxBytes: number): ClusterTranslation {
    const { translator, tracker } = this.#shared;
    const policies = [...this.#policies.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    const translate = (some: readonly PolicyObject[]) => translator.translate(some, cluster);
    const all = translate(policies);
    const large = new Set(crowdedNamespaces(all, maxBytes, ({ bytes }) => bytes, ISOLATION_BYTES));
    const countOf = ({ rulesets }: TranslatedPolicy) => rulesets.length;
    const others = all.filter(({ namespace }) => namespace === undefined || !large.has(namespace));
    const reserved = all.some(({ namespace }) => namespace === undefined) ? ADDED_RULESETS_MAX : 0;
    const crowded = new Set([
      ...large,
      ...crowdedNamespaces(others, maxRulesets - reserved - large.size, countOf, 1),
    ]);
    const translated = [
      ...others.filter(({ namespace }) => namespace === undefined || !crowded.has(namespace)),
      ...translate([...crowded].map(isolation)),
    ];
    const references = new Map(
      policies.flatMap(({ title, reference }) => (reference ? [[title, reference] as const] : [])),
    );
    const problems: PolicyProblem[] = [];
    for (const [name, own] of Map.groupBy(all, ({ namespace }) => namespace)) {
      if (name === undefined || !crowded.has(name)) continue;
      const { title } = own.reduce((a, b) => (b.bytes > a.bytes ? b : a));
      const limit = large.has(name) ? `${maxBytes} bytes` : `${maxRulesets} rulesets`;
      const message = `the cluster's policies need more than ${limit}; this namespace is isolated and allows nothing; its largest policy is ${title}`;
      const [object, reference] = [`Namespace ${name}`, references.get(title)];
      problems.push({ object, code: "over-budget", message });
      if (reference !== undefined) references.set(object, reference);
    }
    const namespaces = [...this.#namespaces.keys()]
      .filter((name) => mapLabelValue(name) === name)
      .sort();
    const withinBudgets = memoize((excess: readonly NodeExcess[]): ClusterTranslation => {
      const closed = closeExcess(translated, excess, this.#budgets);
      return {
        rulesets: closed.rulesets,
        policies: policies.length,
        namespaces,
        problems: [...problems, ...closed.problems, ...translated.flatMap((each) => each.problems)],
        references,
      };
    });
    const translation = () => {
      // A copy may have given the tracker other policies.
      tracker.setPolicies(translated);
      return withinBudgets(tracker.excess());
    };
    const aspects = new Set<Aspect>();
    for (const policy of all) for (const aspect of policy.aspects) aspects.add(aspect);
    this.#latest = { translation, aspects };
    return translation();
  }
}

/** Returns the fewest namespaces that must shrink to at most `isolatedSize` each to meet the limit. */
function crowdedNamespaces(
  policies: readonly TranslatedPolicy[],
  limit: number,
  measure: (policy: TranslatedPolicy) => number,
  isolatedSize: number,
): string[] {
  const sizeOf = (some: readonly TranslatedPolicy[]) =>
    some.reduce((sum, policy) => sum + measure(policy), 0);
  const crowded: string[] = [];
  let excess = sizeOf(policies) - limit;
  if (excess <= 0) return crowded;
  const sizes = [...Map.groupBy(policies, ({ namespace }) => namespace)].map(([name, own]) => ({
    name,
    size: sizeOf(own),
  }));
  for (const { name, size } of sizes.sort((a, b) => b.size - a.size)) {
    if (name === undefined || size <= isolatedSize || excess <= 0) continue;
    crowded.push(name);
    excess -= size - isolatedSize;
  }
  return crowded;
}

/** Returns a NetworkPolicy that isolates a namespace in both directions. */
function isolation(namespace: string): PolicyObject {
  return {
    kind: "NetworkPolicy",
    namespace,
    title: `Namespace ${namespace} has too many policies`,
    name: `k8s-isolated.${namespace}`,
    resourceVersion: "",
    spec: { podSelector: {}, policyTypes: ["Ingress", "Egress"] },
  };
}
