import {
  type AddressRange,
  AGGREGATE_PREFIX_LENGTH,
  EVERY_PREFIX,
  isIpv6,
  rangeOf,
} from "@ringwall/addresses";
import {
  appliesTo,
  type BodyRule,
  compareRules,
  type DecisionRule,
  decideOne,
  distinctPortRanges,
  type ExemptTraffic,
  FALLBACK_RULE_ID,
  fallbackRules,
  hasDomain,
  type PolicyInput,
  rulesInOrder,
  type Traffic,
} from "@ringwall/rendered";
import {
  FlowVerdict,
  icmpPort,
  memoize,
  Protocol,
  type ProtocolPorts,
  protocolOfIpNumber,
  RuleAction,
  RuleDirection,
  RuleTier,
} from "@ringwall/wire";
import { type AlwaysAccept, trafficOf } from "../rules/always-accept.ts";
import { L4 } from "../rules/l4-protocol.ts";
import { peerCover } from "../rules/peer-cover.ts";
import type { SetElements } from "../table/set-elements.ts";
import { addressToInteger, findOverlap, parseRange } from "./ranges.ts";
import { createSourceAggregator } from "./source-aggregation.ts";

/** The key of an observed flow: the remote prefix, the protocol and the destination port. */
export interface FlowKey {
  /** The canonical remote address (outbound, the destination), or the first address of its prefix. */
  readonly source: string;
  /** Prefix length: 32 or 128, or less for an aggregated source. */
  readonly length: number;
  /** IP protocol number. */
  readonly protocol: number;
  /** 0 if the protocol has no ports. */
  readonly port: number;
}

/** A policy's verdict on a flow, regardless of the enforcement mode. */
export interface FlowEvaluation {
  readonly verdict: FlowVerdict;
  /** Id of the rule that allows the flow. Empty if none does. */
  readonly ruleId: string;
  /** Id of the deny rule that decides the flow. Empty if none does. */
  readonly deniedBy: string;
}

/** A flow to evaluate. For an outbound flow, `source` is the destination. */
export interface EvaluatedFlow extends FlowKey {
  /** The port that the caller dialled, if this host redirected the flow from there to `port`. */
  readonly dialledPort?: number;
  /** The names of an outbound flow's destination. */
  readonly names?: readonly string[];
  /** The Unix time of the flow's last call, which a rule that had ended did not decide. Default: deadlines are ignored. */
  readonly lastS?: number;
}

/** The flow sources that a peer list covers fully, and those that it covers partly. */
interface SourceCoverage {
  readonly whole: ReadonlySet<string>;
  readonly part: ReadonlySet<string>;
}

interface Source extends AddressRange {
  readonly text: string;
  readonly isV6: boolean;
}

const EXEMPT: FlowEvaluation = { verdict: FlowVerdict.ALWAYS_ACCEPTED, ruleId: "", deniedBy: "" };
const UNSPECIFIED: FlowEvaluation = { verdict: FlowVerdict.UNSPECIFIED, ruleId: "", deniedBy: "" };
const UNKNOWN: FlowEvaluation = { ...UNSPECIFIED, verdict: FlowVerdict.UNKNOWN };
const FALLBACK: FlowEvaluation = { ...UNSPECIFIED, verdict: FlowVerdict.FALLBACK };

/** A rule without its interfaces, because flows record none. */
interface FlowRule extends BodyRule {
  readonly needsInterface: boolean;
}

/** The rules that apply to one protocol and port. */
interface TrafficClass {
  readonly traffic: Traffic;
  readonly exemptions: readonly BodyRule[];
  /** In evaluation order, with those of the fallback. */
  readonly rules: readonly FlowRule[];
}

/**
 * Evaluates flows against a policy's rules and the host's exemptions for that direction. Returns one
 * verdict per flow, in order. The verdict is UNSPECIFIED if it depends on something that the flow
 * lacks: its ICMP type or SCTP port, or its address within an aggregated prefix. It is UNKNOWN if
 * only a name or an interface could allow the flow. Each peer list is scanned once
 * for all flows, because peers may far outnumber flows.
 *
 * @param exempt The traffic that no rule can deny.
 * @param fallback The host's fallback. A flow that passes only through it has the verdict FALLBACK.
 */
