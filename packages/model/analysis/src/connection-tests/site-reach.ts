/** How local addresses and published ports change who reaches a test's destinations. */
import {
  containsTraffic,
  isWildcardAddress,
  siteOf,
  visibleAddresses,
  type WorkloadSpec,
} from "@ringwall/policy";
import { compareRules, decide } from "@ringwall/rendered/decide";
import { RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import { hostRoute, privateRoutesOf, routesOf } from "../connections/address-classes.ts";
import { type BitSet, bitSet, EMPTY, memberTest } from "../connections/bit-set.ts";
import type { ComparedFleet } from "../connections/compared-fleet.ts";
import { ANY_PATTERN } from "../connections/conditions.ts";
import { allowedPeers, type Grant } from "../connections/grants.ts";
import type { RuleSide } from "../connections/rule-side.ts";
import type { FleetModel } from "../fleet/fleet-model.ts";
import { dialledBy, type PublishedSocket } from "../fleet/published-sockets.ts";
import type { Destination } from "./test-parties.ts";
import type { Undenied } from "./undenied.ts";
import type { Check } from "./violations.ts";

/** A published port at one address of a host. */
interface Socket extends PublishedSocket {
  /** The class of the host's address. */
  readonly member: number;
  /** The container's own classes, unless another shares them. It always reaches itself. */
  readonly itself: BitSet;
  /** True if the container is masqueraded. */
  readonly isLocal: boolean;
}

/** What a destination's rules and those of its callers allow, if they call it directly. */
interface DirectCalls {
  /** What the destination accepts, and the part of that which callers can send. */
  readonly accepted: readonly Grant[];
  readonly passing: readonly Grant[];
  /** Returns the part of `grants` that callers can send to an address class. */
  send(grants: readonly Grant[], member: number): readonly Grant[];
  readonly undenied: Undenied;
}

/** It changes nothing in a fleet without local addresses, or with the model of the rules alone. */
export class SiteReach {
  readonly #fleet: ComparedFleet;
  readonly #localOn: ReadonlyMap<string, BitSet>;
  readonly #local: BitSet;
  /** The addresses of each such host and of all its guests. */
  readonly #callersOn = new Map<string, BitSet>();
  readonly #sockets = new Map<string, readonly Socket[]>();
  readonly #profiles = new Map<string, number>();
  /** For each host with local addresses, the classes of its private bridges' addresses, by route. */
  readonly #bridges = new Map<string, ReadonlyMap<string, readonly number[]>>();

  constructor(fleet: ComparedFleet, workloads: readonly WorkloadSpec[], model: FleetModel) {
    const { classes, profileOf } = fleet;
    this.#fleet = fleet;
    this.#localOn = classes.localBySite();
    this.#local = [...this.#localOn.values()].reduce((all, each) => all | each, EMPTY);
    const classesOf = (addresses: readonly string[]) =>
      addresses.flatMap((each) => classes.ofAddress(hostRoute(each) ?? each));
    const involved = [...workloads.entries()].filter(
      ([, spec]) => this.#localOn.has(siteOf(spec)) || model.publishers.has(siteOf(spec)),
    );
    for (const [site, members] of Map.groupBy(involved, ([, spec]) => siteOf(spec))) {
      for (const [at, { id }] of members) this.#profiles.set(id, profileOf[at] ?? 0);
      const visible = members.flatMap(([, spec]) =>
        visibleAddresses(spec).filter((each) => !spec.bridgeAddresses?.includes(each)),
      );
      const local = this.#localOn.get(site) ?? EMPTY;
      this.#callersOn.set(site, local | bitSet(classesOf(visible), classes.size));
      const profile = this.#profiles.get(site) ?? 0;
      const bridges = new Map(
        members
          .flatMap(([, spec]) => (local === EMPTY ? [] : privateRoutesOf(spec)))
          .map((route) => [route, classes.ofFormer(route, profile)]),
      );
      this.#bridges.set(site, bridges);
      const sockets = model.socketsOn(site).flatMap((socket) => {
        const assigned = model
          .find(socket.container)
          .flatMap((spec) => routesOf(spec).flatMap((route) => classes.ofAssigned(spec, route)));
        const own = bitSet(assigned, classes.size);
        const itself = classes.localGuestsIn(own).join() === socket.container ? own : EMPTY;
        const isLocal = model.find(socket.container).some(({ local }) => local);
        const routes = socket.bridgeRoute ? [socket.bridgeRoute] : socket.routes;
        const found = bridges.get(socket.bridgeRoute ?? "") ?? classesOf(routes);
        return found.map((member) => ({ ...socket, member, itself, isLocal }));
      });
      this.#sockets.set(site, sockets);
    }
  }

  /** Returns other hosts' local addresses, from which a destination never gets a packet. */
  foreignTo({ workloads: [called] }: Destination): BitSet {
    if (called === undefined || this.#local === EMPTY) return EMPTY;
    return this.#local & ~(this.#localOn.get(siteOf(called)) ?? EMPTY);
  }

  /**
   * For a check that must pass, spares the callers that have a destination on their own host from
   * reaching other hosts' containers that do not publish the port. Each copy of a stack calls its own.
   */
  withOwnCopies(destinations: readonly Destination[], { ranges }: Check): readonly Destination[] {
    if (this.#local === EMPTY) return destinations;
    const callersAt = (spec: WorkloadSpec) => this.#callersOn.get(siteOf(spec)) ?? EMPTY;
    const served = destinations
      .flatMap(({ workloads }) => workloads.filter(isContainer))
      .reduce((all, each) => all | callersAt(each), EMPTY);
    return destinations.map((destination) => {
      const [called] = destination.workloads;
      if (called === undefined || !isContainer(called)) return destination;
      const isPublished = this.#socketsOf(called).some(({ protocol, port }) =>
        containsTraffic(ranges, protocol, port),
      );
      return isPublished ? destination : { ...destination, ignored: served & ~callersAt(called) };
    });
  }

  /** For a denial, adds the addresses of a host's private bridges, at which its own guests can call it. */
  withBridges(destinations: readonly Destination[]): readonly Destination[] {
    const { classes } = this.#fleet;
    const byAddress = destinations.filter(({ endpoint }) => endpoint !== undefined);
    const hosts = new Map(byAddress.map((each) => [each.workloads[0]?.id ?? "", each]));
    const atBridges = [...hosts].flatMap(([host, destination]) =>
      [...(this.#bridges.get(host)?.values() ?? [])].flat().map((member) => {
        const callers = (this.#callersOn.get(host) ?? EMPTY) & classes.familyOf(member);
        return { ...destination, endpoint: { member, callers } };
      }),
    );
    return [...destinations, ...atBridges];
  }

  /** Returns the connections that reach a destination, with those through published ports. */
  passing(rules: RuleSide, destination: Destination, direct: DirectCalls): readonly Grant[] {
    const { classes } = this.#fleet;
    const { workloads, endpoint } = destination;
    const [called] = workloads;
    if (called === undefined || !this.#callersOn.has(siteOf(called))) return direct.passing;
    const host = siteOf(called);
    // The alternatives to a socket are those for the port that the test names.
    const through = (
      socket: Socket,
      accepted: readonly Grant[],
      all: readonly Socket[],
      named: "port" | "hostPort",
    ) => {
      const alike = all.filter(
        (each) => each.protocol === socket.protocol && each[named] === socket[named],
      );
      return this.#through(rules, host, socket, accepted, alike, direct);
    };
    if (called.id === host) {
      const sockets = (this.#sockets.get(host) ?? []).filter(
        ({ member, hostAddress }) =>
          endpoint === undefined ||
          (isWildcardAddress(hostAddress)
            ? classes.familyOf(member) === classes.familyOf(endpoint.member)
            : member === endpoint.member),
      );
      return [
        ...sockets
          .filter(({ bridgeRoute }) => endpoint || !bridgeRoute)
          .reduce(withoutPort, direct.passing),
        ...sockets.flatMap((socket) => {
          const profile = this.#profiles.get(socket.container) ?? 0;
          const accepted = rules.into(profile, ANY_PATTERN);
          const left = socket.isLocal ? direct.undenied(accepted, profile) : accepted;
          return through(socket, left, sockets, "hostPort");
        }),
      ];
    }
    if (!isContainer(called)) return direct.passing;
    const near = this.#callersOn.get(host) ?? EMPTY;
    const isLocal = endpoint
      ? memberTest(this.#local)(endpoint.member)
      : visibleAddresses(called).length === 0;
    const sockets = this.#socketsOf(called);
    return [
      ...direct.passing.map((grant) => (isLocal ? { ...grant, peers: grant.peers & near } : grant)),
      ...sockets.flatMap((socket) =>
        through(socket, direct.accepted, sockets, "port").map((grant) => ({
          ...grant,
          start: socket.port,
          end: socket.port,
          peers: grant.peers & ~near,
        })),
      ),
    ];
  }

  #socketsOf(container: WorkloadSpec): readonly Socket[] {
    const sockets = this.#sockets.get(siteOf(container)) ?? [];
    return sockets.filter((each) => each.container === container.id && !each.bridgeRoute);
  }

  /** Returns the calls to a host's port that its admin tier, the container and the callers allow. */
  #through(
    rules: RuleSide,
    host: string,
    socket: Socket,
    accepted: readonly Grant[],
    siblings: readonly Socket[],
    direct: DirectCalls,
  ): readonly Grant[] {
    const { classes } = this.#fleet;
    const { protocol, hostPort, port, member } = socket;
    const isNear = (each: Socket) => each.bridgeRoute !== undefined;
    const open = isNear(socket) ? siblings : siblings.filter((each) => !isNear(each));
    const dialling = ([4, 6] as const)
      .filter((version) => dialledBy([version], open).includes(socket))
      .reduce((all, version) => all | classes.inFamily(version), EMPTY);
    const inReach = isNear(socket) ? (this.#callersOn.get(host) ?? EMPTY) : classes.all;
    const callers = (allowedPeers(accepted, protocol, port) | socket.itself) & dialling & inReach;
    const direction = RuleDirection.INBOUND;
    const admin = rules
      .rulesOf(this.#profiles.get(host) ?? 0, direction)
      .filter(({ tier }) => tier === RuleTier.ADMIN)
      .sort(compareRules);
    const { steps } = decide(admin, { direction, protocol, port: hostPort }, callers, (rule) =>
      rules.rules.peersOf(rule),
    );
    const peers = steps.reduce(
      (left, step) => (step.rule.action === RuleAction.DENY ? left & ~step.peers : left),
      callers,
    );
    const calls = [{ protocol, start: hostPort, end: hostPort, peers }];
    return direct.send(direct.undenied(calls, this.#profiles.get(host) ?? 0, "admin"), member);
  }
}

function isContainer({ local }: WorkloadSpec): boolean {
  return local?.mayBeRouted === false;
}

function withoutPort(grants: readonly Grant[], { protocol, hostPort }: Socket): readonly Grant[] {
  return grants.flatMap((grant) => {
    if (grant.protocol !== protocol || hostPort < grant.start || hostPort > grant.end) return grant;
    const parts = [
      { ...grant, end: hostPort - 1 },
      { ...grant, start: hostPort + 1 },
    ];
    return parts.filter(({ start, end }) => start <= end);
  });
}
