import {
  ALL_PORTS,
  type Configuration,
  groupBy,
  type PolicyRule,
  type PortSpan,
  type WorkloadSpec,
} from "@ringwall/policy";
import { decide, distinctPortRanges } from "@ringwall/rendered/decide";
import { icmpPort, Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { hostRoute, isV6, routesOf } from "./address-classes.ts";
import { bitSet, EMPTY, type MemberTest, memberTest } from "./bit-set.ts";
import { ComparedFleet, type RuleGroup } from "./compared-fleet.ts";
import { allowedPeers } from "./grants.ts";

/** The remote end of a recorded flow: its source, or its destination if the flow is outbound. */
export interface RecordedCaller {
  /** Canonical prefix: a host route, or a shorter prefix if the exact address was not kept. */
  readonly source: string;
  /** The workloads that had the address at the time, with the labels they had then. */
  readonly holders: readonly Pick<WorkloadSpec, "id" | "labels">[];
  /** True if the source may have been something other than a workload. */
  readonly isMaybeNobody: boolean;
}

/**
 * The effect of a change on a recorded connection:
 * - `same`: not newly denied.
 * - `closed`: newly denied.
 * - `unclear`: depends on the exact address, on which workload had it, or on an ICMP type or port
 *   that was not recorded.
 */
export type RecordedOutcome = "same" | "closed" | "unclear";

interface CachedGroup extends RuleGroup {
  /** Cache of the address classes that lose access on each port that a flow may have used. */
  readonly closed: Map<number, readonly MemberTest[]>;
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
 * it. A source that is still registered is evaluated with its current labels and
 * addresses. A removed one is evaluated as a new workload with its recorded labels. Throws
 * FleetTooLargeError.
 */
export class RecordedConnections {
  readonly #fleet: ComparedFleet;
  readonly #called: ReadonlyMap<string, CachedGroup>;
  readonly #isV6: readonly boolean[];
  readonly #members: readonly (readonly number[])[];

  /** `weakened` lists the workloads that the author explicitly takes out of enforced mode. */
  constructor(
    before: Configuration,
    after: Configuration,
    workloads: readonly WorkloadSpec[],
    callers: readonly RecordedCaller[],
    weakened: readonly string[] = [],
  ) {
    const present = new Map(workloads.map((each, at) => [each.id, at]));
    const ghosts = new PlaceholderWorkloads(workloads.length);
    const behind = callers.map(({ holders }) =>
      holders.map((each) => present.get(each.id) ?? ghosts.indexOf(each)),
    );
    const routes = workloads.map(routesOf);
    const former = callers.flatMap(({ source }, at) =>
      (isHostRoute(source) ? (behind[at] ?? []) : [])
        .filter((holder) => routesFor(source, routes[holder]).length === 0)
        .map((holder) => ({ route: source, holder })),
    );
    const everybody = [...workloads, ...ghosts.list];
    this.#fleet = new ComparedFleet(before, after, everybody, { weakened, former });
    this.#members = callers.map((caller, at) => this.#membersOf(caller, behind[at] ?? [], routes));
    this.#isV6 = callers.map(({ source }) => isV6(source));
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
    return this.#outcome(
      sender,
      party,
      this.#traffic(RuleDirection.OUTBOUND, party, protocol, port),
    );
  }

  /**
   * True if a workload's own deny rules decide a recorded connection after the change, in any mode.
   * If the address or port is not known exactly, they must decide every possibility.
   */
  isDeniedByRule(
    way: "inbound" | "outbound",
    workload: string,
    party: number,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): boolean {
    const { after, classes } = this.#fleet;
    const rules = this.rulesOf(way, workload);
    const denies = rules.filter((rule) => rule.action === RuleAction.DENY && rule.origin);
    const members = this.#members[party] ?? [];
    if (denies.length === 0 || members.length === 0) return false;
    const traffic = this.#traffic(directionOf(way), party, protocol, port);
    const peers = bitSet(members, classes.size);
    return distinctPortRanges(rules, traffic.protocol)
      .filter(({ start, end }) => start <= traffic.span.end && end >= traffic.span.start)
      .every(({ start }) => {
        const { steps } = decide(rules, { ...traffic, port: start }, peers, (rule) =>
          after.rules.peersOf(rule),
        );
        const denied = steps.filter(({ rule }) => denies.includes(rule));
        return denied.reduce((set, step) => set | step.peers, EMPTY) === peers;
      });
  }

  /** Returns a number that workloads share if the same rules apply to them. */
  profileOf(workload: string): number {
    return this.#called.get(workload)?.profile ?? -1;
  }

  /** Returns a workload's own rules after the change. */
  rulesOf(way: "inbound" | "outbound", workload: string): readonly PolicyRule[] {
    return this.#fleet.after.rulesOf(this.profileOf(workload), directionOf(way));
  }

  /**
   * Returns those of `rules` that may decide a recorded connection with one of `parties`, in any
   * mode. If the address or port is not known exactly, every possibility counts.
   */
  decidingRules(
    way: "inbound" | "outbound",
    rules: readonly PolicyRule[],
    parties: Iterable<number>,
    protocol: Protocol | undefined,
    port: number | undefined,
  ): readonly PolicyRule[] {
    const { after, classes } = this.#fleet;
    const families = groupBy([...parties], (party) => this.#isV6[party]);
    return [...families.values()].flatMap((family) => {
      const traffic = this.#traffic(directionOf(way), family[0] ?? 0, protocol, port);
      const members = family.map((party) => this.#members[party] ?? []);
      const hasUnknown = members.some(({ length }) => length === 0);
      const peers = hasUnknown ? classes.all : bitSet(members.flat(), classes.size);
      const { start, end } = traffic.span;
      const ranges = start === end ? [traffic.span] : distinctPortRanges(rules, traffic.protocol);
      return ranges
        .filter((range) => range.start <= end && range.end >= start)
        .map((range) => ({ ...traffic, port: Math.max(range.start, start) }))
        .flatMap((each) => decide(rules, each, peers, (rule) => after.rules.peersOf(rule)).steps)
        .map(({ rule }) => rule);
    });
  }

  #traffic(
    direction: RuleDirection,
    party: number,
    recorded: Protocol | undefined,
    port: number | undefined,
  ): RecordedTraffic {
    const protocol = recorded ?? Protocol.ANY;
    if (protocol === Protocol.ICMP) {
      const ipVersion = this.#isV6[party] === true ? 6 : 4;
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
    const members = this.#members[party] ?? [];
    let outcome: RecordedOutcome | undefined;
    for (const closed of this.#closed(group, traffic)) {
      const next = outcomeOf(closed, members);
      if (outcome !== undefined && outcome !== next) return "unclear";
      outcome = next;
    }
    return outcome ?? "same";
  }

  #closed(group: CachedGroup, traffic: RecordedTraffic): readonly MemberTest[] {
    const { direction, span } = traffic;
    const key = ((traffic.protocol * PORTS + span.start) * PORTS + span.end) * 4 + direction;
    const known = group.closed.get(key);
    if (known !== undefined) return known;
    const protocol = this.#fleet.protocolClass(traffic.protocol);
    const { older, newer } = this.#fleet.allowed(group, direction);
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

  /** Returns every address class that a recorded source may belong to today. */
  #membersOf(
    { source, isMaybeNobody }: RecordedCaller,
    places: readonly number[],
    routesAt: readonly (readonly string[])[],
  ): readonly number[] {
    const { classes, profileOf } = this.#fleet;
    if (!isHostRoute(source)) return classes.ofPrefix(source);
    const members = places.flatMap((place) => {
      const routes = routesFor(source, routesAt[place]);
      return routes.length === 0
        ? classes.ofFormer(source, profileOf[place] ?? 0)
        : routes.flatMap((route) => classes.ofAddress(route));
    });
    const nobody = isMaybeNobody
      ? [...classes.ofUnassigned(source), ...classes.ofAddress(source)]
      : [];
    return [...new Set([...members, ...nobody])];
  }
}

/**
 * Placeholder workloads for removed sources. They have labels for rules to match, but no addresses.
 */
class PlaceholderWorkloads {
  readonly list: WorkloadSpec[] = [];
  readonly #first: number;
  readonly #places = new Map<string, number>();

  constructor(first: number) {
    this.#first = first;
  }

  /** Returns the placeholder's index. Placeholders are numbered after the registered workloads. */
  indexOf({ id, labels }: Pick<WorkloadSpec, "id" | "labels">): number {
    const key = JSON.stringify([id, labels]);
    const known = this.#places.get(key);
    if (known !== undefined) return known;
    const nothing = { addresses: [], rows: [], outbounds: [], presence: "expired" } as const;
    const place = this.#first + this.list.length;
    this.list.push({ id, labels, ...nothing, enforced: false });
    this.#places.set(key, place);
    return place;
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

function isHostRoute(source: string): boolean {
  return hostRoute(source) === source;
}

/**
 * Returns a workload's current source addresses: the recorded one if the workload still has it,
 * otherwise all of its addresses in the same family.
 */
function routesFor(source: string, routes: readonly string[] = []): readonly string[] {
  if (routes.includes(source)) return [source];
  return routes.filter((route) => route.includes(":") === source.includes(":"));
}
