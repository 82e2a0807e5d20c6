import type { LocalGuest, Locality } from "@ringwall/agent";

/** Where a guest runs, and what it serves. */
export interface Placement
  extends Pick<
    LocalGuest,
    | "workload"
    | "addresses"
    | "instance"
    | "serving"
    | "servingAddresses"
    | "container"
    | "localAddresses"
    | "publishedPorts"
  > {
  /** The addresses of which the agent cannot tell now whether they are local. */
  readonly undecidedAddresses?: readonly string[];
  /** True if its containers have stopped. One that runs may have no address either. */
  readonly isStopped?: boolean;
}

/** Says for each address whether other machines see it. Never rejects. */
export type FindLocalities = (
  addresses: readonly string[],
) => Promise<ReadonlyMap<string, Locality>>;

const RECHECK_INTERVAL_MS = 30_000;

interface Listed {
  readonly placement: Placement;
  /** The localities with which the guest was last passed on. Undefined while it waits. */
  passed?: string;
}

/**
 * Adds the local addresses to the guests of a guests file. A guest with a new address waits for the
 * search, because other hosts must not allow a local address even for a moment.
 */
export class GuestLocator {
  readonly #find: FindLocalities;
  readonly #located: (placement: Placement) => void;
  readonly #guests = new Map<string, Listed>();
  readonly #timer: NodeJS.Timeout;
  #found: ReadonlyMap<string, Locality> = new Map();
  #search: "idle" | "running" | "outdated" = "idle";

  constructor(find: FindLocalities, located: (placement: Placement) => void) {
    this.#find = find;
    this.#located = located;
    this.#timer = setInterval(() => this.recheck(), RECHECK_INTERVAL_MS).unref();
  }

  /** Takes a guest that has changed. A container's engine and a pod's cluster know better. */
  set(placement: Placement): void {
    const { workload, addresses, container, instance } = placement;
    if (addresses.length === 0 || container !== undefined || instance) {
      this.#guests.delete(workload);
      this.#located(placement);
      return;
    }
    const guest: Listed = { placement };
    this.#guests.set(workload, guest);
    this.#passOn(guest);
    if (guest.passed === undefined) this.recheck();
  }

  /** Searches again, because the host's links or NAT rules may have changed. */
  recheck(): void {
    if (this.#search === "idle") void this.#keepSearching();
    else this.#search = "outdated";
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#guests.clear();
  }

  async #keepSearching(): Promise<void> {
    this.#search = "outdated";
    // Let the rest of the file's guests arrive.
    await Promise.resolve();
    while (this.#search === "outdated") {
      this.#search = "running";
      const addresses = [...this.#guests.values()].flatMap(({ placement }) => placement.addresses);
      this.#found = addresses.length === 0 ? new Map() : await this.#find(addresses);
      for (const guest of this.#guests.values()) this.#passOn(guest);
    }
    this.#search = "idle";
  }

  #passOn(guest: Listed): void {
    const { placement } = guest;
    const localities = placement.addresses.map((address) => this.#found.get(address));
    if (localities.includes(undefined) || localities.join() === guest.passed) return;
    guest.passed = localities.join();
    const having = (wanted: Locality) =>
      placement.addresses.filter((_, at) => localities[at] === wanted);
    this.#located({
      ...placement,
      localAddresses: having("local"),
      undecidedAddresses: having("undecided"),
    });
  }
}
