import {
  admit,
  authoredRules,
  documentCostFinding,
  LIMITS,
  type PeerSpec,
  type RulesetSpec,
  rulesetDocument,
} from "@ringwall/policy";
import { rulesetCost } from "./budget/ruleset-cost.ts";
import type { Aspect, ClusterIndex, Depend, Dependency } from "./cluster-index.ts";
import { countPrefixes } from "./count-prefixes.ts";
import { withoutExcessPorts } from "./excess-ports.ts";
import { type PolicyContext, policyRulesets } from "./policy-rulesets.ts";
import type { PolicyObject, PolicyProblem } from "./read-cluster.ts";
import {
  DENY_ALL,
  type Policy,
  type Rule,
  readAdminPolicy,
  readNetworkPolicy,
  type Warn,
} from "./read-policy.ts";
import { sum } from "./sum.ts";

/** A ruleset must fit in one NATS message. */
const RULESET_BYTES_MAX = 512 * 1024;

/** Each number that a port name has takes one ruleset. */
const RULESETS_PER_POLICY_MAX = 256;

/** Each of those rulesets repeats the peers, which multiplies the size of a policy. */
const POLICY_BYTES_MAX = 1024 * 1024;

/** What each prefix that an `except` leaves adds to a policy's size. The renderer lists them all. */
const REMAINING_PREFIX_BYTES = 64;

/** A larger policy takes milliseconds to translate. */
const LARGE_POLICY_BYTES = 32 * 1024;

/** The result of translating one policy. */
export interface TranslatedPolicy {
  readonly name: string;
  readonly title: string;
  /** Undefined for the cluster-wide kinds. */
  readonly namespace: string | undefined;
  readonly rulesets: readonly RulesetSpec[];
  /** The size of the rulesets, with the prefixes that their exceptions leave. */
  readonly bytes: number;
  /** The number of prefixes in all rules, after their exceptions. */
  readonly prefixes: number;
  readonly problems: readonly PolicyProblem[];
  readonly dependencies: ReadonlySet<Dependency>;
  /** The result is outdated once one of these changes. */
  readonly aspects: readonly Aspect[];
}

/** A policy that has been read, with its latest translation. */
interface KnownPolicy {
  readonly policy: Policy;
  readonly warnings: readonly string[];
  latest?: {
    readonly result: TranslatedPolicy;
    readonly priority: number | undefined;
    /** The state of each of the result's aspects. */
    readonly states: readonly (string | number)[];
  };
}

/**
 * Translates policies into rulesets. Anything that cannot be translated fails closed. A policy is
 * translated again only if it, or a part of the cluster that it depends on, has changed. Every call
 * must use the same `PodGroups`.
 */
export class PolicyTranslator {
  readonly #known = new WeakMap<PolicyObject, KnownPolicy>();

