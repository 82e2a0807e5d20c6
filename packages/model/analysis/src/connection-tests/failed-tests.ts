import { packetCidr } from "@ringwall/addresses";
import type { Configuration, ConnectionTestSpec, WorkloadSpec } from "@ringwall/policy";
import { append, parseTestTarget } from "@ringwall/policy";
import { memoize, type Protocol, RuleDirection } from "@ringwall/wire";
import { type Callers, type PrefixPart, privateRoutesOf } from "../connections/address-classes.ts";
import { type BitSet, bitSet, EMPTY, memberTest } from "../connections/bit-set.ts";
import { ComparedFleet } from "../connections/compared-fleet.ts";
import { ANY_PATTERN } from "../connections/conditions.ts";
import { type Grant, intersectGrants } from "../connections/grants.ts";
import type { RuleSide } from "../connections/rule-side.ts";
import { Senders } from "../connections/senders.ts";
import { type FleetModel, RULES_ONLY } from "../fleet/fleet-model.ts";
import { type GuestCase, GuestCases, type GuestCause } from "./guest-cases.ts";
import { SiteReach } from "./site-reach.ts";
import type { TestPart } from "./test-part.ts";
import { type Destination, isAddressParty, type SourceGroup, TestParties } from "./test-parties.ts";
import { undeniedTo } from "./undenied.ts";
import { unenforcedReason } from "./unenforced.ts";
import { type Check, type Violation, violations } from "./violations.ts";

/** One failed assertion of a connection test. */
export interface FailedTest {
  /** Index of the document in the configuration. `test` is the index within that document. */
  readonly document: number;
  readonly test: number;
  readonly part: TestPart;
  /** A counterexample to the assertion. Absent if `from` or `to` matches nothing. */
  readonly connection?: {
    readonly callers: Callers;
    /** Ids of the guests whose local addresses are among `callers`. Absent if there are none. */
    readonly guests?: readonly string[];
    /** Ids of the destination workloads. */
    readonly called: readonly string[];
    /** Destinations outside the fleet, if there are any. */
    readonly destinations?: readonly PrefixPart[];
    /** The domain name that they are taken to have, or `*` if some domain rule allows them. */
    readonly name?: string;
    /** `Protocol.ANY` stands for the protocols that no rule names. */
    readonly protocol: Protocol;
    /** For ICMP, an `icmpPort`. */
    readonly port: number;
  };
  /** Present if the assertion fails only because of what happens to a guest's packets. */
  readonly cause?: GuestCause;
  /** The workloads that must enforce their rules for the assertion to hold, each with why it does not. */
  readonly unenforced?: ReadonlyMap<string, string>;
  /** False if the assertion also failed before the change. */
  readonly isNew: boolean;
}

interface ClassifiedViolation extends Violation {
  readonly isNew: boolean;
}

/** A test's sources and the rules that they meet, on one side of a change. */
interface TestSide extends Partial<Pick<GuestCase, "concerns" | "causeOf">> {
  readonly rules: RuleSide;
  readonly callers: BitSet;
  readonly group?: SourceGroup | undefined;
}

type Failure = Omit<FailedTest, "document" | "test">;

/**
 * Runs a configuration's connection tests against the rules of both ends, for every matching pair,
 * as if every workload were enforced. With `before`, `isNew` marks the failures that the change
 * causes. What the model's hosts pass without a rule counts as allowed. A guest accepts everything from its host, and a
 * host-network pod counts as its node. An assertion must also hold for the `GuestCases`. A
 * connection passes if it does through some interface. With `needsEnforcement`, only the rules of a
 * workload that is known to enforce them prove a denial.
 */
export function failedTests(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  before?: Configuration,
  model: FleetModel = RULES_ONLY,
  needsEnforcement = false,
): readonly FailedTest[] {
  const documents = configuration.connectionTests ?? [];
  if (documents.every(({ tests }) => tests.length === 0)) return [];
  const evaluator = new TestEvaluator(configuration, workloads, before, model, needsEnforcement);
  return documents.flatMap(({ tests }, document) =>
    tests.flatMap((test, at) =>
      evaluator.evaluate(test).map((failure) => ({ document, test: at, ...failure })),
    ),
  );
}

