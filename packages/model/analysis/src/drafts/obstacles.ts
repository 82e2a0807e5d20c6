/** Says what to do where an ordinary allow rule does not help, or is not the best fix. */

import { matches } from "@ringwall/labels";
import {
  type Configuration,
  type ContainerPools,
  DEFAULT_PRIORITY,
  findQuarantines,
  holdReasonOf,
  isClusterRuleset,
  POOL_REASON,
  POOL_REMEDY,
  type RulesetSpec,
  type TierName,
} from "@ringwall/policy";
import { type RuleVerdict, ruleLabel } from "../explain/explanation.ts";
import { shortList } from "../explain/phrases.ts";
import type { ConnectionVerdict } from "../fleet/verdict.ts";
import type { FleetIndex, Labels } from "../flows/fleet-index.ts";
import { pickLabels } from "../flows/ruleset-draft.ts";
import type { FlowDirection } from "../flows/stored-day.ts";
import type { NeededRule } from "./needed-rules.ts";

/** Returns the reasons why `needed` cannot allow a connection, each with its remedy. */
export function obstaclesOf(
  configuration: Configuration,
  index: FleetIndex,
  verdict: ConnectionVerdict,
  needed: readonly NeededRule[],
): string[] {
  const excepted = needed.flatMap(({ exception }) => exception?.rule ?? []);
  return [
    ...adminObstacles(configuration, verdict, excepted),
    ...needed.flatMap(({ workload, remote }) => {
      if (remote.addresses.length === 0)
        return `${remote.workload} has no address that a rule could match. Check that its agent runs and reports one.`;
      const labels = index.labelsOf(workload) ?? {};
      if (Object.keys(pickLabels(labels)).length === 0)
        return `${workload} has no labels that a ruleset could select it by. Add one with \`ringwall label\`.`;
      const held = configuration.rulesets.find(
        (each) => holdReasonOf(each) !== undefined && matches(each.scope, labels),
      );
      return held ? `No new rule reaches the pods while ${holdReasonOf(held)}.` : [];
    }),
  ];
}

/** Gives a rule that an admin rule would override the priority that puts it first, where that is possible. */
export function withException(
  { rulesets }: Configuration,
  verdict: ConnectionVerdict,
  needed: NeededRule,
): NeededRule {
  const rule = denyingRules(verdict, "admin").find(
    ({ list }) => (list === "outbound") === (needed.direction === "outbound"),
  );
  const ruleset = rulesets.find(({ name }) => name === rule?.ruleset);
  if (rule === undefined || ruleset === undefined || isClusterRuleset(ruleset)) return needed;
  // Nothing comes before priority 0, which quarantines have.
  const { priority = DEFAULT_PRIORITY } = ruleset;
  return priority === 0 ? needed : { ...needed, exception: { rule, priority: priority - 1 } };
}

/** Says that some rules of a draft are in the admin tier. */
export function exceptionNotes(needed: readonly NeededRule[]): string[] {
  return needed.flatMap(({ exception }) =>
    exception === undefined
      ? []
      : `The draft makes an exception to the admin rule ${ruleLabel(exception.rule)}, so only an operator can apply it.`,
  );
}

/** Names the quarantines and admin rules that deny a connection before any ordinary rule. */
export function adminObstacles(
  configuration: Configuration,
  verdict: ConnectionVerdict,
  excepted: readonly RuleVerdict[] = [],
): string[] {
  const { quarantinedHost } = verdict;
  return [
    ...(quarantinedHost === undefined ? [] : [quarantineText(quarantinedHost)]),
    ...denyingRules(verdict, "admin")
      .filter((rule) => !excepted.includes(rule))
      .map((rule) => adminRuleText(configuration, rule)),
  ];
}

/** Refuses the rules that would name an address which a container engine hands out. */
export function poolObstacles(
  pools: ContainerPools,
  index: FleetIndex,
  needed: readonly NeededRule[],
): string[] {
  return needed.flatMap(({ workload, remote }) => {
    const labels = pickLabels(index.labelsOf(remote.workload ?? "") ?? {});
    if (remote.domain !== undefined || Object.keys(labels).length > 0) return [];
    return remote.addresses.flatMap((address) => {
      const host = pools.ownerOf({ workload }, address);
      if (host === undefined) return [];
      return `${address} is in a container network of ${host}, and ${POOL_REASON}. ${POOL_REMEDY}`;
    });
  });
}

/** Names the baseline rules that a draft overrides, because ordinary rules come first. */
export function baselineNotes(verdict: ConnectionVerdict): string[] {
  return denyingRules(verdict, "baseline").map(
    (rule) => `The draft makes an exception to the baseline rule ${ruleLabel(rule)}.`,
  );
}

/** Leaves out the rule of an end that denies only some of the other end's addresses. */
function denyingRules(
  { outbound, inboundDeniedBy, rules }: ConnectionVerdict,
  tier: TierName,
): RuleVerdict[] {
  return [
    outbound?.allowed ? undefined : outbound?.deniedBy?.rule,
    rules.length > 0 ? undefined : inboundDeniedBy?.rule,
  ].flatMap((rule) => (rule?.tier === tier ? rule : []));
}

function quarantineText(workload: string): string {
  return `${workload} is quarantined, and no allow rule comes before a quarantine. To lift it, run \`ringwall quarantine ${workload} --release\`.`;
}

function adminRuleText(configuration: Configuration, rule: RuleVerdict): string {
  const isOwn = ({ name }: RulesetSpec) => name === rule.ruleset;
  const quarantine = findQuarantines(configuration).find(({ rulesets }) => rulesets.some(isOwn));
  if (quarantine !== undefined) return quarantineText(quarantine.workload);
  const { description = rule.ruleset } = configuration.rulesets.find(isOwn) ?? {};
  if (isClusterRuleset({ name: rule.ruleset }))
    return `${description} denies it before any ordinary rule. Change that policy in the cluster.`;
  return `${ruleLabel(rule)} denies it in the admin tier, which comes before every ordinary rule. Narrow that rule, or put an allow rule before it in its ruleset.`;
}

/** Returns the titles of the NetworkPolicies that isolate a pod. */
export function isolatingPolicies(
  { rulesets }: Configuration,
  labels: Labels,
  direction: FlowDirection,
): string[] {
  return rulesets
    .filter((each) => isClusterRuleset(each) && each.tier === undefined)
    .filter((each) => each[direction === "inbound" ? "rules" : "outbound"] !== undefined)
    .filter(({ scope }) => matches(scope, labels))
    .map(({ name, description = name }) => description);
}

/** Points to the NetworkPolicies that isolate the pods which get these rules. */
export function networkPolicyAdvice(
  configuration: Configuration,
  index: FleetIndex,
  needed: readonly NeededRule[],
): string[] {
  return needed.flatMap(({ workload, direction }) => {
    const isolating = isolatingPolicies(configuration, index.labelsOf(workload) ?? {}, direction);
    if (isolating.length === 0) return [];
    const kind = direction === "inbound" ? "ingress" : "egress";
    return `The draft does not change ${shortList([...new Set(isolating)], "or")}. If your network plugin enforces policies too, or you keep pods' rules in the cluster, add an ${kind} rule there instead.`;
  });
}