export function evaluateFlows(
  policy: PolicyInput,
  exempt: readonly AlwaysAccept[],
  flows: readonly EvaluatedFlow[],
  direction: RuleDirection = RuleDirection.INBOUND,
  workload: "host" | "guest" = "host",
  fallback: readonly ProtocolPorts[] = [],
): readonly FlowEvaluation[] {
  const own = rulesInOrder(policy, direction).flatMap(({ interfaces, ...rule }): FlowRule[] =>
    interfaces && workload === "guest"
      ? []
      : [{ ...rule, needsInterface: interfaces !== undefined }],
  );
  const rules = [
    ...own,
    ...fallbackRules(own, direction, fallback).map((rule) => ({ ...rule, needsInterface: false })),
  ];
  if (rules.length > own.length) rules.sort(compareRules);
  const exemptions = exempt.map((entry) => exemptionRule(trafficOf(entry), direction));
  const sources = sourcesOf(flows);
  const coverage = new Map<readonly string[], SourceCoverage>();
  const coverageOf = ({ peerCidrs, id }: BodyRule) => {
    const found = coverage.get(peerCidrs) ?? coverSources(peerCidrs, id, sources);
    coverage.set(peerCidrs, found);
    return found;
  };
  const classesByTarget = new Map<string, readonly TrafficClass[]>();
  return flows.map((flow): FlowEvaluation => {
    const target = `${flow.protocol} ${flow.port} ${flow.dialledPort}`;
    const classes = classesByTarget.get(target) ?? classify(flow, direction, rules, exemptions);
    classesByTarget.set(target, classes);
    return combine(classes.map((each) => evaluateClass(each, flow, coverageOf)));
  });
}

/** Returns each kind of traffic that a flow may be. */
function classify(
  flow: EvaluatedFlow,
  direction: RuleDirection,
  rules: readonly FlowRule[],
  exemptions: readonly BodyRule[],
): TrafficClass[] {
  const protocol = protocolOfIpNumber(flow.protocol);
  return possiblePorts(flow, [...rules, ...exemptions]).map((port) => {
    const traffic = { direction, protocol, port };
    const dialled = { ...traffic, port: flow.dialledPort ?? port };
    // As in the kernel, a rule matches a redirected flow by either of its ports.
    const applies = (rule: DecisionRule) => appliesTo(rule, traffic) || appliesTo(rule, dialled);
    return {
      traffic,
      exemptions: exemptions.filter(applies),
      rules: rules.filter(applies).map((rule) => ({ ...rule, ports: [] })),
    };
  });
}

/**
 * Returns the flow's port. If it was recorded without its ICMP type or SCTP port, returns one for
 * each range that the rules treat alike.
 */
function possiblePorts(flow: FlowKey, rules: readonly ProtocolPorts[]): number[] {
  const protocol = protocolOfIpNumber(flow.protocol);
  if (protocol === Protocol.SCTP && flow.port === 0) {
    return distinctPortRanges(rules, protocol).map(({ start }) => start);
  }
  if (protocol !== Protocol.ICMP) return [flow.port];
  const ipVersion = flow.protocol === L4.icmp ? 4 : 6;
  const [first, last] = [icmpPort(0, ipVersion), icmpPort(255, ipVersion)];
  return distinctPortRanges(rules, protocol)
    .filter(({ start, end }) => start <= last && end >= first)
    .map(({ start }) => Math.max(start, first));
}

function evaluateClass(
  { traffic, exemptions, rules: all }: TrafficClass,
  flow: EvaluatedFlow,
  coverageOf: (rule: BodyRule) => SourceCoverage,
): FlowEvaluation {
  const exempts = (share: keyof SourceCoverage) =>
    exemptions.some((each) => coverageOf(each)[share].has(sourceCidr(flow)));
  if (exempts("whole")) return EXEMPT;
  const { lastS = 0 } = flow;
  const rules = all.filter(({ expiresUnixS }) => !expiresUnixS || lastS < expiresUnixS);
  const own = rules.filter(({ id }) => id !== FALLBACK_RULE_ID);
  const byRules = evaluateRules(traffic, own, flow, coverageOf);
  if (byRules.verdict === FlowVerdict.ALLOWED) return byRules;
  const result =
    own.length === rules.length ? byRules : evaluateRules(traffic, rules, flow, coverageOf);
  if (result.ruleId === FALLBACK_RULE_ID) return FALLBACK;
  return exempts("part") ? UNSPECIFIED : result;
}