  /** Returns a result for each policy, in order. An unchanged result is the same object. */
  translate(policies: readonly PolicyObject[], cluster: ClusterIndex): TranslatedPolicy[] {
    const priorities = baselinePriorities(policies.map((object) => this.#read(object).policy));
    return policies.map((object) => this.#translateOne(object, priorities, cluster));
  }

  /** Translates the NetworkPolicies that may take long, one in each step, and keeps the results. */
  *prepare(policies: readonly PolicyObject[], indexCluster: () => ClusterIndex): Generator<void> {
    const slow = policies.filter((object) => {
      if (object.namespace === undefined) return false;
      const result = this.#known.get(object)?.latest?.result;
      // A policy that was too large to store has a small result.
      return (
        result === undefined || result.bytes > LARGE_POLICY_BYTES || result.problems.length > 0
      );
    });
    if (slow.length < 2) return;
    const cluster = indexCluster();
    for (const object of slow) {
      for (const spec of this.#translateOne(object, new Map(), cluster).rulesets) rulesetCost(spec);
      yield;
    }
  }

  #translateOne(
    object: PolicyObject,
    priorities: ReadonlyMap<number, number>,
    cluster: ClusterIndex,
  ): TranslatedPolicy {
    const known = this.#read(object);
    const { policy, latest } = known;
    const priority =
      policy.rank?.tier === "baseline" ? priorities.get(policy.rank.priority) : undefined;
    const isCurrent =
      latest !== undefined &&
      latest.priority === priority &&
      latest.result.aspects.every((aspect, at) => cluster.stateOf(aspect) === latest.states[at]);
    if (isCurrent) return latest.result;
    const result = translatePolicy(object, known, priorities, cluster);
    const states = result.aspects.map((aspect) => cluster.stateOf(aspect));
    known.latest = { result, priority, states };
    return result;
  }

  #read(object: PolicyObject): KnownPolicy {
    const cached = this.#known.get(object);
    if (cached !== undefined) return cached;
    const { kind, namespace, spec } = object;
    const warnings: string[] = [];
    const warn: Warn = (message) => warnings.push(message);
    const policy =
      namespace === undefined
        ? readAdminPolicy(spec, kind, warn)
        : readNetworkPolicy(spec, namespace, (problem, effect) => warn(`${problem}; ${effect}`));
    const known = { policy, warnings };
    this.#known.set(object, known);
    return known;
  }
}

function translatePolicy(
  { name, title, namespace }: PolicyObject,
  { policy, warnings }: KnownPolicy,
  priorities: ReadonlyMap<number, number>,
  cluster: ClusterIndex,
): TranslatedPolicy {
  const messages = [...warnings];
  const dependencies = new Set<Dependency>();
  const warn: Warn = (message) => messages.push(message);
  // Any selector may need a correction once a pod has too many labels.
  const aspects = new Set<Aspect>(["pod-labels"]);
  const depend: Depend = (dependency, some = [dependency]) => {
    dependencies.add(dependency);
    for (const aspect of some) aspects.add(aspect);
  };
  const context = { name, description: title, cluster, depend };
  const rulesets = storableRulesets(placeBeforeDefault(policy, priorities, warn), context, warn);
  const problems = messages.map(
    (message): PolicyProblem => ({ object: title, code: "inexact", message }),
  );
  const split = peerLists(rulesets).flatMap((peers) => peers.filter(({ except }) => except));
  const bytes = sum(rulesets, bytesOf) + REMAINING_PREFIX_BYTES * sum(split, countPrefixes);
  const prefixes = sum(peerLists(rulesets).flat(), countPrefixes);
  return {
    name,
    title,
    namespace,
    rulesets,
    bytes,
    prefixes,
    problems,
    dependencies,
    aspects: [...aspects],
  };
}

/** Renumbers baseline priorities to free the last one, keeping their order and changing few. */
function baselinePriorities(policies: readonly Policy[]): Map<number, number> {
  const used = policies.flatMap(({ rank }) => (rank?.tier === "baseline" ? [rank.priority] : []));
  const renumbered = new Map<number, number>();
  let next: number = LIMITS.priority;
  for (const priority of [...new Set(used)].sort((a, b) => b - a)) {
    next = Math.min(priority, next - 1);
    renumbered.set(priority, next);
  }
  return renumbered;
}

/** An import has its default in the baseline tier, so a pass there would skip it and must allow. */
function placeBeforeDefault(
  policy: Policy,
  priorities: ReadonlyMap<number, number>,
  warn: Warn,
): Policy {
  if (policy.rank?.tier !== "baseline") return policy;
  const priority = priorities.get(policy.rank.priority) ?? 0;
  if (priority < 0) {
    warn("too many baseline priorities; the policy denies everything for its pods");
    return closed({ ...policy, rank: { tier: "baseline", priority: 0 } });
  }
  return mapRules({ ...policy, rank: { tier: "baseline", priority } }, (rules) =>
    rules.map((rule) => (rule.action === "pass" ? { ...rule, action: "allow" } : rule)),
  );
}

/** Returns a policy's rulesets or, if they exceed a limit, rulesets that close its pods. */
function storableRulesets(policy: Policy, context: PolicyContext, warn: Warn): RulesetSpec[] {
  const whole = policyRulesets(policy, context);
  const problem = admissionProblem(whole);
  if (problem === undefined) return whole;
  const fits = (rulesets: readonly RulesetSpec[]) => admissionProblem(rulesets) === undefined;
  const reduced = withoutExcessPorts(policy, context, fits);
  if (reduced !== undefined) {
    const effect =
      policy.rank === undefined ? "it allows no named port of" : "it denies connections to";
    warn(
      `cannot be stored (${problem}); ${effect} pods in the namespaces with the most ` +
        `numbers for its port names: ${reduced.namespaces.join(", ")}`,
    );
    return reduced.rulesets;
  }
  const outcome = policy.rank === undefined ? "allows nothing" : "denies everything";
  const { namespaces } = policy.subject;
  // The subject itself may be too large, so widen it until it fits.
  for (const [subject, whom] of [
    [policy.subject, "its pods"],
    [{ namespaces, pods: [] }, "all pods in its namespaces"],
  ] as const) {
    const rulesets = policyRulesets(closed({ ...policy, subject }), context);
    if (!fits(rulesets)) continue;
    warn(`cannot be stored (${problem}); the policy ${outcome} for ${whom}`);
    return rulesets;
  }
  warn(`cannot be stored (${problem}); the policy ${outcome} for all pods`);
  return policyRulesets(closed({ ...policy, subject: { namespaces: [], pods: [] } }), context);
}

function closed(policy: Policy): Policy {
  return mapRules(policy, () => (policy.rank === undefined ? [] : [DENY_ALL]));
}

function mapRules(policy: Policy, change: (rules: readonly Rule[]) => Rule[]): Policy {
  const { ingress, egress } = policy;
  return {
    ...policy,
    ...(ingress && { ingress: change(ingress) }),
    ...(egress && { egress: change(egress) }),
  };
}

/** Returns the first reason why a commit of the rulesets would be refused, without its advice. */
function admissionProblem(rulesets: readonly RulesetSpec[]): string | undefined {
  if (rulesets.length > RULESETS_PER_POLICY_MAX) {
    return `${rulesets.length} rulesets, but the limit is ${RULESETS_PER_POLICY_MAX}`;
  }
  let bytes = 0;
  for (const ruleset of rulesets) {
    bytes += bytesOf(ruleset);
    if (bytes > POLICY_BYTES_MAX) return "the document is too large";
  }
  const configuration = { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
  const finding = admit(configuration, { omitsAdvice: true })[0];
  if (finding !== undefined) return finding.message;
  for (const peers of peerLists(rulesets)) {
    const prefixes = sum(peers, countPrefixes);
    if (prefixes <= LIMITS.peersPerRule) continue;
    return `the rule has ${prefixes} prefixes, but the limit is ${LIMITS.peersPerRule}`;
  }
  const isTooLarge = rulesets.some((ruleset) => {
    if (bytesOf(ruleset) > RULESET_BYTES_MAX) return true;
    // Indented JSON is larger than the same document in YAML.
    const text = JSON.stringify(rulesetDocument(ruleset), undefined, 2);
    return text.length > LIMITS.documentBytes || documentCostFinding(text, "") !== undefined;
  });
  return isTooLarge ? "the document is too large" : undefined;
}

function peerLists(rulesets: readonly RulesetSpec[]): (readonly PeerSpec[])[] {
  return rulesets.flatMap(authoredRules).map(({ rule }) => rule.peers);
}

function bytesOf(ruleset: RulesetSpec): number {
  return Buffer.byteLength(JSON.stringify(ruleset));
}
