/** Resolves the `from` and `to` of connection tests to address classes. */

import { matchesDomain } from "@ringwall/addresses";
import type { MaskedSender, PartySpec, PortRange, WorkloadSpec } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import {
  bareAddress,
  isLocalRoute,
  lastRoutesOf,
  privateRoutesOf,
  routesOf,
} from "../connections/address-classes.ts";
import { type BitSet, bitSet, EMPTY, membersOf, memberTest } from "../connections/bit-set.ts";
import type { ComparedFleet, Endpoint } from "../connections/compared-fleet.ts";
import { ANY_PATTERN, domainsOf } from "../connections/conditions.ts";
import type { Grant } from "../connections/grants.ts";
import type { RuleSide } from "../connections/rule-side.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";

/** Destinations of a test that every source reaches alike. */
export interface Destination {
  /** Undefined for addresses outside the fleet, which accept everything. */
  readonly profile: number | undefined;
  readonly workloads: readonly WorkloadSpec[];
  /** The addresses that are tested. Undefined if the address makes no difference. */
  readonly endpoint: Endpoint | undefined;
  /** What passes whatever the rules say, because they may not be in force. */
  readonly open: readonly Grant[];
  /** For guests, all traffic from their host. The rules of neither end apply to it. */
  readonly fromHost: readonly Grant[];
  /** If a quarantined host is on the way, the only sources for which it forwards. */
  readonly forwarded?: BitSet;
  /** Sources that are not tested. */
  readonly ignored?: BitSet;
  /** The domain name that resolves to the endpoint, or `ANY_PATTERN` if any name may. */
  readonly name?: string;
}

/** Sources whose outbound rules are not those of the workloads in their address classes. */
export interface SourceGroup {
  /** The profile whose outbound rules apply. Undefined if none do. */
  readonly profile: number | undefined;
  readonly callers: BitSet;
  /** Present if `callers` stands only for these addresses in it. */
  readonly addresses?: readonly string[];
  /** Present if they are guests whose hosts apply the denials that name them. One stands for all. */
  readonly sender?: MaskedSender | undefined;
}

/** Last addresses of expired workloads that have the same labels and address class. */
interface ExpiredSource extends SourceGroup {
  readonly profile: number;
}

/** The sources and destinations that tests can name in one fleet. */
export class TestParties {
  readonly #fleet: ComparedFleet;
  readonly #workloads: readonly WorkloadSpec[];
  /** Workload indexes by id. `#byProfile` groups the same indexes by profile. */
  readonly #positions: ReadonlyMap<string, number>;
  readonly #byProfile: ReadonlyMap<number, readonly number[]>;
  /** Every address that no workload has. */
  readonly #outside: BitSet;
  readonly #model: FleetModel;
  /** For each workload, the index of the workload that it counts as. */
  readonly #owners: readonly number[];
  /** The hosts with local addresses or published ports. */
  readonly #sites: ReadonlySet<string>;
  /** The domain patterns in the rules. */
  readonly #domains: readonly string[];

  constructor(fleet: ComparedFleet, workloads: readonly WorkloadSpec[], model: FleetModel) {
    this.#model = model;
    this.#sites = new Set([...fleet.classes.localBySite().keys(), ...model.publishers.keys()]);
    this.#domains = domainsOf(fleet.after);
    this.#fleet = fleet;
    this.#workloads = workloads;
    this.#owners = model.networkOwners(workloads);
    this.#positions = new Map(workloads.map(({ id }, at) => [id, at]));
    this.#byProfile = Map.groupBy(workloads.keys(), (at) => fleet.profileOf[at] ?? 0);
    this.#outside = fleet.classes.unassignedIn(fleet.classes.all);
  }

  /** Returns the addresses that a party matches, using one side's labels. */
  addresses(side: RuleSide, party: PartySpec): BitSet {
    const { peers, classes } = side;
    const { workloads = {}, workload, cidr, outside } = party;
    if (outside === true) return this.#outside;
    if (party.domain !== undefined) return this.#fleet.typicalAddresses;
    if (cidr !== undefined) return peers.inPrefix(cidr) & classes.current;
    // A selector's peers lack the nodes that stand for its host-network pods.
    const isNamed = workload !== undefined;
    return this.members(side, party)
      .filter((at) => isNamed || this.#owners[at] !== at)
      .flatMap((at) => this.#workloads[this.#owners[at] ?? at] ?? [])
      .reduce(
        (set, spec) => set | this.#addressesOf(spec, privateRoutesOf(spec)),
        isNamed ? EMPTY : peers.selected(workloads) & classes.current,
      );
  }

  #addressesOf(spec: WorkloadSpec, except: readonly string[] = []): BitSet {
    const { classes, after } = this.#fleet;
    const sets = routesOf(spec)
      .filter((route) => !except.includes(route))
      .map((route) =>
        isLocalRoute(spec, route)
          ? bitSet(classes.ofAssigned(spec, route), classes.size)
          : after.peers.inPrefix(route),
      );
    return sets.reduce((set, each) => set | each, EMPTY) & classes.current;
  }

  /** Returns the last addresses of a party's expired workloads, unless another has taken them. */
  expiredSources(side: RuleSide, from: PartySpec): ExpiredSource[] {
    if (from.workloads === undefined) return [];
    const { classes } = this.#fleet;
    return this.profiles(side, from).flatMap((profile) => {
      const routes = (this.#byProfile.get(profile) ?? []).flatMap((at) => {
        const workload = this.#workloads[at];
        return workload?.presence === "expired" ? lastRoutesOf(workload) : [];
      });
      const classOf = (route: string) =>
        classes.unassignedIn(bitSet(classes.ofAddress(route), classes.size));
      return [...Map.groupBy(routes, classOf)]
        .filter(([callers]) => callers !== EMPTY)
        .map(([callers, some]) => ({ profile, callers, addresses: some.map(bareAddress) }));
    });
  }

