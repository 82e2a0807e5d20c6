import { packetCidr } from "@ringwall/addresses";
import type { Configuration, ConnectionTestSpec, PartySpec, WorkloadSpec } from "@ringwall/policy";
import { ALL_PORTS, groupBy, type PortRange, parseTarget } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { type Callers, routesOf } from "../connections/address-classes.ts";
import { type BitSet, EMPTY } from "../connections/bit-set.ts";
import { ComparedFleet } from "../connections/compared-fleet.ts";
import type { Grant } from "../connections/rule-grants.ts";
import type { RuleSide } from "../connections/rule-side.ts";

/** One failed assertion of a connection test. */
export interface FailedTest {
  /** Index of the document in the configuration. `test` is the index within that document. */
  readonly document: number;
  readonly test: number;
  /**
   * Path within the test: `from` or `to` if that side matches nothing, otherwise the assertion,
   * such as `denied[1]` or `allowed`.
   */
  readonly path: string;
  /** A counterexample to the assertion. Absent if `from` or `to` matches nothing. */
  readonly connection?: {
    readonly callers: Callers;
    /** Ids of the destination workloads. */
    readonly called: readonly string[];
    readonly protocol: Protocol;
    readonly port: number;
  };
  /** False if the assertion also failed before the change. */
  readonly isNew: boolean;
}

/** Ports that are open to everyone whatever the rules say, by workload id. */
export type AlwaysAcceptPorts = ReadonlyMap<string, readonly PortRange[]>;

type DestinationsByProfile = ReadonlyMap<number, readonly WorkloadSpec[]>;

interface CalledGroup {
  readonly profile: number;
  readonly workloads: readonly WorkloadSpec[];
  readonly open: readonly Grant[];
}

interface Check {
  readonly path: string;
  readonly ranges: readonly PortRange[];
  readonly mustPass: boolean;
}

/** A port on which some callers get the opposite verdict from the one that a check expects. */
interface Violation {
  readonly callers: BitSet;
  readonly protocol: Protocol;
  readonly port: number;
}

interface ClassifiedViolation extends Violation {
  readonly isNew: boolean;
}

const EVERYTHING = [Protocol.TCP, Protocol.UDP, Protocol.ICMP].map((protocol) => ({
  protocol,
  ...ALL_PORTS,
}));

/**
 * Runs a configuration's connection tests against its rules, for every matching pair, as if every
 * workload were enforced. With `before`, `isNew` marks the failures that the change causes. Ports
 * in `alwaysAccept` count as if a rule allowed them from every address.
 */
export function failedTests(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  before?: Configuration,
  alwaysAccept: AlwaysAcceptPorts = new Map(),
): readonly FailedTest[] {
  const documents = configuration.connectionTests ?? [];
  if (documents.every(({ tests }) => tests.length === 0)) return [];
  const evaluator = new TestEvaluator(configuration, workloads, before, alwaysAccept);
  return documents.flatMap(({ tests }, document) =>
    tests.flatMap((test, at) =>
      evaluator.evaluate(test).map((failure) => ({ document, test: at, ...failure })),
    ),
  );
}

class TestEvaluator {
  readonly #fleet: ComparedFleet;
  /** The rules before the change, if there is one. */
  readonly #before: RuleSide | undefined;
  /** The tests that existed before the change, as JSON. */
  readonly #known: ReadonlySet<string>;
  readonly #workloads: readonly WorkloadSpec[];
  /** Workload indexes by id. `#byProfile` groups the same indexes by profile. */
  readonly #positions: ReadonlyMap<string, number>;
  readonly #byProfile: ReadonlyMap<number, readonly number[]>;
  /** Every address that no workload has. */
  readonly #outside: BitSet;
  readonly #alwaysAccept: AlwaysAcceptPorts;

