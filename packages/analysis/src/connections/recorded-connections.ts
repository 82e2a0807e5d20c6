import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import type { Protocol } from "@ringwall/wire";
import { hostRoute, routesOf } from "./address-classes.ts";
import { type BitSet, EMPTY, type MemberTest, memberTest } from "./bit-set.ts";
import { ComparedFleet, type DestinationGroup } from "./compared-fleet.ts";
import type { Grant } from "./rule-grants.ts";
import { allowedSources } from "./sweep-ports.ts";

/** The source of a recorded flow. */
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
 * - `unclear`: depends on the exact source address or on which workload had it.
 */
export type RecordedOutcome = "same" | "closed" | "unclear";

interface CachedDestinationGroup extends DestinationGroup {
  /** Cache of the address classes that lose access, keyed by `protocol * PORTS + port`. */
  readonly closed: Map<number, MemberTest>;
}

const PORTS = 65_536;
const MATCH_NONE: MemberTest = () => false;
const MATCH_ALL: MemberTest = () => true;

/**
 * Evaluates recorded connections against a change, with the same classes and grants as
 * `connectionChanges`. A source that is still registered is evaluated with its current labels and
 * addresses. A removed one is evaluated as a new workload with its recorded labels. Throws
 * FleetTooLargeError.
 */
export class RecordedConnections {
  readonly #fleet: ComparedFleet;
  readonly #called: ReadonlyMap<string, CachedDestinationGroup>;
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
    const groups = this.#fleet
      .destinationGroups(workloads)
      .map((group) => ({ ...group, closed: new Map() }));
    this.#called = new Map(groups.flatMap((group) => group.ids.map((id) => [id, group])));
  }

  /**
   * Returns the change's effect on connections from the source at index `caller` to the workload
   * `called`. `protocol` is undefined for a protocol that no rule can allow. A destination that is
   * no longer registered is unaffected.
   */
  outcome(
    called: string,
    caller: number,
    protocol: Protocol | undefined,
    port: number,
  ): RecordedOutcome {
    const group = this.#called.get(called);
    const members = this.#members[caller] ?? [];
    // The destination is gone or is not enforced after the change, so nothing is newly denied.
    if (group === undefined || !group.is) return "same";
    const closed = this.#closed(group, protocol, port);
    if (closed === MATCH_NONE) return "same";
    // For an unknown source, the outcome is certain only if every source loses access.
    if (members.length === 0) return closed === MATCH_ALL ? "closed" : "unclear";
    const lost = members.reduce((count, each) => count + (closed(each) ? 1 : 0), 0);
    return lost === 0 ? "same" : lost === members.length ? "closed" : "unclear";
  }

  #closed(group: CachedDestinationGroup, protocol: Protocol | undefined, port: number): MemberTest {
    if (protocol === undefined) return group.was ? MATCH_NONE : MATCH_ALL;
    const key = protocol * PORTS + port;
    const known = group.closed.get(key);
    if (known !== undefined) return known;
    const allowed = (grants: readonly Grant[]): BitSet =>
      allowedSources(
        grants.filter((grant) => grant.protocol === protocol),
        port,
      );
    const { after, before, classes } = this.#fleet;
    const then = group.was ? allowed(before.into(group.profile)) : classes.all;
    const now = allowed(after.into(group.profile));
    const lost = then & ~now;
    const closed = lost === EMPTY ? MATCH_NONE : memberTest(lost);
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