  /** Returns the profiles of the workloads that a selector or an id matches. */
  profiles({ peers }: RuleSide, { workloads = {}, workload }: PartySpec): readonly number[] {
    if (workload === undefined) return peers.profiles(workloads);
    const profile = this.#fleet.profileOf[this.#positions.get(workload) ?? -1];
    return profile === undefined ? [] : [profile];
  }

  /**
   * Returns the destinations that a test's `to` matches. With `byAddress`, a workload appears once
   * for each class of its addresses.
   */
  destinations(side: RuleSide, to: PartySpec, byAddress: boolean): Destination[] {
    if (isAddressParty(to)) return this.#atAddresses(this.addresses(side, to));
    const owners = new Set(this.members(side, to).map((at) => this.#owners[at] ?? at));
    const byProfile = Map.groupBy(owners, (at) => this.#fleet.profileOf[at] ?? 0);
    return [...byProfile].flatMap(([profile, positions]) => {
      if (!byAddress) return this.#split(profile, positions, undefined);
      return [...Map.groupBy(positions, (at) => this.#fleet.endpointsOf(at))].flatMap(
        ([endpoints, some]) => endpoints.flatMap((each) => this.#split(profile, some, each)),
      );
    });
  }

  /**
   * Gives a test's destinations their names. A denial must hold whatever DNS answers: at every public
   * address for a name, and under every name for a public address.
   */
  named(
    to: PartySpec,
    destinations: readonly Destination[],
    mustPass: boolean,
  ): readonly Destination[] {
    const { domain } = to;
    if (domain !== undefined) {
      if (mustPass) return destinations.map((each) => ({ ...each, name: domain }));
      // A wildcard is denied only if the names in it that rules list are denied too.
      const names = new Set([
        domain,
        ...this.#domains.filter((each) => matchesDomain(domain, each)),
      ]);
      const everywhere = this.#atAddresses(this.#fleet.publicAddresses);
      return [...names].flatMap((name) => everywhere.map((each) => ({ ...each, name })));
    }
    if (mustPass || this.#domains.length === 0 || !isAddressParty(to)) return destinations;
    const isPublic = memberTest(this.#fleet.publicAddresses);
    const reachable = destinations.filter(({ endpoint }) => endpoint && isPublic(endpoint.member));
    return [...destinations, ...reachable.map((each) => ({ ...each, name: ANY_PATTERN }))];
  }

  /** Replaces `any` by one range for each protocol. */
  expand(ranges: readonly PortRange[]): readonly PortRange[] {
    const isAny = ranges.some(({ protocol }) => protocol === Protocol.ANY);
    return isAny ? this.#fleet.after.traffic : ranges;
  }

  /** Returns the indexes of the workloads that a selector or an id matches. */
  members(side: RuleSide, party: PartySpec): readonly number[] {
    const named = this.#positions.get(party.workload ?? "");
    if (named !== undefined) return [named];
    return this.profiles(side, party).flatMap((profile) => this.#byProfile.get(profile) ?? []);
  }

  #atAddresses(addresses: BitSet): Destination[] {
    const { classes } = this.#fleet;
    const endpointOf = (member: number) => ({ member, callers: classes.familyOf(member) });
    const outside = membersOf(addresses & this.#outside).map((member) => ({
      profile: undefined,
      workloads: [],
      endpoint: endpointOf(member),
      open: [],
      fromHost: [],
    }));
    const assigned = addresses & ~this.#outside;
    if (assigned === EMPTY) return outside;
    const isInside = memberTest(assigned);
    const inside = [...this.#byProfile].flatMap(([profile, positions]) =>
      [...Map.groupBy(positions, (at) => this.#fleet.endpointsOf(at))].flatMap(
        ([endpoints, some]) => {
          const live = some.filter((at) => this.#isHolder(at));
          return endpoints
            .filter(({ member }) => live.length > 0 && isInside(member))
            .flatMap(({ member }) => this.#split(profile, live, endpointOf(member)));
        },
      ),
    );
    return [...outside, ...inside];
  }

  #isHolder(at: number): boolean {
    const workload = this.#workloads[at];
    return workload !== undefined && routesOf(workload).length > 0;
  }

  /** Splits workloads into destinations with the same host. */
  #split(profile: number, positions: readonly number[], endpoint?: Endpoint): Destination[] {
    const all = positions.flatMap((at) => this.#workloads[at] ?? []);
    const { hosts } = this.#model;
    if (hosts.size === 0) {
      return [{ profile, workloads: all, endpoint, open: [], fromHost: [] }];
    }
    const hostOf = (workload?: WorkloadSpec) => hosts.get(workload?.id ?? "") ?? "";
    // Who reaches these depends on their own local addresses and published ports.
    const isApart = ({ id, local }: WorkloadSpec) => local !== undefined || this.#sites.has(id);
    const groups = Map.groupBy(all, (workload) =>
      JSON.stringify([hostOf(workload), isApart(workload) && workload.id]),
    );
    return Array.from(groups.values(), (workloads) => {
      const host = this.#workloads[this.#positions.get(hostOf(workloads[0])) ?? -1];
      const peers = host === undefined ? EMPTY : this.#addressesOf(host);
      const fromHost =
        peers === EMPTY ? [] : this.#fleet.everything.map((all) => ({ ...all, peers }));
      return { profile, workloads, endpoint, open: [], fromHost };
    });
  }
}

/** True for a party that is a prefix, a name or `outside`, and not a set of workloads. */
export function isAddressParty({ cidr, domain, outside }: PartySpec): boolean {
  return cidr !== undefined || domain !== undefined || outside === true;
}