  constructor(
    configuration: Configuration,
    workloads: readonly WorkloadSpec[],
    before: Configuration | undefined,
    alwaysAccept: AlwaysAcceptPorts,
  ) {
    this.#alwaysAccept = alwaysAccept;
    const parties = testsOf(configuration).flatMap(({ from, to }) => [from, to]);
    const named = new Set(parties.flatMap(({ workload }) => workload ?? []));
    this.#fleet = new ComparedFleet(before ?? configuration, configuration, workloads, {
      selectors: parties.flatMap((party) => (party.workloads ? [party.workloads] : [])),
      prefixes: [
        ...parties.flatMap(({ cidr }) => cidr ?? []),
        ...workloads.filter(({ id }) => named.has(id)).flatMap(({ addresses }) => addresses),
      ],
    });
    const { classes, profileOf, profiles } = this.#fleet;
    this.#before = before && this.#fleet.before;
    this.#known = new Set(before && testsOf(before).map((test) => JSON.stringify(test)));
    this.#workloads = workloads;
    this.#positions = new Map(workloads.map(({ id }, at) => [id, at]));
    this.#byProfile = groupBy(workloads.keys(), (at) => profileOf[at] ?? 0);
    this.#outside = classes.all & ~classes.heldBy(profiles.keys());
  }

  evaluate(test: ConnectionTestSpec): Omit<FailedTest, "document" | "test">[] {
    const before = this.#known.has(JSON.stringify(test)) ? this.#before : undefined;
    const { after, classes } = this.#fleet;
    const called = this.#called(after, test.to);
    const calledBefore = before === undefined ? new Map() : this.#called(before, test.to);
    const callers = this.#callers(after, test.from);
    const callersBefore = before === undefined ? EMPTY : this.#callers(before, test.from);
    const isAlone = this.#before === undefined;
    if (callers === EMPTY) return [{ path: "from", isNew: isAlone || callersBefore !== EMPTY }];
    if (called.size === 0) return [{ path: "to", isNew: isAlone || calledBefore.size > 0 }];
    const groups = this.#splitByAlwaysAccept(called);
    return checksOf(test).flatMap((check) => {
      const ids: string[] = [];
      let worst: ClassifiedViolation | undefined;
      for (const { profile, workloads, open } of groups) {
        const then = calledBefore.has(profile)
          ? violatingCallers(callersBefore, [...(before?.into(profile) ?? []), ...open], check)
          : EMPTY;
        const found = findViolation(callers, [...after.into(profile), ...open], check, then);
        if (found === undefined) continue;
        const others = workloads.filter((workload) => !this.#isSelf(found, workload));
        if (others.length === 0) continue;
        if (worst === undefined || (found.isNew && !worst.isNew)) worst = found;
        for (const { id } of others) ids.push(id);
      }
      if (worst === undefined) return [];
      const { protocol, port, isNew } = worst;
      const connection = { callers: classes.callers(worst.callers), called: ids, protocol, port };
      return [{ path: check.path, connection, isNew }];
    });
  }

  /** Splits each profile into groups with equal always-accept ports, expressed as grants. */
  #splitByAlwaysAccept(called: DestinationsByProfile): CalledGroup[] {
    const callers = this.#fleet.classes.all;
    const portsOf = (workload?: WorkloadSpec) => this.#alwaysAccept.get(workload?.id ?? "") ?? [];
    return [...called].flatMap(([profile, all]): CalledGroup[] => {
      if (this.#alwaysAccept.size === 0) return [{ profile, workloads: all, open: [] }];
      const groups = groupBy(all, (workload) => JSON.stringify(portsOf(workload)));
      return Array.from(groups.values(), (workloads) => {
        const open = portsOf(workloads[0]).map((range) => ({ ...range, callers }));
        return { profile, workloads, open };
      });
    });
  }

  /** Returns the source addresses that a test's `from` matches, using one side's labels. */
  #callers({ peers }: RuleSide, { workloads, workload, cidr, outside }: PartySpec): BitSet {
    if (outside === true) return this.#outside;
    if (cidr !== undefined) return peers.inPrefix(cidr);
    if (workload === undefined) return peers.selected(workloads ?? {});
    const own = this.#workloads[this.#positions.get(workload) ?? -1];
    const routes = own === undefined ? [] : routesOf(own);
    return routes.reduce((set, each) => set | peers.inPrefix(each), EMPTY);
  }

  /** Returns the workloads that a test's `to` matches, grouped by profile. */
  #called({ peers }: RuleSide, { workloads = {}, workload }: PartySpec): DestinationsByProfile {
    const specsAt = (positions: readonly number[] = []) =>
      positions.flatMap((at) => this.#workloads[at] ?? []);
    if (workload === undefined) {
      const profiles = peers.profiles(workloads);
      return new Map(profiles.map((each) => [each, specsAt(this.#byProfile.get(each))]));
    }
    const at = this.#positions.get(workload);
    return new Map(at === undefined ? [] : [[this.#fleet.profileOf[at] ?? 0, specsAt([at])]]);
  }

  /** True if the violation only concerns a workload calling itself, which rules do not filter. */
  #isSelf({ callers }: Violation, { addresses }: WorkloadSpec): boolean {
    const { classes } = this.#fleet;
    if (classes.countHeld(callers) > addresses.length) return false;
    const { prefixes, addresses: theirs } = classes.callers(callers);
    const own = new Set(addresses.map(packetCidr));
    return prefixes.length === 0 && theirs.every((each) => own.has(packetCidr(each)));
  }
}

function testsOf({ connectionTests = [] }: Configuration): ConnectionTestSpec[] {
  return connectionTests.flatMap(({ tests }) => tests);
}

function checksOf({ allowed, denied = [] }: ConnectionTestSpec): Check[] {
  const each = (list: "allowed" | "denied", texts: readonly string[]) =>
    texts.map((text, at): Check => {
      const range = parseTarget(text);
      const ranges = range === undefined ? [] : [range];
      return { path: `${list}[${at}]`, ranges, mustPass: list === "allowed" };
    });
  const nothing = { path: "allowed", ranges: EVERYTHING, mustPass: false };
  return [
    ...(allowed?.length === 0 ? [nothing] : each("allowed", allowed ?? [])),
    ...each("denied", denied),
  ];
}

/**
 * Returns the first new violation, or else the first one. `before` holds the callers that already
 * violated the check.
 */
function findViolation(
  callers: BitSet,
  grants: readonly Grant[],
  check: Check,
  before: BitSet,
): ClassifiedViolation | undefined {
  const found = [...violations(callers, grants, check)];
  const isNew = (each: Violation) => (each.callers & ~before) !== EMPTY;
  const first = found.find(isNew) ?? found[0];
  return first && { ...first, isNew: isNew(first) };
}

/** Returns all callers that violate a check on any port. */
function violatingCallers(callers: BitSet, grants: readonly Grant[], check: Check): BitSet {
  let all = EMPTY;
  for (const each of violations(callers, grants, check)) all |= each.callers;
  return all;
}

function* violations(
  callers: BitSet,
  grants: readonly Grant[],
  { ranges, mustPass }: Check,
): Generator<Violation> {
  for (const range of ranges) {
    const { protocol, start, end } = range;
    const near = grants.filter(
      (grant) => grant.protocol === protocol && grant.start <= end && grant.end >= start,
    );
    if (mustPass) yield* missing(callers, near, range);
    for (const grant of mustPass ? [] : near) {
      const wrong = callers & grant.callers;
      if (wrong !== EMPTY) yield { callers: wrong, protocol, port: Math.max(start, grant.start) };
    }
  }
}

/**
 * Yields the ports on which some callers are not allowed. Only grant boundaries are checked,
 * because the result cannot change between them.
 */
function* missing(
  callers: BitSet,
  grants: readonly Grant[],
  { protocol, start, end }: PortRange,
): Generator<Violation> {
  const cuts = grants.flatMap((grant) => [grant.start, grant.end + 1]);
  const ports = new Set([start, ...cuts.filter((port) => start < port && port <= end)]);
  for (const port of [...ports].sort((a, b) => a - b)) {
    let wrong = callers;
    for (const grant of grants) {
      if (grant.start <= port && port <= grant.end) wrong &= ~grant.callers;
    }
    if (wrong !== EMPTY) yield { callers: wrong, protocol, port };
  }
}
