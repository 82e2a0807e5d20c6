/**
 * Says which ports may use a container's address until its port is known.
 * - A short job can end before it has been asked for its port, and the next container then gets its address while the
 *   job's rules still apply. So the port must be older than the list that named the job.
 * - A container that starts at the same moment can forge the address, and claim it. So the kernel must show the address
 *   behind the port. A sandbox such as gVisor shows none, and then each port without one will do.
 */
import { prefixMatcher } from "@ringwall/addresses";
import {
  type HostNetwork,
  type Link,
  type Netns,
  PORT_KINDS,
  readAddressesBehind,
} from "@ringwall/host-network";
import type { Bindings } from "../table/bindings.ts";
import type { Placement } from "./placements.ts";
import type { PortGuests } from "./port-guests.ts";

/** With more possible ports than this, the sets would grow with the square of the number of containers. */
const MAX_POSSIBLE_PORTS = 16;

/** A container with an address that has no placement. */
interface Newcomer {
  readonly run: string;
  readonly addresses: readonly string[];
  readonly unplaced: readonly string[];
  /** The ports of its bridges that have no guest, and are old enough. */
  readonly candidates: readonly Link[];
  readonly isOnlyBridged: boolean;
}

export class FirstPorts {
  /** By run, the indexes of the links that existed when it was first bound. */
  #byRun: ReadonlyMap<string, ReadonlySet<number>> = new Map();
  /** By run, the candidates that are not its ports. */
  #refused: ReadonlyMap<string, ReadonlySet<number>> = new Map();
  /** The possible ports of each container's address that has no placement. */
  possible: ReadonlyMap<string, readonly number[]> = new Map();

  async follow(
    guests: PortGuests,
    placements: readonly Placement[],
    host: HostNetwork,
    netns: Netns,
  ): Promise<void> {
    this.#noteAges(guests);
    const newcomers = this.#newcomers(guests.bindings, placements, host);
    const all = new Set(newcomers.flatMap(({ candidates }) => candidates));
    const behind = await readAddressesBehind(netns, [...all]);
    const isOnClosed = prefixMatcher(guests.closed);
    const refused = new Map<string, ReadonlySet<number>>();
    const possible = new Map<string, readonly number[]>();
    for (const { run, addresses, unplaced, candidates, isOnlyBridged } of newcomers) {
      const indexes = candidates.map(({ index }) => index);
      const own = indexes.filter((port) => behind.get(port)?.some((at) => addresses.includes(at)));
      // On an open bridge, nothing holds the first packets of a port that is about to get its carrier.
      const isOpen = !unplaced.every(isOnClosed);
      const isBlank = (port: number) => (behind.has(port) ? !behind.get(port)?.length : isOpen);
      const ports = own.length > 0 ? own : indexes.filter(isBlank);
      refused.set(run, new Set(indexes).difference(new Set(ports)));
      if (!this.#byRun.has(run) || !isOnlyBridged || ports.length > MAX_POSSIBLE_PORTS) continue;
      for (const address of unplaced) possible.set(address, ports);
    }
    this.#refused = refused;
    this.possible = possible;
  }

  /** False if this port is newer than the container, or has another one behind it. */
  mayHave(run: string, port: number): boolean {
    return this.#isOldEnough(run, port) && !this.#refused.get(run)?.has(port);
  }

  #isOldEnough(run: string, port: number): boolean {
    return this.#byRun.get(run)?.has(port) ?? true;
  }

  /** `links` has the indexes from a listing that began after the engine's list with these bindings was read. */
  #noteAges({ bindings, links, buildPorts }: PortGuests): void {
    const byRun = new Map<string, ReadonlySet<number>>();
    for (const [address, { run }] of bindings) {
      const port = buildPorts?.get(address);
      const possible = port === undefined ? links : new Set([port]);
      const first = run === undefined ? undefined : (this.#byRun.get(run) ?? possible);
      if (run !== undefined && first !== undefined) byRun.set(run, first);
    }
    this.#byRun = byRun;
  }

  #newcomers(
    bindings: Bindings,
    placements: readonly Placement[],
    { links, routes, bridges }: HostNetwork,
  ): Newcomer[] {
    const placed = new Set(placements.map(({ address }) => address));
    const owned = new Set(placements.map(({ port }) => port));
    const free = links.filter(({ index, kind }) => PORT_KINDS.includes(kind) && !owned.has(index));
    return [...Map.groupBy(bindings, ([, { run }]) => run)].flatMap(([run, entries]) => {
      const addresses = entries.map(([address]) => address);
      const unplaced = addresses.filter((address) => !placed.has(address));
      if (run === undefined || unplaced.length === 0) return [];
      // A container may send from each of its addresses on each of its networks.
      const own = addresses.map((address) => routes.lookUp(address)?.device ?? "");
      const candidates = free.filter(
        ({ index, master = "" }) => own.includes(master) && this.#isOldEnough(run, index),
      );
      const isOnlyBridged = own.every((name) => bridges.has(name));
      return { run, addresses, unplaced, candidates, isOnlyBridged };
    });
  }
}