function evaluateRules(
  traffic: Traffic,
  rules: readonly FlowRule[],
  flow: EvaluatedFlow,
  coverageOf: (rule: BodyRule) => SourceCoverage,
): FlowEvaluation {
  const [source, names] = [sourceCidr(flow), flow.names ?? []];
  const isWhole = (rule: BodyRule) => coverageOf(rule).whole.has(source) || hasDomain(rule, names);
  const { allowed, rule } = decideOne(
    rules,
    traffic,
    (each) => !each.needsInterface && isWhole(each),
  );
  const mayMatch = (each: FlowRule) =>
    isWhole(each) || (each.domains !== undefined && names.length === 0);
  if (!allowed && decideOne(rules, traffic, mayMatch).allowed) return UNKNOWN;
  // An earlier rule that covers only a part of an aggregated prefix may treat that part differently.
  const agreeing = allowed ? RuleAction.ALLOW : RuleAction.DENY;
  const earlier = rule === undefined ? rules : rules.slice(0, rules.indexOf(rule));
  const splits = (each: BodyRule) => !isWhole(each) && coverageOf(each).part.has(source);
  if (earlier.some((each) => each.action !== agreeing && splits(each))) return UNSPECIFIED;
  const id = rule?.id ?? "";
  return allowed
    ? { verdict: FlowVerdict.ALLOWED, ruleId: id, deniedBy: "" }
    : { verdict: FlowVerdict.NOT_ALLOWED, ruleId: "", deniedBy: id };
}

/** Returns the verdict that all possible ports share. Exempt ports agree with allowed ones. */
function combine(evaluations: readonly FlowEvaluation[]): FlowEvaluation {
  const [first, ...more] = evaluations.filter((each) => each !== EXEMPT);
  if (first === undefined) return EXEMPT;
  const others = first.verdict === FlowVerdict.ALLOWED ? more : evaluations;
  return others.every(({ verdict }) => verdict === first.verdict) ? first : UNSPECIFIED;
}

function exemptionRule({ peer, ...traffic }: ExemptTraffic, direction: RuleDirection): BodyRule {
  return {
    ...traffic,
    peerCidrs: peer === undefined ? EVERY_PREFIX : [peer],
    id: "",
    direction,
    action: RuleAction.ALLOW,
    tier: RuleTier.ADMIN,
    order: 0,
  };
}

function coverSources(
  peers: readonly string[],
  ruleId: string,
  sources: readonly Source[],
): SourceCoverage {
  const cover = peerCover(peers, ruleId);
  const whole = new Set<string>();
  const part = new Set<string>();
  const hosts = new Set(sources.map(({ text }) => text));
  const shortened = new Map<string, string>();
  for (const source of sources) {
    const { text, first, last, isV6 } = source;
    if (first !== last) shortened.set(`${isV6} ${first}`, text);
    const found = findOverlap(netsOf(isV6 ? cover.nets6 : cover.nets4), source);
    if (found === undefined) continue;
    if (found.first <= first && last <= found.last) whole.add(text);
    else part.add(text);
  }
  for (const host of cover.hosts4) if (hosts.has(`${host}/32`)) whole.add(`${host}/32`);
  for (const host of cover.hosts6) if (hosts.has(`${host}/128`)) whole.add(`${host}/128`);
  if (shortened.size > 0) {
    for (const host of [...cover.hosts4, ...cover.hosts6]) {
      const isV6 = isIpv6(host);
      const prefix = rangeOf(
        addressToInteger(host),
        AGGREGATE_PREFIX_LENGTH[isV6 ? 6 : 4],
        isV6 ? 128 : 32,
      );
      const text = shortened.get(`${isV6} ${prefix.first}`);
      if (text !== undefined) part.add(text);
    }
  }
  for (const [text, peers] of [
    ["0.0.0.0/0", cover.hosts4],
    ["::/0", cover.hosts6],
  ] as const) {
    // An outbound flow that was recorded as /0 may have gone to any address that is not private.
    if (hosts.has(text) && [...peers].some(isFar)) part.add(text);
  }
  return { whole, part };
}

const aggregate = createSourceAggregator([]);

function isFar(address: string): boolean {
  return aggregate(address).length === AGGREGATE_PREFIX_LENGTH[isIpv6(address) ? 6 : 4];
}

/** Returns the address ranges of a prefix list. Memoized, because covers are immutable. */
const netsOf = memoize((nets: SetElements): readonly AddressRange[] => [...nets].map(parseRange));

function sourcesOf(flows: readonly FlowKey[]): readonly Source[] {
  const texts = new Set(flows.map(sourceCidr));
  return [...texts].map((text) => ({ text, isV6: isIpv6(text), ...parseRange(text) }));
}

function sourceCidr({ source, length }: FlowKey): string {
  return `${source}/${length}`;
}
