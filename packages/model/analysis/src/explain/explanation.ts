/** The result types of `explainConnection`. */

import type { ActionName, ModeName, PolicyRule, TierName } from "@ringwall/policy";
import type { RuleDeadline } from "../deadlines/rule-deadline.ts";

/** The part of a rule that failed to match a connection. */
export type MissedCheck =
  "ended" | "disabled" | "direction" | "scope" | "peer" | "protocol" | "port" | "interface";

/** One reason why a rule does not match. */
export interface Miss {
  readonly check: MissedCheck;
  /** A human-readable phrase. */
  readonly reason: string;
}

/** The result of evaluating one rule against a connection. */
export interface RuleVerdict extends RuleDeadline {
  readonly ruleset: string;
  /** Present for a rule of the ruleset's `outbound` list. */
  readonly list?: "outbound";
  /** Position of the rule in its list, from 0. */
  readonly position: number;
  readonly name?: string;
  /** The ruleset's tier and the rule's action. Both are absent in an ordinary ruleset. */
  readonly tier?: TierName;
  readonly action?: ActionName;
  /** Id in the rendered policy; absent when the rule has no such protocol. */
  readonly renderedId?: string;
  /** Peers that match, as `workloads app=web`, `address group corp (10.0.0.0/8)` or a prefix. */
  readonly peers: readonly string[];
  /** Entries that match, as `service pg` or `tcp 22`. */
  readonly entries: readonly string[];
  /** The interfaces to which the rule is limited. */
  readonly interfaces?: readonly string[];
  /** The domain patterns among the peers that match. */
  readonly domains?: readonly string[];
  /** The addresses of the other end that the rule's peers cover. */
  readonly covers: readonly string[];
  /** Expired workloads whose last addresses this deny or pass rule still covers. */
  readonly formerHolders?: readonly string[];
  /** Present if the ruleset stands for a policy of the cluster. */
  readonly policy?: {
    /** Such as `NetworkPolicy shop/db ingress[0]`. */
    readonly rule: string;
    /** `peers` in the terms of Kubernetes. */
    readonly peers: readonly string[];
  };
  /** Empty if the rule matches the connection. */
  readonly misses: readonly Miss[];
}

/** What denies a connection, or would deny it in enforced mode. */
export interface Denial {
  readonly end: "source" | "destination";
  /** Id of the workload at that end. */
  readonly workload: string;
  /** The deny rule that decided, if one did. */
  readonly rule?: RuleVerdict;
  /** Otherwise the ordinary rulesets that close the direction, if there are any. */
  readonly closedBy?: readonly string[];
  /** Their titles, if all of them stand for NetworkPolicies. */
  readonly closedByPolicies?: readonly string[];
}

/** How the source's outbound rules treat a connection. */
export interface OutboundExplanation {
  /** Id and effective mode of the source workload. */
  readonly workload: string;
  readonly mode: ModeName;
  /** True if the rules or the default allow it to at least one address, whatever the mode. */
  readonly allowed: boolean;
  /** The rules that allow it. Empty if the default does. */
  readonly rules: readonly RuleVerdict[];
  /** The pass rules that matched, in evaluation order. */
  readonly passedBy: readonly RuleVerdict[];
  readonly deniedBy?: Denial;
  /** The closest allow rule, if it is denied because no rule allows it. */
  readonly nearest?: RuleVerdict;
  /** The destination addresses that are denied. Empty unless some others are allowed. */
  readonly uncovered: readonly string[];
  /** A human-readable phrase. */
  readonly reason: string;
}

/** An entry of a host's lists that lets a connection through one of its ends. */
export interface UsedExemption extends Pick<Denial, "end" | "workload"> {
  readonly by: "always-accept" | "always-send" | "fallback";
  /** The prefix of the other end, if the entry has one. */
  readonly peer?: string;
}

/** Explains why a connection is allowed or denied. Rules are inbound, except in `outbound`. */
export interface ConnectionExplanation {
  /** True if each end allows the connection or is in a mode that denies nothing. */
  readonly allowed: boolean;
  /** `rule`: the rules of both ends allow it. `mode`: it passes as an end is not enforced. */
  readonly by: "rule" | "mode" | "none";
  /** Effective mode of the destination workload, or of the source if the destination is none. */
  readonly mode: ModeName;
  /** Only if `to` is an address, prefix or name: the workload that has the address, or null. */
  readonly destination?: string | null;
  /** Present if `to` is a domain name: its normalized form. */
  readonly domain?: string;
  /** Present if the rules allow the connection only through these interfaces. */
  readonly interfaces?: readonly string[];
  /** Addresses that the connection may come from. */
  readonly addresses: readonly string[];
  /** The source addresses that the rules deny. Empty unless they allow some others. */
  readonly uncovered: readonly string[];
  /** The rules that allow the connection, sorted by ruleset and position. */
  readonly rules: readonly RuleVerdict[];
  /** The closest match, if the connection is denied because no rule allows it. */
  readonly nearest?: RuleVerdict;
  /** The pass rules that matched, in evaluation order. Absent if there are none. */
  readonly passedBy?: readonly RuleVerdict[];
  /**
   * The end and the rule that deny the connection, or part of it. An enforced end comes first, then
   * the source. Absent if the destination merely has no rule that allows it.
   */
  readonly deniedBy?: Denial;
  /** The destination's own denial, even if `deniedBy` names the source. */
  readonly inboundDeniedBy?: Denial;
  /** Only if the question includes the hosts' exemptions: those that decide, the source's first. */
  readonly exempted?: readonly UsedExemption[];
  /** Present if the source is a workload with outbound rules. */
  readonly outbound?: OutboundExplanation;
  /** For ICMP without a type: `only ICMP type echo-request` or `except …`, if the type matters. */
  readonly onlyTypes?: string;
  /** A human-readable sentence. */
  readonly reason: string;
  /** `reason` without its outcome, such as "denied". Absent if the rules allow the connection. */
  readonly cause?: string;
}

/** Names a rule as `ruleset/name`, `ruleset/rules[0]` or `ruleset/outbound[0]`. */
export function ruleLabel({ ruleset, name, list, position }: RuleVerdict): string {
  return labelOf(ruleset, name, list ?? "rules", position);
}

/** Like `ruleLabel`, for the place where a compiled rule was written. */
export function originLabel({
  ruleset,
  rule,
  list,
  position,
}: NonNullable<PolicyRule["origin"]>): string {
  return labelOf(ruleset, rule.name, list, position);
}

function labelOf(
  ruleset: string,
  name: string | undefined,
  list: string,
  position: number,
): string {
  return `${ruleset}/${name ?? `${list}[${position}]`}`;
}

/** Like `ruleLabel`, but names the rule of a cluster's policy as its author knows it. */
export function ruleTitle(rule: RuleVerdict): string {
  return rule.policy?.rule ?? ruleLabel(rule);
}

/** How much an answer explains. */
export interface Detail {
  /** Skips the search of all rulesets for the nearest rule. The `reason` of a denial is then not fit to show. */
  readonly isVerdictOnly?: boolean | undefined;
}
