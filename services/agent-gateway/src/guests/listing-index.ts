import type { GuestGap } from "@ringwall/wire";

type Listings = Map<string, Map<string, GuestGap>>;

const NONE: ReadonlyMap<string, GuestGap> = new Map();

/** Which host lists which guest, indexed by both. */
export class ListingIndex {
  readonly #byGuest: Listings = new Map();
  readonly #byHost: Listings = new Map();

  /** Returns a guest's listings, by host. */
  ofGuest(guest: string): ReadonlyMap<string, GuestGap> {
    return this.#byGuest.get(guest) ?? NONE;
  }

  /** Returns a host's listings, by guest. */
  ofHost(host: string): ReadonlyMap<string, GuestGap> {
    return this.#byHost.get(host) ?? NONE;
  }

  add(listing: GuestGap): void {
    const { host, workload } = listing;
    this.#byGuest.set(workload, (this.#byGuest.get(workload) ?? new Map()).set(host, listing));
    this.#byHost.set(host, (this.#byHost.get(host) ?? new Map()).set(workload, listing));
  }

  delete(host: string, guest: string): void {
    deleteFrom(this.#byGuest, guest, host);
    deleteFrom(this.#byHost, host, guest);
  }

  clear(): void {
    this.#byGuest.clear();
    this.#byHost.clear();
  }
}

function deleteFrom(listings: Listings, outer: string, inner: string): void {
  const found = listings.get(outer);
  if (found?.delete(inner) && found.size === 0) listings.delete(outer);
}
