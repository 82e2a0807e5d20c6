/** The connections of a test that guests make differently from what the rules say. */

import { isIpv6 } from "@ringwall/addresses";
import {
  type Configuration,
  type ConnectionTestSpec,
  containsCidr,
  type MaskedSender,
  type Quarantine,
  type WorkloadSpec,
} from "@ringwall/policy";
import { hostRoute, routesOf } from "../connections/address-classes.ts";
import { type BitSet, bitSet, EMPTY, membersOf, memberTest } from "../connections/bit-set.ts";
import type { ComparedFleet } from "../connections/compared-fleet.ts";
import { NamedDenials } from "../connections/named-denials.ts";
import { agentDoubt } from "../fleet/agent-doubt.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import { isBypassed, masqueradedRoutes } from "../fleet/guest-report.ts";
import { hostQuarantineOf } from "../fleet/quarantine-effects.ts";
import {
  type Destination,
  isAddressParty,
  type SourceGroup,
  type TestParties,
} from "./test-parties.ts";

/** Why a test fails that the rules alone pass. */
export interface GuestCause {
  /** Only `not-enforced` also concerns hosts. */
  readonly kind: "not-filtered" | "masquerade" | "host-quarantined" | "not-enforced";
  /** The guests, if they are the sources. Otherwise they are the destinations. */
  readonly sources?: readonly string[];
}

/** Some more connections that an assertion must hold for. */
export interface GuestCase {
  /** Undefined for the test's ordinary sources. */
  readonly group?: SourceGroup;
  readonly destinations: readonly Destination[];
  /** False if the guests' gaps do not concern the connections from `callers` to a workload. */
  readonly concerns: (callers: BitSet, called: WorkloadSpec) => boolean;
  /** Names the cause, given the connections for which the assertion fails. */
  readonly causeOf: (callers: BitSet, called: WorkloadSpec | undefined) => GuestCause;
}

interface Guest {
  readonly id: string;
  readonly workload: WorkloadSpec;
  readonly profile: number;
  /** The source addresses that its destinations see. Empty if they are unknown. */
  readonly routes: readonly string[];
  /** Set if its host applies denials that name it. */
  readonly sender?: MaskedSender | undefined;
}

/** Finds the cases of one fleet. Guests are grouped by profile, so they need no address classes. */
export class GuestCases {
  readonly #fleet: ComparedFleet;
  readonly #parties: TestParties;
  readonly #model: FleetModel;
  readonly #workloads: readonly WorkloadSpec[];
  readonly #unfiltered = new Map<string, Guest>();
  readonly #unenforced = new Map<string, Guest>();
  readonly #masqueraded: Guest[] = [];
  readonly #cutOff = new Map<string, Guest & { readonly quarantine: Quarantine }>();
  /** Cache of `#peersIn`. Most destinations fail a test for the same callers. */
  readonly #peers = new Map<BitSet, readonly string[]>();

