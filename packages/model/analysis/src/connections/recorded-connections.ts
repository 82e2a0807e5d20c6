import { isIpv6 } from "@ringwall/addresses";
import { ALL_PORTS, type Configuration, type PolicyRule, type PortSpan } from "@ringwall/policy";
import { type Decision, decide, distinctPortRanges, hasDomain } from "@ringwall/rendered/decide";
import { icmpPort, Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { type BitSet, bitSet, EMPTY, type MemberTest, memberTest } from "./bit-set.ts";
import type { ComparedFleet, RuleGroup } from "./compared-fleet.ts";
import type { FleetExemptions } from "./exemption-rules.ts";
import { allowedPeers } from "./grants.ts";
import {
  type PlacedCallers,
  placeCallers,
  type RecordedCaller,
  type RecordingWorkload,
} from "./recorded-callers.ts";
import { type Condition, RecordedConditions } from "./recorded-conditions.ts";
import { RecordedDenials } from "./recorded-denials.ts";

/**
 * The effect of a change on a recorded connection:
 * - `same`: not newly denied.
 * - `closed`: newly denied.
 * - `unclear`: depends on the exact address, on which workload had it, or on an ICMP type or port
 *   that was not recorded.
 * - `conditional`: depends on the name that was dialled, or on the interface.
 */
export type RecordedOutcome = "same" | "closed" | "unclear" | "conditional";

interface RecordedVerdict {
  readonly allowed: boolean;
  readonly rule: string;
  /** Set if the flow is denied unless it had a name or an interface that was not recorded. */
  readonly isConditional?: true;
}

interface CachedGroup extends RuleGroup {
  /** Cache of the address classes that lose access on each port that a flow may have used. */
  readonly closed: Map<number | string, readonly MemberTest[]>;
}

/** The traffic of a recorded flow. Its port is one of `span`. */
interface RecordedTraffic {
  readonly direction: RuleDirection;
  readonly protocol: Protocol;
  readonly span: PortSpan;
}

const PORTS = 65_536;
const MATCH_NONE: MemberTest = () => false;
const MATCH_ALL: MemberTest = () => true;

/**
 * Evaluates recorded connections against a change, with the same classes and grants as
 * `connectionChanges`. Each flow is evaluated only against the rules of the workload that recorded
 * it, and those that its host applies for a receiver. A source that is still registered is evaluated with its current labels and
 * addresses. A removed one is evaluated as a new workload with its recorded labels. Throws
 * FleetTooLargeError.
 */
export class RecordedConnections {
  /** Returns the labels by which a party's holder is evaluated after the change. */
  readonly labelsOf: PlacedCallers["labelsOf"];
  readonly #fleet: ComparedFleet;
  readonly #called: ReadonlyMap<string, CachedGroup>;
  readonly #verdicts = new Map<string, RecordedVerdict | undefined>();
  readonly #conditions = new Map<number, RecordedConditions>();
  readonly #names: readonly RecordedCaller["names"][];
  readonly #parties: readonly RecordedCaller[];
  readonly #denials: Readonly<Record<"before" | "after", RecordedDenials>>;
  readonly #isIpv6: readonly boolean[];
  readonly #members: readonly (readonly number[])[];

  /** `weakened` lists the workloads that the author explicitly takes out of enforced mode. */
  constructor(
    before: Configuration,
    after: Configuration,
    workloads: readonly RecordingWorkload[],
    callers: readonly RecordedCaller[],
    weakened: readonly string[] = [],
    exemptions?: FleetExemptions,
  ) {
    const placed = placeCallers(before, after, workloads, callers, weakened, exemptions);
    this.labelsOf = placed.labelsOf;
    this.#fleet = placed.fleet;
    this.#members = placed.members;
    this.#names = callers.map(({ names }) => names);
    this.#parties = callers;
    const denials = new RecordedDenials(after, workloads);
    this.#denials = {
      before: before === after ? denials : new RecordedDenials(before, workloads),
      after: denials,
    };
    this.#isIpv6 = callers.map(({ source }) => isIpv6(source));
    const groups = this.#fleet
      .ruleGroups(workloads.length)
      .map((group) => ({ ...group, closed: new Map() }));
    this.#called = new Map(groups.flatMap((group) => group.ids.map((id) => [id, group])));
  }

  /**
   * Returns the change's effect on connections from the party at index `caller` to the workload
   * `called`. `protocol` is undefined for one that no rule names, and `port` if it was not recorded.
   * A workload that is no longer registered is unaffected.
   */
  outcome(
    called: string,
    caller: number,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): RecordedOutcome {
    return this.#outcome(
      called,
      caller,
      this.#traffic(RuleDirection.INBOUND, caller, protocol, port),
    );
  }

  /** Returns the change's effect on connections from the workload `sender` to a party. */
  outboundOutcome(
    sender: string,
    party: number,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): RecordedOutcome {
    const traffic = this.#traffic(RuleDirection.OUTBOUND, party, protocol, port);
    if (this.#receiverDenial("before", sender, party, traffic)) {
      if (this.#receiverDenial("after", sender, party, traffic)) return "same";
    } else if (this.#receiverDenial("after", sender, party, traffic)) return "closed";
    return this.#outcome(sender, party, traffic);
  }

  /**
   * True if a workload's own deny rules decide a recorded connection after the change, in any mode.
   * If the address or port is not known exactly, they must decide every possibility. One denied name
   * or interface is enough, because a rule for the flow would override that denial.
   */
  isDeniedByRule(
    way: "inbound" | "outbound",
    workload: string,
    party: number,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): boolean {
    const traffic = this.#traffic(directionOf(way), party, protocol, port);
    if (this.#receiverDenial("after", workload, party, traffic)) return true;
    const isDeny = ({ action, origin }: PolicyRule) => action === RuleAction.DENY && origin;
    if (!this.rulesOf(way, workload).some(isDeny)) return false;
    const { peers, byCondition } = this.#decide(way, workload, party, protocol, port);
    const deniedBy = ({ steps }: Decision<PolicyRule>) =>
      steps.reduce((set, step) => (isDeny(step.rule) ? set | step.peers : set), EMPTY);
    return (
      peers !== EMPTY && byCondition.some((all) => all.every((each) => deniedBy(each) === peers))
    );
  }

  /**
   * Returns whether a workload's own rules allow a recorded connection after the change, in any mode,
   * and the id of the rule that decides, if any. Undefined if the possibilities disagree.
   */
  verdict(
    way: "inbound" | "outbound",
    workload: string,
    party: number,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): RecordedVerdict | undefined {
    const traffic = this.#traffic(directionOf(way), party, protocol, port);
    const denial = this.#receiverDenial("after", workload, party, traffic);
    if (denial !== undefined) return { allowed: false, rule: denial.id };
    const [profile, names] = [this.profileOf(workload), this.#names[party]];
    const conditions = names ? `as ${this.#conditionsOf(profile, directionOf(way)).of(names)}` : "";
    const key = `${way} ${profile} ${this.#members[party]} ${protocol} ${port} ${conditions}`;
    if (this.#verdicts.has(key)) return this.#verdicts.get(key);
    const { peers, byCondition } = this.#decide(way, workload, party, protocol, port);
    const verdicts = byCondition.map((decisions) => verdictOf(decisions, peers));
    let [verdict] = verdicts;
    // As in the kernel, any one of an address's names opens it.
    if (names !== undefined) verdict = verdicts.find((each) => each?.allowed) ?? verdict;
    else if (verdict?.allowed === false && verdicts.some((each) => each?.allowed !== false)) {
      verdict = { allowed: false, rule: "", isConditional: true };
    }
    this.#verdicts.set(key, verdict);
    return verdict;
  }

  /** Returns a number that workloads share if the same rules apply to them. */
  profileOf(workload: string): number {
    return this.#called.get(workload)?.profile ?? -1;
  }

  /** True if a workload is in enforced mode after the change. */
  isEnforced(workload: string): boolean {
    return this.#called.get(workload)?.is === true;
  }

  /** Returns a party's address classes. The rules treat parties with equal classes alike. */
  classesOf(party: number): readonly number[] {
    return this.#members[party] ?? [];
  }

  /** Returns a workload's own rules after the change. */
  rulesOf(way: "inbound" | "outbound", workload: string): readonly PolicyRule[] {
    return this.#fleet.after.rulesOf(this.profileOf(workload), directionOf(way));
  }

  /**
   * Returns a workload's rules that may decide a recorded connection with one of `parties`, in any
   * mode. If the address or port is not known exactly, every possibility counts.
   */
  decidingRules(
    way: "inbound" | "outbound",
    workload: string,
    parties: Iterable<number>,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): readonly PolicyRule[] {
    const { classes } = this.#fleet;
    const rules = this.rulesOf(way, workload);
    const known = this.#conditionsOf(this.profileOf(workload), directionOf(way));
    const conditionsOf = (party = 0) => [
      ...known.of(this.#names[party]),
      ...known.omitted(this.#names[party]),
    ];
    const families = Map.groupBy([...parties], (party) =>
      this.#names[party] ? `${this.#isIpv6[party]} ${conditionsOf(party)}` : this.#isIpv6[party],
    );
    return [...families.values()].flatMap((family) => {
      const traffic = this.#traffic(directionOf(way), family[0] ?? 0, protocol, port);
      const members = family.map((party) => this.#members[party] ?? []);
      const hasUnknown = members.some(({ length }) => length === 0);
      const peers = hasUnknown ? classes.all : bitSet(members.flat(), classes.size);
      return conditionsOf(family[0])
        .flatMap((each) => this.#decisions(rules, traffic, peers, each))
        .flatMap(({ steps }) => steps.map(({ rule }) => rule));
    });
  }

  #receiverDenial(
    side: "before" | "after",
    sender: string,
    party: number,
    traffic: RecordedTraffic,
  ): PolicyRule | undefined {
    const called = traffic.direction === RuleDirection.OUTBOUND && this.#parties[party];
    return called ? this.#denials[side].of(sender, called, traffic) : undefined;
  }

  #decide(...[way, workload, party, protocol, port]: Parameters<RecordedConnections["verdict"]>) {
    const peers = bitSet(this.#members[party] ?? [], this.#fleet.classes.size);
    const traffic = this.#traffic(directionOf(way), party, protocol, port);
    const rules = this.rulesOf(way, workload);
    const conditions = this.#conditionsOf(this.profileOf(workload), traffic.direction).of(
      this.#names[party],
    );
    return {
      peers,
      byCondition: conditions.map((each) => this.#decisions(rules, traffic, peers, each)),
    };
  }

  #conditionsOf(profile: number, direction: RuleDirection): RecordedConditions {
    const key = profile * 4 + direction;
    const known = this.#conditions.get(key);
    if (known !== undefined) return known;
    const conditions = new RecordedConditions(this.#fleet, profile, direction);
    this.#conditions.set(key, conditions);
    return conditions;
  }

  /** Evaluates `rules` once for each range of ports that the traffic may have used. */
  #decisions(
    rules: readonly PolicyRule[],
    { direction, protocol, span }: RecordedTraffic,
    peers: BitSet,
    condition: Condition,
  ): Decision<PolicyRule>[] {
    const traffic = { direction, protocol, ...(condition && { interface: condition }) };
    const peersOf = (rule: PolicyRule) =>
      condition && hasDomain(rule, [condition]) ? peers : this.#fleet.after.rules.peersOf(rule);
    return (span.start === span.end ? [span] : distinctPortRanges(rules, protocol))
      .filter(({ start, end }) => start <= span.end && end >= span.start)
      .map(({ start }) => Math.max(start, span.start))
      .map((port) => decide(rules, { ...traffic, port }, peers, peersOf));
  }

  #traffic(
    direction: RuleDirection,
    party: number,
    recorded: Protocol | undefined,
    port: number | undefined,
  ): RecordedTraffic {
    const protocol = recorded ?? Protocol.ANY;
    if (protocol === Protocol.ICMP) {
      const ipVersion = this.#isIpv6[party] === true ? 6 : 4;
      const span = { start: icmpPort(0, ipVersion), end: icmpPort(255, ipVersion) };
      return { direction, protocol, span };
    }
    const span = port === undefined ? ALL_PORTS : { start: port, end: port };
    return { direction, protocol, span };
  }

  #outcome(workload: string, party: number, traffic: RecordedTraffic): RecordedOutcome {
    const group = this.#called.get(workload);
    // The workload is gone or is not enforced after the change, so nothing is newly denied.
    if (group === undefined || !group.is) return "same";
    const conditions = this.#conditionsOf(group.profile, traffic.direction);
    if (conditions.isEmpty) return this.#outcomeUnder(undefined, group, party, traffic);
    const names = this.#names[party];
    const outcomesOf = (list: readonly Condition[]) =>
      list.map((each) => this.#outcomeUnder(each, group, party, traffic));
    const outcomes = outcomesOf(conditions.of(names));
    if (names !== undefined && outcomes.includes("closed")) {
      const { protocol, span } = traffic;
      const port = span.start === span.end ? span.start : undefined;
      // The other names may have been denied already.
      if (this.verdict("outbound", workload, party, protocol, port)?.allowed === false)
        return "closed";
    }
    if (group.was) outcomes.push(...outcomesOf(conditions.omitted(names)));
    return outcomes.reduce((one, other) => (one === other ? one : "conditional"));
  }

  #outcomeUnder(
    condition: Condition,
    group: CachedGroup,
    party: number,
    traffic: RecordedTraffic,
  ): RecordedOutcome {
    const members = this.#members[party] ?? [];
    let outcome: RecordedOutcome | undefined;
    for (const closed of this.#closed(group, traffic, condition)) {
      const next = outcomeOf(closed, members);
      if (outcome !== undefined && outcome !== next) return "unclear";
      outcome = next;
    }
    return outcome ?? "same";
  }

  #closed(
    group: CachedGroup,
    traffic: RecordedTraffic,
    condition: Condition,
  ): readonly MemberTest[] {
    const { direction, span } = traffic;
    const target = ((traffic.protocol * PORTS + span.start) * PORTS + span.end) * 4 + direction;
    const key = condition === undefined ? target : `${target} ${condition}`;
    const known = group.closed.get(key);
    if (known !== undefined) return known;
    const protocol = this.#fleet.protocolClass(traffic.protocol);
    const { older, newer } = this.#fleet.allowed(group, direction, condition);
    const cuts = (span.start === span.end ? [] : [...older, ...newer])
      .flatMap((grant) => (grant.protocol === protocol ? [grant.start, grant.end + 1] : []))
      .filter((port) => span.start < port && port <= span.end);
    const closed = [...new Set([span.start, ...cuts])].map((port) => {
      const lost = allowedPeers(older, protocol, port) & ~allowedPeers(newer, protocol, port);
      if (lost === this.#fleet.classes.all) return MATCH_ALL;
      return lost === EMPTY ? MATCH_NONE : memberTest(lost);
    });
    group.closed.set(key, closed);
    return closed;
  }
}

function directionOf(way: "inbound" | "outbound"): RuleDirection {
  return way === "inbound" ? RuleDirection.INBOUND : RuleDirection.OUTBOUND;
}

function outcomeOf(closed: MemberTest, members: readonly number[]): RecordedOutcome {
  if (closed === MATCH_NONE) return "same";
  // For an unknown party, the outcome is certain only if every address loses access.
  if (members.length === 0) return closed === MATCH_ALL ? "closed" : "unclear";
  const lost = members.reduce((count, each) => count + (closed(each) ? 1 : 0), 0);
  return lost === 0 ? "same" : lost === members.length ? "closed" : "unclear";
}

function verdictOf(
  decisions: readonly Decision<PolicyRule>[],
  peers: BitSet,
): RecordedVerdict | undefined {
  const allowed = decisions.every((each) => each.allowed === peers);
  const isClear = peers !== EMPTY && (allowed || decisions.every((each) => each.allowed === EMPTY));
  const step = decisions[0]?.steps.find(({ rule }) => rule.action !== RuleAction.PASS);
  return isClear ? { allowed, rule: step?.rule.id ?? "" } : undefined;
}
