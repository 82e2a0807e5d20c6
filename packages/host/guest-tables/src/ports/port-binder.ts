/** Keeps track of which guest has which bridge port, and of those whose port is in doubt. */

import { prefixMatcher, toCidrs } from "@ringwall/addresses";
import {
  type HostNetwork,
  hostOnlyBridges,
  isGuestPort,
  type Link,
  type Netns,
} from "@ringwall/host-network";
import { peerSet } from "@ringwall/rendered";
import type { PortBinding } from "./binding-sets.ts";
import { FirstPorts } from "./first-ports.ts";
import { type Locations, type Whereabouts, whereabouts } from "./locate.ts";
import { type Claim, type Placement, Placements } from "./placements.ts";
import type { PortGuests } from "./port-guests.ts";

const MAY_FORGE = "so it may send from another workload's address";

export class PortBinder {
  readonly #netns: Netns;
  readonly #placements: Placements;
  readonly #firstPorts = new FirstPorts();
  /** Stays true while the table enforces, so that a bridge without ports causes no reloads. */
  #isBinding = false;
  #doubtful: readonly Claim[] = [];
  #others: { readonly inputs: readonly unknown[]; readonly cidrs: readonly string[] } | undefined;

  /** `inherited` are the placements in the table of an earlier process. */
  constructor(inherited: readonly Placement[], netns: Netns) {
    this.#netns = netns;
    this.#placements = new Placements(inherited);
  }

  get placements(): readonly Placement[] {
    return this.#placements.all;
  }

  /** Returns how the table must bind ports now. Undefined if it need not. */
  async follow(guests: PortGuests, host: HostNetwork): Promise<PortBinding | undefined> {
    const { bindings, isEnforcing } = guests;
    const { links } = host;
    this.#placements.prune(isEnforcing ? bindings : new Map(), host.links);
    const { all: placements } = this.#placements;
    await this.#firstPorts.follow(guests, placements, host, this.#netns);
    this.#isBinding =
      isEnforcing &&
      (this.#isBinding ||
        guests.closed.length + placements.length + this.#sought(guests, host).size > 0);
    if (!this.#isBinding) return undefined;
    const hostOnly = hostOnlyBridges(host);
    const bridges = new Map(links.map(({ index, master = "" }) => [index, master]));
    const isStrict = ({ address, port }: Placement) =>
      bindings.get(address)?.isPod || hostOnly.has(bridges.get(port) ?? "");
    const isShared = prefixMatcher(guests.shared);
    const closed = new Set(
      placements.flatMap(({ address, port }) => (bindings.get(address)?.isClosed ? port : [])),
    );
    const isOpen = ({ address, port, run }: Placement) =>
      run !== undefined && isShared(address) && !closed.has(port);
    return {
      placements,
      possible: this.#firstPorts.possible,
      // This table cannot match a bridge, so it guards only subnets that are known to be on a private one.
      guarded: guests.closed.filter(
        (subnet) => isShared(subnet) || hostOnly.has(host.routes.lookUp(subnet)?.device ?? ""),
      ),
      open: placements.filter(isOpen).map(({ port }) => port),
      placed: this.#placements.placed(bindings, host.links),
      others: this.#othersOf(guests, links),
      strict: placements.filter(isStrict).map(({ port }) => port),
      transit: links.flatMap(({ index, bridge, hasLocalPeer }) =>
        bridge && hasLocalPeer ? index : [],
      ),
      indexes: new Map(links.map(({ name, index }) => [name, index])),
    };
  }

  /** Grants the claims that are not in doubt. `shared` has the ports with several MAC addresses. */
  grant(
    claims: readonly Claim[],
    guests: PortGuests,
    host: HostNetwork,
    shared: ReadonlySet<number>,
  ): void {
    const sought = this.#sought(guests, host);
    const holders = new Map([...guests.bindings].filter(([address]) => sought.has(address)));
    // A container on two networks may announce each of its addresses on both.
    const isPlausible = ({ address, port }: Claim): boolean => {
      const run = holders.get(address)?.run;
      if (run === undefined) return true;
      const isOnItsBridge = sought.get(address)?.candidates.some(({ index }) => index === port);
      return isOnItsBridge === true && this.#firstPorts.mayHave(run, port);
    };
    this.#doubtful = this.#placements.grant(
      claims.filter(isPlausible),
      holders,
      host.links,
      shared,
    );
  }

  /** Returns where to ask for guests, and which ones may forge addresses. */
  locate(guests: PortGuests, host: HostNetwork): Locations {
    const sought = this.#sought(guests, host);
    const ports = new Map(host.links.map((link) => [link.index, link]));
    const owned = new Set(this.placements.map(({ port }) => port));
    const gaps = new Map<string, string>();
    for (const [address, { candidates }] of sought) {
      const claim = this.#doubtful.find((each) => each.address === address);
      const doubtful = claim && ports.get(claim.port);
      const unknown = candidates.find((link) => isGuestPort(link) && !owned.has(link.index));
      if (doubtful) {
        const detail = `${address} shares the bridge port ${doubtful.name} with other machines, ${MAY_FORGE}: give the guest a port of its own`;
        gaps.set(address, detail);
      } else if (unknown && guests.bindings.get(address)?.isPod) {
        gaps.set(address, `${address} does not answer on bridge ${unknown.bridge}, ${MAY_FORGE}`);
      }
    }
    for (const [address, own] of Map.groupBy(this.placements, ({ address }) => address)) {
      const [first, ...rest] = own.flatMap(({ port }) => ports.get(port) ?? []);
      const rival = rest.find(({ bridge }) => bridge !== undefined && bridge === first?.bridge);
      if (first === undefined || rival === undefined) continue;
      const detail = `${address} answers on the bridge ports ${first.name} and ${rival.name}, so another guest may be using it: restart the guest that should not have it`;
      gaps.set(address, detail);
    }
    return { targets: [...sought.values()].flatMap(({ targets }) => targets), gaps };
  }

  /** A guest from a file without a policy may still be on another host, and answer through the uplink. */
  #sought(
    { bindings, isEnforcing }: PortGuests,
    { links, routes }: HostNetwork,
  ): Map<string, Whereabouts> {
    const sought = new Map<string, Whereabouts>();
    if (!isEnforcing) return sought;
    const placed = this.#placements.placed(bindings, links);
    const find = whereabouts(links, routes);
    for (const [address, { isPod, isWaiting, run }] of bindings) {
      if (placed.has(address) || (isWaiting && !isPod && run === undefined)) continue;
      const where = find(address);
      if (where.candidates.length > 0) sought.set(address, where);
    }
    return sought;
  }

  /** Returns the same list for the same addresses, because a large one is costly to compile. */
  #othersOf({ others }: PortGuests, links: readonly Link[]): readonly string[] {
    // A virtual address on a dummy or loopback interface is often a guest's too.
    const own = links
      .filter(({ name, kind }) => name !== "lo" && kind !== "dummy")
      .flatMap(({ kind, addresses = [] }) =>
        addresses.filter((each) => each.isGlobal || kind === "bridge"),
      )
      .map(({ address }) => address);
    const inputs = [others, own.join()];
    if (!this.#others?.inputs.every((input, at) => input === inputs[at])) {
      this.#others = { inputs, cidrs: peerSet([...others, ...toCidrs(own)]) };
    }
    return this.#others.cidrs;
  }
}