  constructor(
    configuration: Configuration,
    workloads: readonly WorkloadSpec[],
    model: FleetModel,
    fleet: ComparedFleet,
    parties: TestParties,
    unenforced: ReadonlyMap<string, unknown>,
  ) {
    this.#fleet = fleet;
    this.#parties = parties;
    this.#model = model;
    this.#workloads = workloads;
    const denials = new NamedDenials(configuration, model.hosts.size === 0 ? [] : workloads);
    for (const [at, workload] of workloads.entries()) {
      const { id } = workload;
      const host = model.hosts.get(id);
      if (host === undefined && !unenforced.has(id)) continue;
      const report = model.guests.get(id);
      const routes = [...routesOf(workload), ...(report?.lostRoutes ?? [])];
      const guest = { id, workload, profile: fleet.profileOf[at] ?? 0, routes };
      if (unenforced.has(id)) this.#unenforced.set(id, guest);
      if (host === undefined) continue;
      const quarantine = hostQuarantineOf(configuration, model, id);
      const outer = model.outerRoutes(host, masqueradedRoutes(report));
      // A guest in another mode claims no protection, and is tested as if it had it.
      if (model.isUnfiltered(id) && fleet.modes[at] === "enforced") this.#unfiltered.set(id, guest);
      if (quarantine !== undefined) this.#cutOff.set(id, { ...guest, quarantine });
      if (outer.length === 0) continue;
      const isInDoubt = model.isUnfiltered(id) || (unenforced.has(id) && agentDoubt(model, id));
      this.#masqueraded.push({
        ...guest,
        routes: outer,
        sender: isInDoubt ? undefined : denials.sender(id),
      });
    }
  }

  /** Returns the cases for a test's `allowed` (`mustPass`) or `denied` assertions. */
  of(
    test: ConnectionTestSpec,
    destinations: readonly Destination[],
    mustPass: boolean,
  ): GuestCase[] {
    if (this.#unfiltered.size + this.#masqueraded.length + this.#cutOff.size === 0) return [];
    const isSource = this.#sourceTest(test);
    const special = mustPass
      ? this.#closed(destinations)
      : this.#open(test, destinations, this.#unfiltered);
    const kind = mustPass ? "host-quarantined" : "not-filtered";
    const unfiltered = [...this.#unfiltered.values()].filter(
      // A guest without any known address may just be stopped, and then needs no access.
      (guest) => isSource(guest) && (!mustPass || guest.routes.length > 0),
    );
    const cutOff = [...this.#cutOff.values()].filter(
      (guest) => mustPass && isSource(guest) && guest.routes.length > 0,
    );
    const masqueraded = this.#masqueraded.filter(isSource);
    return [
      {
        destinations: special,
        concerns: (callers, { id }) => mustPass || this.#isOpenTo(id, this.#peersIn(callers)),
        causeOf: () => ({ kind }),
      },
      ...this.#from(
        "not-filtered",
        unfiltered,
        mustPass ? destinations : [...destinations, ...special],
      ),
      ...[...Map.groupBy(cutOff, ({ quarantine }) => quarantine)].flatMap(([quarantine, guests]) =>
        this.#from("host-quarantined", guests, this.#behind(quarantine, destinations)),
      ),
      ...this.#from("masquerade", masqueraded, this.#beyondNat(masqueraded, destinations)),
    ];
  }

  /**
   * Returns the cases in which a denial depends on a workload that does not enforce its rules: first those
   * in which the other end's rules count, and then those in which neither end's do.
   */
  unenforced(test: ConnectionTestSpec, destinations: readonly Destination[]): GuestCase[][] {
    if (this.#unenforced.size === 0) return [];
    const isSource = this.#sourceTest(test);
    const [sources = [], unfiltered = []] = [this.#unenforced, this.#unfiltered].map((guests) =>
      this.#fleet.hasOutbound ? [...guests.values()].filter(isSource) : [],
    );
    const open = this.#open(test, destinations, this.#unenforced);
    const bypassed = this.#open(test, destinations, this.#unfiltered);
    const kind = "not-enforced";
    // A guest's host applies only the denials of an enforced receiver.
    const masqueraded = this.#masqueraded.filter(isSource);
    const asHosts = this.#from("masquerade", masqueraded, this.#beyondNat(masqueraded, open));
    return [
      [
        ...asHosts.map((each): GuestCase => ({ ...each, causeOf: () => ({ kind }) })),
        { destinations: open, concerns: () => true, causeOf: () => ({ kind }) },
        ...this.#from(kind, sources, destinations),
      ],
      [
        ...this.#from(kind, sources, [...open, ...bypassed]),
        ...this.#from("not-filtered", unfiltered, open),
      ],
    ];
  }

  #sourceTest({ from }: ConnectionTestSpec): (guest: Guest) => boolean {
    const { after, classes } = this.#fleet;
    if (!isAddressParty(from)) {
      const members = this.#parties.members(after, from);
      const ids = new Set(
        members.map((at) => this.#model.networkOwnerOf(this.#workloads[at]?.id ?? "")),
      );
      return ({ id }) => ids.has(id);
    }
    const isInside = memberTest(this.#parties.addresses(after, from));
    return ({ workload }) =>
      routesOf(workload).some((route) => classes.ofAssigned(workload, route).some(isInside));
  }

  #from(
    kind: GuestCause["kind"],
    guests: readonly Guest[],
    destinations: readonly Destination[],
  ): GuestCase[] {
    const profileOf = ({ id, profile }: Guest) =>
      kind === "not-enforced" || this.#unfiltered.has(id) ? undefined : profile;
    const byRules = Map.groupBy(guests, (each) => (each.sender ? each.id : profileOf(each)));
    return Array.from(byRules.values(), (some) => ({
      group: {
        profile: some[0] && profileOf(some[0]),
        sender: some[0]?.sender,
        callers: this.#classesOf(some),
      },
      destinations,
      concerns: (callers, called) => some.some(this.#callerTest(kind, callers, called)),
      causeOf: (callers, called) => ({
        kind,
        sources: some.filter(this.#callerTest(kind, callers, called)).map(({ id }) => id),
      }),
    }));
  }

  /** Returns a test for the guests among `callers` whose gap concerns their calls to `called`. */
  #callerTest(
    kind: GuestCause["kind"],
    callers: BitSet,
    called: WorkloadSpec | undefined,
  ): (guest: Guest) => boolean {
    const { guests, hosts } = this.#model;
    const isInside = memberTest(callers);
    const peers = called === undefined ? [] : routesOf(called);
    return ({ id, workload, routes }) => {
      const calling = routes.filter((each) =>
        this.#fleet.classes.ofAssigned(workload, each).some(isInside),
      );
      if (id === called?.id || (routes.length > 0 && calling.length === 0)) return false;
      if (kind === "not-filtered") return this.#isOpenTo(id, peers);
      if (kind === "host-quarantined" || kind === "not-enforced") return true;
      const hidden = hosts.get(id) === called?.id ? [] : masqueradedRoutes(guests.get(id), peers);
      return hidden.some((route) => calling.some((outer) => isIpv6(outer) === isIpv6(route)));
    };
  }

  #isOpenTo(id: string, peers: readonly string[]): boolean {
    const report = this.#model.guests.get(id);
    return report?.hasOtherAddresses === true || isBypassed(report, peers);
  }

  #peersIn(callers: BitSet): readonly string[] {
    const known = this.#peers.get(callers);
    if (known !== undefined) return known;
    const { addresses, prefixes } = this.#fleet.classes.callers(callers);
    const peers = [
      ...addresses.flatMap((each) => hostRoute(each) ?? []),
      ...prefixes.map(({ prefix }) => prefix),
    ];
    this.#peers.set(callers, peers);
    return peers;
  }

  /** A guest without a known address can have any address outside the fleet. */
  #classesOf(guests: readonly Guest[]): BitSet {
    const { classes } = this.#fleet;
    const members = guests.flatMap(({ workload, routes }) =>
      routes.flatMap((each) => classes.ofAssigned(workload, each)),
    );
    const isUnknown = guests.some(({ routes }) => routes.length === 0);
    return bitSet(members, classes.size) | (isUnknown ? classes.unassignedIn(classes.all) : EMPTY);
  }

  /** Returns the destinations that accept everything, because they are among `unfiltered`. */
  #open(
    { to }: ConnectionTestSpec,
    destinations: readonly Destination[],
    unfiltered: ReadonlyMap<string, Guest>,
  ): Destination[] {
    const { classes, everything } = this.#fleet;
    return destinations.flatMap((destination) => {
      const workloads = destination.workloads.filter(({ id }) => unfiltered.has(id));
      if (workloads.length === 0) return [];
      const open = { ...destination, workloads, open: everything };
      if (destination.endpoint === undefined || isAddressParty(to)) return [open];
      const guests = workloads.flatMap(({ id }) => unfiltered.get(id) ?? []);
      return membersOf(this.#classesOf(guests)).map((member) => ({
        ...open,
        endpoint: { member, callers: classes.familyOf(member) },
      }));
    });
  }

  /** Returns the destinations on quarantined hosts. The workloads of one destination share a host. */
  #closed(destinations: readonly Destination[]): Destination[] {
    return destinations.flatMap((destination) => {
      const workloads = destination.workloads.filter(({ id }) => this.#cutOff.has(id));
      const guest = this.#cutOff.get(workloads[0]?.id ?? "");
      return guest ? this.#behind(guest.quarantine, [{ ...destination, workloads }]) : [];
    });
  }

  #behind({ allowedPrefixes }: Quarantine, destinations: readonly Destination[]): Destination[] {
    const { peers } = this.#fleet.after;
    const forwarded = allowedPrefixes.reduce((set, each) => set | peers.inPrefix(each), EMPTY);
    return destinations.map((destination) => ({ ...destination, forwarded }));
  }

  /**
   * Returns the workloads that may see a host in place of one of the guests, and ignores callers on
   * their own host. Prefixes that every guest exempts are removed here, to avoid trying each pair.
   */
  #beyondNat(guests: readonly Guest[], destinations: readonly Destination[]): Destination[] {
    if (guests.length === 0) return [];
    const all = guests.flatMap(({ id }) => this.#model.guests.get(id)?.masquerades ?? []);
    const [v4, v6] = ["0.0.0.0/0", "::/0"].map((whole) => {
      const some = all.filter(({ route }) => isIpv6(route) === isIpv6(whole));
      return (some[0]?.exempt ?? [whole]).filter((prefix) =>
        some.every(({ exempt }) => exempt.includes(prefix)),
      );
    });
    const isExempt = (route: string) =>
      (isIpv6(route) ? v6 : v4)?.some((prefix) => containsCidr(prefix, route));
    return destinations.flatMap((each) => {
      const workloads = each.workloads.filter((called) => !routesOf(called).every(isExempt));
      return workloads.length === 0
        ? []
        : {
            ...each,
            workloads,
            ignored: (each.fromHost[0]?.peers ?? EMPTY) | (each.ignored ?? EMPTY),
          };
    });
  }
}
