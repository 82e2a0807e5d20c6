/** The sentences of an explanation. */

import { abbreviateList } from "@ringwall/basics";
import { withDeadline } from "../deadlines/rule-deadline.ts";
import type { EndReport } from "./connection-end.ts";
import type { ConnectionExplanation, Denial, RuleVerdict, UsedExemption } from "./explanation.ts";
import { throughText } from "./phrases.ts";

/** Returns the `reason` and `cause` of a connection that the rules do not allow. */
export function reasonFor(
  outcome: "denied" | "passes" | `passes in ${string} mode`,
  cause: string,
): Required<Pick<ConnectionExplanation, "reason" | "cause">> {
  return { reason: `${outcome}: ${cause}`, cause };
}

/** Describes the rules that allow a connection at one end. */
export function allowReason({ rules, passedBy }: EndReport): string {
  const [first] = rules;
  const texts = rules.map((rule) => withDeadline(describeRule(rule), rule));
  const by = first === undefined ? "default" : abbreviateList(texts, 1);
  return `allowed${throughText(first?.interfaces)} by ${by}${afterPass(passedBy)}`;
}

/** Explains why one end denies a connection. */
export function denyReason({
  deniedBy,
  passedBy,
  nearest,
}: Pick<EndReport, "deniedBy" | "passedBy" | "nearest">): string {
  if (deniedBy?.rule !== undefined) {
    const { formerHolders = [] } = deniedBy.rule;
    const former = formerHolders.length === 0 ? "" : `; ${formerHoldersText(formerHolders)}`;
    return `${withDeadline(describeRule(deniedBy.rule), deniedBy.rule)} denies it${afterPass(passedBy)}${former}`;
  }
  const closed = deniedBy === undefined ? "" : `${closedText(deniedBy)} and `;
  if (nearest === undefined && closed === "" && passedBy.length === 0) return "there is no rule";
  const why = `${closed}no rule allows it${afterPass(passedBy)}`;
  if (nearest === undefined) return why;
  const misses = nearest.misses.map(({ reason }) => reason).join("; ");
  return `${why}; nearest is ${describeRule(nearest)}: ${misses}`;
}

/** Names the list that lets a connection through: `it is a fallback port of db-1`. */
export function exemptionText({ by, end, workload }: UsedExemption): string {
  const fallback = end === "source" ? "an outbound fallback" : "a fallback";
  return `it is ${by === "fallback" ? fallback : `an ${by}`} port of ${workload}`;
}

/** Explains that a deny or pass rule matches an address through expired workloads. */
export function formerHoldersText(ids: readonly string[]): string {
  const workloads = ids.length === 1 ? "workload" : "workloads";
  return `the address belonged to the expired ${workloads} ${ids.join(", ")}`;
}

/** Names the ordinary rulesets or the NetworkPolicies that close a direction. */
export function closedText({ end, closedBy = [], closedByPolicies: policies }: Denial): string {
  const traffic = `${end === "source" ? "outbound" : "inbound"} traffic`;
  if (policies !== undefined)
    return `${abbreviateList(policies, 1)} ${policies.length > 1 ? "close" : "closes"} ${traffic}`;
  const names = abbreviateList(
    closedBy.map((name) => `"${name}"`),
    1,
  );
  const who = closedBy.length > 1 ? `rulesets ${names} close` : `ruleset ${names} closes`;
  return `${who} ${traffic}`;
}

function afterPass(passedBy: readonly RuleVerdict[]): string {
  return passedBy.length === 0
    ? ""
    : `, after a pass by ${passedBy.map(describeRule).join(" and ")}`;
}

function describeRule({ ruleset, tier, list, position, name, policy }: RuleVerdict): string {
  if (policy !== undefined) return policy.rule;
  const rule = `${list === undefined ? "" : "outbound "}rule`;
  const which = name === undefined ? `${position + 1}` : `"${name}"`;
  return `${tier === undefined ? "" : `${tier} `}ruleset "${ruleset}" ${rule} ${which}`;
}
