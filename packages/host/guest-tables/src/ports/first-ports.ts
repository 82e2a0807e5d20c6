/**
 * Keeps a container's address from its successor until the container's port is known. A short job can end before
 * it has been asked for its port, and the next container then gets its address while the job's rules still apply.
 * That container's port is newer than the list that named the job, so only the older ports may use the address.
 */
import { type HostNetwork, PORT_KINDS } from "@ringwall/host-network";
import type { Bindings } from "../table/bindings.ts";
import type { Placement } from "./placements.ts";
import type { PortGuests } from "./port-guests.ts";

/** With more possible ports than this, the sets would grow with the square of the number of containers. */
const MAX_POSSIBLE_PORTS = 16;

export class FirstPorts {
  /** By run, the indexes of the links that existed when it was first bound. */
  #byRun: ReadonlyMap<string, ReadonlySet<number>> = new Map();

  /** `links` has the indexes from a listing that began after the engine's list with these bindings was read. */
  follow({ bindings, links, buildPorts }: PortGuests): void {
    const byRun = new Map<string, ReadonlySet<number>>();
    for (const [address, { run }] of bindings) {
      const port = buildPorts?.get(address);
      const possible = port === undefined ? links : new Set([port]);
      const first = run === undefined ? undefined : (this.#byRun.get(run) ?? possible);
      if (run !== undefined && first !== undefined) byRun.set(run, first);
    }
    this.#byRun = byRun;
  }

  /** False if this port is newer than the container. */
  mayHave(run: string, port: number): boolean {
    return this.#byRun.get(run)?.has(port) ?? true;
  }

  /** Returns the possible ports of each container's address that has no placement. */
  possiblePorts(
    bindings: Bindings,
    placements: readonly Placement[],
    { links, routes, bridges }: HostNetwork,
  ): Map<string, number[]> {
    const placed = new Set(placements.map(({ address }) => address));
    const owned = new Set(placements.map(({ port }) => port));
    const free = links.filter(({ index, kind }) => PORT_KINDS.includes(kind) && !owned.has(index));
    const bridgeOf = (address: string): string => routes.lookUp(address)?.device ?? "";
    const possible = new Map<string, number[]>();
    for (const [run, entries] of Map.groupBy([...bindings], ([, binding]) => binding.run)) {
      const addresses = entries.map(([address]) => address);
      const unplaced = addresses.filter((address) => !placed.has(address));
      if (run === undefined || !this.#byRun.has(run) || unplaced.length === 0) continue;
      // A container may send from each of its addresses on each of its networks.
      const own = addresses.map(bridgeOf);
      if (!own.every((name) => bridges.has(name))) continue;
      const ports = free
        .filter(({ index, master = "" }) => own.includes(master) && this.mayHave(run, index))
        .map(({ index }) => index);
      if (ports.length <= MAX_POSSIBLE_PORTS)
        for (const address of unplaced) possible.set(address, ports);
    }
    return possible;
  }
}
