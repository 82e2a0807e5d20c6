/** Decides which bridge port belongs to which guest. */
import { isGuestPort, type Link } from "@ringwall/host-network";
import type { Bindings } from "../table/bindings.ts";

/** A bound address that a port has announced by ARP or neighbour discovery. */
export interface Claim {
  /** The index of the port. */
  readonly port: number;
  readonly mac: string;
  readonly address: string;
}

/** A claim that was granted. It makes the whole port the holder's. */
export interface Placement extends Claim {
  readonly holder: string;
  /** The run of the container that had the address at that time. */
  readonly run?: string | undefined;
}

/**
 * The first port that claims a guest's address becomes that guest's, and stays so until the port or the
 * address is gone. A pod is asked before its first container starts, so it cannot lie. A container keeps
 * even a port that is gone until the engine lists a new run, because a new port is another container.
 */
export class Placements {
  #all: readonly Placement[];
  /**
   * By holder and address, the port that it has lost. Only a newer port can be its next one. An older one
   * belongs to a neighbour, or is the uplink behind which the guest now runs.
   */
  readonly #lostPorts = new Map<string, { readonly holder: string; readonly port: number }>();

  constructor(inherited: readonly Placement[] = []) {
    this.#all = inherited;
  }

  get all(): readonly Placement[] {
    return this.#all;
  }

  /** Forgets the ports and the addresses that are gone. */
  prune(bindings: Bindings, links: readonly Link[]): void {
    const ports = new Set(links.flatMap(({ index, master }) => (master ? index : [])));
    for (const { address, holder, port, run } of this.#all) {
      if (run === undefined && !ports.has(port)) this.#lostPorts.set(address, { holder, port });
    }
    for (const [address, { holder }] of this.#lostPorts) {
      if (bindings.get(address)?.holder !== holder) this.#lostPorts.delete(address);
    }
    this.#all = this.#all.filter(({ address, holder, port, run }) => {
      const binding = bindings.get(address);
      if (binding?.holder !== holder || binding.run !== run) return false;
      return run !== undefined || ports.has(port);
    });
  }

  /**
   * Returns the addresses that no other port may use. A pod has only one interface. A VM may have more,
   * and may come back on another port while its former one has no carrier.
   */
  placed(bindings: Bindings, links: readonly Link[]): Set<string> {
    const idle = new Set(links.flatMap(({ index, bridge }) => (bridge ? [] : index)));
    const holders = new Set(this.#all.map(({ holder }) => holder));
    return new Set([
      ...this.#all.flatMap(({ address, port, run }) =>
        run === undefined && idle.has(port) ? [] : address,
      ),
      ...[...bindings].flatMap(([address, { holder, isPod }]) =>
        isPod && holders.has(holder) ? address : [],
      ),
    ]);
  }

  /**
   * Grants the claims for the addresses in `sought`, which has the binding of each. Returns the claims that
   * stay in doubt: their port claims several guests, or is in `shared`, and so may be an uplink.
   */
  grant(
    claims: readonly Claim[],
    sought: ReadonlyMap<string, Pick<Placement, "holder" | "run">>,
    links: readonly Link[],
    shared: ReadonlySet<number>,
  ): Claim[] {
    const ports = new Set(links.filter(isGuestPort).map(({ index }) => index));
    const owners = new Map(this.#all.map(({ port, holder }) => [port, holder]));
    let open = claims.flatMap((claim): Placement | [] => {
      const { address, port } = claim;
      const { holder, run } = sought.get(address) ?? {};
      const isPossible = ports.has(port) && port >= (this.#lostPorts.get(address)?.port ?? 0);
      return holder && isPossible && (owners.get(port) ?? holder) === holder
        ? { ...claim, holder, ...(run !== undefined && { run }) }
        : [];
    });
    for (;;) {
      const isClear = ([port, own]: [number, Placement[]]) =>
        new Set(own.map(({ holder }) => holder)).size === 1 &&
        (owners.has(port) || !shared.has(port));
      const clear = [...Map.groupBy(open, ({ port }) => port)]
        .filter(isClear)
        .flatMap(([, own]) => own);
      if (clear.length === 0) return open;
      const granted = new Set(clear.map(({ address }) => address));
      const distinct = new Map(clear.map((each) => [`${each.port} ${each.address}`, each]));
      this.#all = [
        ...this.#all.filter(({ address }) => !granted.has(address)),
        ...distinct.values(),
      ];
      // A port that has also claimed a neighbour's address is now left with its own.
      open = open.filter(({ address }) => !granted.has(address));
    }
  }
}