class TestEvaluator {
  readonly #fleet: ComparedFleet;
  readonly #parties: TestParties;
  readonly #guests: GuestCases;
  readonly #sites: SiteReach;
  /** The rules before the change, if there is one. */
  readonly #before: RuleSide | undefined;
  /** The tests that existed before the change, as JSON. */
  readonly #known: ReadonlySet<string>;
  readonly #senders = memoize((_rules: RuleSide) => new Map<string | undefined, Senders>());
  /** Why a workload's rules prove no denial, by its id. */
  readonly #unenforced = new Map<string, string>();

  constructor(
    configuration: Configuration,
    workloads: readonly WorkloadSpec[],
    before: Configuration | undefined,
    model: FleetModel,
    needsEnforcement: boolean,
  ) {
    const tests = testsOf(configuration);
    const parties = tests.flatMap(({ from, to }) => [from, to]);
    const sites = new Set(
      workloads.flatMap(({ id, local }) => (local && model.hosts.get(id)) ?? []),
    );
    const published = [...model.publishers.values()].flat().flatMap((each) => each.publishedPorts);
    const named = new Set([
      // The routed guests beside local ones must not share a class with those of other hosts.
      ...workloads.flatMap(({ id, host = "", local }) => (sites.has(host) && !local ? id : [])),
      ...parties.flatMap(({ workload }) => workload ?? []),
      ...model.hosts.values(),
      ...workloads.flatMap(({ id }) =>
        model.networkOwnerOf(id) === id ? [] : model.networkOwnerOf(id),
      ),
    ]);
    const ranges = tests.flatMap(({ allowed = [], denied = [] }) =>
      [...allowed, ...denied].map(targetRanges),
    );
    this.#fleet = new ComparedFleet(before ?? configuration, configuration, workloads, {
      selectors: parties.flatMap((party) => (party.workloads ? [party.workloads] : [])),
      prefixes: [
        ...parties.flatMap(({ cidr }) => cidr ?? []),
        ...workloads.filter(({ id }) => named.has(id)).flatMap(({ addresses }) => addresses),
      ],
      protocols: [...new Set([...ranges.flat(), ...published].map(({ protocol }) => protocol))],
      bySite: sites.size > 0,
      former: workloads.flatMap((spec, holder) =>
        sites.has(spec.id) ? privateRoutesOf(spec).map((route) => ({ route, holder })) : [],
      ),
      exemptions: model.exemptions,
    });
    this.#parties = new TestParties(this.#fleet, workloads, model);
    for (const [at, { id }] of needsEnforcement ? workloads.entries() : []) {
      const reason = unenforcedReason(model, id, this.#fleet.modes[at]);
      if (reason !== undefined) this.#unenforced.set(id, reason);
    }
    this.#guests = new GuestCases(
      configuration,
      workloads,
      model,
      this.#fleet,
      this.#parties,
      this.#unenforced,
    );
    this.#sites = new SiteReach(this.#fleet, workloads, model);
    this.#before = before && this.#fleet.before;
    this.#known = new Set(before && testsOf(before).map((test) => JSON.stringify(test)));
  }

  evaluate(test: ConnectionTestSpec): Failure[] {
    const { after, hasOutbound } = this.#fleet;
    const parties = this.#parties;
    const sideOf = (rules: RuleSide) => ({ rules, callers: parties.addresses(rules, test.from) });
    const now = sideOf(after);
    const isKnown = this.#before !== undefined && this.#known.has(JSON.stringify(test));
    const then = isKnown ? sideOf(this.#fleet.before) : undefined;
    const isAlone = this.#before === undefined;
    if (now.callers === EMPTY) {
      return [{ part: { kind: "from" }, isNew: isAlone || (then?.callers ?? EMPTY) !== EMPTY }];
    }
    // Outbound rules apply only to workloads, so they cannot affect a source outside the fleet.
    const byAddress = hasOutbound && test.from.outside !== true;
    const destinationsOf = ({ rules, callers }: TestSide) =>
      parties
        .destinations(rules, test.to, byAddress)
        .filter(({ endpoint }) => endpoint === undefined || (endpoint.callers & callers) !== EMPTY);
    const destinations = destinationsOf(now);
    if (destinations.length === 0) {
      const hadAny = then !== undefined && destinationsOf(then).length > 0;
      return [{ part: { kind: "to" }, isNew: isAlone || hadAny }];
    }
    const named = (some: readonly Destination[], check: Check) => {
      const all = parties.named(test.to, some, check.mustPass);
      if (check.mustPass) return this.#sites.withOwnCopies(all, check);
      return isAddressParty(test.to) ? all : this.#sites.withBridges(all);
    };
    const profiles = new Set(then && parties.profiles(then.rules, test.to));
    const sideBefore = ({ profile = -1 }: Destination) =>
      isAddressParty(test.to) || profiles.has(profile) ? then : undefined;
    const sourcesBefore = new Set(then && parties.profiles(then.rules, test.from));
    const expiredRuns = parties.expiredSources(after, test.from).map((expired) => {
      const side = { rules: after, callers: expired.callers, group: expired };
      const earlier = (destination: Destination) => {
        const rules = sideBefore(destination)?.rules;
        return rules && sourcesBefore.has(expired.profile) ? { ...side, rules } : undefined;
      };
      return (check: Check) => this.#run(check, named(destinationsOf(side), check), side, earlier);
    });
    const caseFailures = (check: Check, cases: readonly GuestCase[]) =>
      cases.flatMap((each) => {
        const side = { ...each, rules: after, callers: each.group?.callers ?? now.callers };
        return this.#run(
          check,
          each.destinations,
          side,
          () => then && { ...side, rules: then.rules },
        );
      });
    return this.#checksOf(test).flatMap((check) => {
      const failures = [
        ...this.#run(check, named(destinations, check), now, sideBefore),
        // An expired host needs no access, but it can still send.
        ...(check.mustPass ? [] : expiredRuns.flatMap((run) => run(check))),
      ];
      if (failures.length === 0) {
        const cases = this.#guests.of(test, named(destinations, check), check.mustPass);
        failures.push(...caseFailures(check, cases));
      }
      if (failures.length === 0 && !check.mustPass) {
        for (const cases of this.#guests.unenforced(test, named(destinations, check))) {
          const found = caseFailures(check, cases);
          if (found.length > 0) return this.#withUnenforced(found);
        }
      }
      return failures.find(({ isNew }) => isNew) ?? failures.slice(0, 1);
    });
  }

  /** Returns the first failure of an assertion, with the workloads that cause any of them. */
  #withUnenforced(failures: readonly Failure[]): Failure[] {
    const ids = failures.flatMap(({ cause, connection }) =>
      cause?.kind === "not-enforced" && cause.sources ? cause.sources : (connection?.called ?? []),
    );
    const unenforced = new Map(ids.map((id) => [id, this.#unenforced.get(id) ?? ""]));
    return failures.slice(0, 1).map((first) => ({ ...first, unenforced }));
  }

  #run(
    check: Check,
    destinations: readonly Destination[],
    now: TestSide,
    sideBefore: (destination: Destination) => TestSide | undefined,
  ): Failure[] {
    const { classes } = this.#fleet;
    const ids = new Set<string>();
    const outside = new Map<string | undefined, number[]>();
    let name: string | undefined;
    let worst: ClassifiedViolation | undefined;
    let sample: WorkloadSpec | undefined;
    const concerns = (each: Violation, called: WorkloadSpec) =>
      (now.concerns?.(each.callers, called) ?? true) && !this.#isSelf(now, each, called);
    for (const destination of destinations) {
      const violating = this.#violations(now, destination, check);
      if (violating.length === 0) continue;
      const then = sideBefore(destination);
      const ranked = newFirst(violating, then ? this.#violations(then, destination, check) : []);
      const { profile, workloads, endpoint } = destination;
      const others = workloads.filter((workload) =>
        ranked.some((each) => concerns(each, workload)),
      );
      const found = ranked.find(
        (each) => profile === undefined || others.some((other) => concerns(each, other)),
      );
      if (found === undefined) continue;
      if (worst === undefined || (found.isNew && !worst.isNew)) {
        worst = found;
        name = destination.name;
        sample = others.find((other) => concerns(found, other));
      }
      for (const { id } of others) ids.add(id);
      if (profile === undefined && endpoint !== undefined)
        append(outside, destination.name, endpoint.member);
    }
    if (worst === undefined) return [];
    const { protocol, port, isNew } = worst;
    const guests = classes.localGuestsIn(worst.callers);
    const connection = {
      callers: this.#callersOf(now, worst),
      ...(guests.length > 0 && { guests }),
      called: [...ids],
      ...(name !== undefined && { name }),
      protocol,
      port,
    };
    const cause = now.causeOf?.(worst.callers, sample);
    const failure = { part: check.part, connection, ...(cause && { cause }), isNew };
    const members = outside.get(name);
    if (members === undefined) return [failure];
    const { prefixes } = classes.callers(bitSet(members, classes.size));
    return [{ ...failure, connection: { ...connection, destinations: prefixes } }];
  }

  #violations(
    { rules, callers: all, group }: TestSide,
    destination: Destination,
    check: Check,
  ): Violation[] {
    const { profile, endpoint, open, fromHost, forwarded, ignored = EMPTY, name } = destination;
    const callers = all & ~(ignored | this.#sites.foreignTo(destination));
    const { classes, everything, hasOutbound } = this.#fleet;
    const undenied = undeniedTo(rules, group?.sender);
    const byRules =
      profile === undefined ? everything : undenied(rules.into(profile, ANY_PATTERN), profile);
    const atEnd = open.length === 0 ? byRules : [...byRules, ...open];
    const accepted =
      forwarded === undefined
        ? atEnd
        : atEnd.map((grant) => ({ ...grant, peers: grant.peers & forwarded }));
    const send = (grants: readonly Grant[], member: number) =>
      endpoint === undefined || !hasOutbound
        ? grants
        : this.#restrict(rules, grants, member, group, name);
    const direct = { accepted, passing: send(accepted, endpoint?.member ?? 0), send, undenied };
    const passing = [...this.#sites.passing(rules, destination, direct), ...fromHost];
    return [
      ...violations(classes, endpoint ? callers & endpoint.callers : callers, passing, check),
    ];
  }

  /** Removes from `accepted` what the sources' outbound rules deny to an address class. */
  #restrict(
    rules: RuleSide,
    accepted: readonly Grant[],
    member: number,
    group: SourceGroup | undefined,
    name: string | undefined,
  ): readonly Grant[] {
    if (group === undefined) return this.#sendersOf(rules, name).restrict(accepted, member);
    if (group.profile === undefined) return accepted;
    const sent = rules
      .grants(group.profile, RuleDirection.OUTBOUND, name)
      .filter(({ peers }) => memberTest(peers)(member))
      .map((grant) => ({ ...grant, peers: group.callers }));
    return intersectGrants(accepted, sent);
  }

  #callersOf({ group }: TestSide, { callers }: Violation): Callers {
    if (group?.addresses === undefined) return this.#fleet.classes.callers(callers);
    return { prefixes: [], whole: false, addresses: group.addresses };
  }

  #sendersOf(rules: RuleSide, name: string | undefined): Senders {
    const senders = this.#senders(rules).get(name) ?? new Senders(rules, () => true, name);
    this.#senders(rules).set(name, senders);
    return senders;
  }

  #checksOf({ allowed, denied = [] }: ConnectionTestSpec): Check[] {
    const each = (list: "allowed" | "denied", texts: readonly string[]) =>
      texts.map((text, at): Check => {
        const ranges = this.#parties.expand(targetRanges(text));
        return { part: { kind: list, index: at }, ranges, mustPass: list === "allowed" };
      });
    const nothing: Check = {
      part: { kind: "nothing-allowed" },
      ranges: this.#fleet.after.traffic,
      mustPass: false,
    };
    return [
      ...(allowed?.length === 0 ? [nothing] : each("allowed", allowed ?? [])),
      ...each("denied", denied),
    ];
  }

  /** True if the violation only concerns a workload calling itself, which rules do not filter. */
  #isSelf(side: TestSide, violation: Violation, { id, addresses }: WorkloadSpec): boolean {
    const { classes } = this.#fleet;
    if (classes.countAssigned(violation.callers) > addresses.length) return false;
    if (classes.localGuestsIn(violation.callers).some((guest) => guest !== id)) return false;
    const { prefixes, addresses: theirs } = this.#callersOf(side, violation);
    const own = new Set(addresses.map(packetCidr));
    return prefixes.length === 0 && theirs.every((each) => own.has(packetCidr(each)));
  }
}

function testsOf({ connectionTests = [] }: Configuration): ConnectionTestSpec[] {
  return connectionTests.flatMap(({ tests }) => tests);
}

function targetRanges(text: string) {
  return parseTestTarget(text) ?? [];
}

/** Marks the violations by a caller that had none `before` as new, and puts them first. */
function newFirst(
  found: readonly Violation[],
  before: readonly Violation[],
): ClassifiedViolation[] {
  const known = before.reduce((set, { callers }) => set | callers, EMPTY);
  return found
    .map((each) => ({ ...each, isNew: (each.callers & ~known) !== EMPTY }))
    .sort((a, b) => Number(b.isNew) - Number(a.isNew));
}
