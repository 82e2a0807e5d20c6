/** Decides which open connections a table's rules deny. The README lists the cases. */
import { addressBits } from "@ringwall/addresses";
import {
  type AlwaysAccept,
  type EvaluatedFlow,
  evaluateFlows,
  type FlowEvaluation,
  L4,
} from "@ringwall/nftables";
import {
  type BodyRule,
  bodyRules,
  canonical,
  coversPort,
  policyAt,
  quarantineRole,
  type TimeBounds,
  withExpiredPeers,
  withRules,
} from "@ringwall/rendered";
import {
  FlowVerdict,
  memoize,
  protocolOfIpNumber,
  RuleTier,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { RULE_DIRECTIONS } from "../quarantine/denied-peers.ts";
import type { Check, Checker, Filter, TrackedConnection } from "./connection-rules.ts";

/** A connection with one of its checks. */
export interface Case extends Check {
  readonly connection: TrackedConnection;
}

/**
 * - `unsure`: only the kernel can tell, by the sender's user or by the packet's type.
 * - `by-name`: only a rule with domains can allow it. `judgeByName` decides.
 * - `session`: no rule allows it, but it may have come through a fallback port. `findTemporary` decides.
 */
export type Verdict = "denied" | "unsure" | "by-name" | "session";

/** The names that resolvers have given to addresses. */
export type Names = ReadonlyMap<string, readonly string[]>;

const rulesById = memoize(
  (policy: WorkloadPolicy) => new Map(bodyRules(policy).map((rule) => [rule.id, rule])),
);

const quarantinesOf = memoize((policy: WorkloadPolicy) =>
  withRules(policy, bodyRules(policy).filter(quarantineRole)),
);

const END_OF_TIME: TimeBounds = { earliestMs: Infinity, latestMs: Infinity };
const lastingRulesOf = memoize((policy: WorkloadPolicy) =>
  withExpiredPeers(policyAt(canonical(policy), END_OF_TIME)),
);

/** Returns the cases that the rules may not allow, each with its verdict. */
export function judge(cases: readonly Case[]): Map<Case, Verdict> {
  const verdicts = new Map<Case, Verdict>();
  for (const [each, evaluation] of evaluate(cases)) {
    const verdict = verdictOf(each, evaluation);
    if (verdict !== undefined) verdicts.set(each, verdict);
  }
  const ofHost = [...verdicts.keys()].filter(({ filter }) => filter.agentTraffic?.length);
  const exemptOf = ({ agentTraffic = [] }: Filter) => agentTraffic;
  for (const [each, { verdict }] of evaluate(ofHost, { exemptOf }))
    if (verdict === FlowVerdict.ALWAYS_ACCEPTED) verdicts.set(each, "unsure");
  return verdicts;
}

/**
 * Returns the `by-name` cases that are denied. The name that admitted a connection may be forgotten. So it
 * is denied only if no known name is allowed, and some `earlier` rules passed it without another name.
 */
export function judgeByName(
  cases: readonly Case[],
  names: Names,
  earlier: readonly Checker[],
): Set<Case> {
  const isAllowed = ({ verdict }: FlowEvaluation) => verdict === FlowVerdict.ALLOWED;
  const open = [...evaluate(cases, { names })].flatMap(([each, is]) => (isAllowed(is) ? [] : each));
  const unchecked = open.filter((each) => earlier.some((rules) => !formerCase(each, rules)));
  const passed = findByEarlier(open, earlier, { names }, isAllowed);
  return new Set([...unchecked, ...passed]);
}

/** Returns the cases that some `earlier` rules have allowed only through a rule that expires. */
export function findTemporary(cases: readonly Case[], earlier: readonly Checker[]): Set<Case> {
  const isAllowed = ({ verdict }: FlowEvaluation) => verdict === FlowVerdict.ALLOWED;
  return new Set(
    earlier.flatMap((rules) => {
      const lasting = findByEarlier(cases, [rules], { rulesOf: lastingRulesOf }, isAllowed);
      return [...findByEarlier(cases, [rules], {}, isAllowed).difference(lasting)];
    }),
  );
}

/** Returns the cases that a quarantine of some `earlier` rules has cut. */
export function findReleased(cases: readonly Case[], earlier: readonly Checker[]): Set<Case> {
  const exemptOf = ({ exempt, spared }: Filter) => [...exempt, ...spared];
  const isCut = ({ deniedBy }: FlowEvaluation) => deniedBy !== "";
  return findByEarlier(cases, earlier, { exemptOf, rulesOf: quarantinesOf }, isCut);
}

function verdictOf(each: Case, { verdict, deniedBy }: FlowEvaluation): Verdict | undefined {
  if (verdict === FlowVerdict.UNSPECIFIED) return "unsure";
  // The host's table checks each packet of a connection that needs an interface.
  if (verdict === FlowVerdict.UNKNOWN)
    return each.filter.direction === "outbound" ? "by-name" : undefined;
  if (verdict !== FlowVerdict.NOT_ALLOWED) return undefined;
  const rule = rulesById(each.filter.policy).get(deniedBy);
  // A quarantine's own chains hold its connections, and a release lets the allowed ones resume.
  if (rule !== undefined && quarantineRole(rule)) return undefined;
  if (each.isLeftToGuest && rule?.tier !== RuleTier.ADMIN) return undefined;
  if (isFallbackSession(each) && !isWritten(rule)) return "session";
  return isDhcp(each) ? "unsure" : "denied";
}

function isFallbackSession({ filter, connection, port, dialledPort = port }: Case): boolean {
  const protocol = protocolOfIpNumber(connection.protocol);
  return (filter.direction === "inbound" ? (filter.fallback ?? []) : []).some((entry) =>
    [port, dialledPort].some((each) => coversPort(entry, protocol, each)),
  );
}

/** False for the ordinary tier's only denial, which stands for the lack of an allow rule. */
function isWritten(rule: BodyRule | undefined): boolean {
  return rule !== undefined && rule.tier !== RuleTier.ORDINARY;
}

function isDhcp({ connection, port }: Case): boolean {
  return connection.protocol === L4.udp && [67, 68, 546, 547].includes(port);
}

function formerCase({ connection, filter }: Case, rules: Checker): Case | undefined {
  const check = rules(connection).find((each) => each.filter.direction === filter.direction);
  return check && { ...check, connection };
}

/** Returns the cases whose evaluation under any earlier rules passes `test`. */
function findByEarlier(
  cases: readonly Case[],
  earlier: readonly Checker[],
  options: EvaluationOptions,
  test: (evaluation: FlowEvaluation) => boolean,
): Set<Case> {
  const current = new Map<Case, Case>();
  for (const rules of earlier) {
    for (const each of cases) {
      const former = formerCase(each, rules);
      if (former !== undefined) current.set(former, each);
    }
  }
  const passing = [...evaluate([...current.keys()], options)].filter(([, is]) => test(is));
  return new Set(passing.flatMap(([former]) => current.get(former) ?? []));
}

interface EvaluationOptions {
  readonly names?: Names;
  readonly exemptOf?: (filter: Filter) => readonly AlwaysAccept[];
  readonly rulesOf?: (policy: WorkloadPolicy) => WorkloadPolicy;
}

/** Evaluates all cases of each filter together. */
function* evaluate(
  cases: readonly Case[],
  { names, exemptOf, rulesOf = withExpiredPeers }: EvaluationOptions = {},
): Generator<readonly [Case, FlowEvaluation]> {
  for (const [filter, group] of Map.groupBy(cases, (each) => each.filter)) {
    const evaluations = evaluateFlows(
      rulesOf(filter.policy),
      exemptOf?.(filter) ?? filter.exempt,
      group.map((each) => flowOf(each, names)),
      RULE_DIRECTIONS[filter.direction],
      filter.workload,
      filter.fallback,
    );
    for (const [at, each] of group.entries()) {
      const evaluation = evaluations[at];
      if (evaluation !== undefined) yield [each, evaluation];
    }
  }
}

function flowOf({ connection, filter, port, dialledPort }: Case, names?: Names): EvaluatedFlow {
  const source = filter.direction === "inbound" ? connection.caller : connection.callee;
  return {
    protocol: connection.protocol,
    source,
    length: addressBits(source),
    port,
    ...(dialledPort !== undefined && { dialledPort }),
    ...(names && { names: names.get(source) ?? [] }),
  };
}
