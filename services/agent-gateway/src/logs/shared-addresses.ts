import type { StoredRecord } from "@ringwall/actor";
import { copyString, HEADER, isRemoval } from "@ringwall/streams";

/** A guest, and its addresses that count on every host. */
export interface AddressHolder {
  readonly workload: string;
  readonly host: string;
  readonly addresses: readonly string[];
}

/** Two guests of different hosts, in order of their ids, and an address of both. */
export interface SharedAddress {
  readonly address: string;
  readonly holders: readonly [AddressHolder, AddressHolder];
}

/**
 * Finds guests of different hosts with the same address, from REGISTRY headers alone. Pods are left
 * out, because their cluster assigns each address once.
 */
export class SharedAddresses {
  readonly #guests = new Map<string, AddressHolder>();
  readonly #holders = new Map<string, Set<AddressHolder>>();
  /** The addresses whose holders have changed since `takeAffected`, and the guests that have. */
  readonly #changed = { addresses: new Set<string>(), guests: new Set<string>() };

  /** Applies a workload's record. Returns true if the index has changed. */
  apply(id: string, record: StoredRecord): boolean {
    const [before, after] = [this.#guests.get(id), holderOf(id, record)];
    if (before?.host === after?.host && `${before?.addresses}` === `${after?.addresses}`)
      return false;
    if (before !== undefined) this.#remove(before);
    if (after !== undefined) this.#add(after);
    return true;
  }

  /** Returns a guest's first shared address, with the other holder whose id sorts first. */
  find(workload: string): SharedAddress | undefined {
    const own = this.#guests.get(workload);
    if (own === undefined) return undefined;
    for (const address of own.addresses) {
      let other: AddressHolder | undefined;
      for (const each of this.#holders.get(address) ?? []) {
        if (each.host !== own.host && (!other || each.workload < other.workload)) other = each;
      }
      if (other)
        return { address, holders: other.workload < workload ? [other, own] : [own, other] };
    }
    return undefined;
  }

  /** Returns the guests for which `find` may have changed since the last call. */
  takeAffected(): readonly string[] {
    const { addresses, guests } = this.#changed;
    if (addresses.size === 0) return [];
    for (const address of addresses) {
      for (const { workload } of this.#holders.get(address) ?? []) guests.add(workload);
    }
    const affected = [...guests];
    addresses.clear();
    guests.clear();
    return affected;
  }

  clear(): void {
    this.#guests.clear();
    this.#holders.clear();
  }

  #add(holder: AddressHolder): void {
    this.#guests.set(holder.workload, holder);
    for (const address of holder.addresses) {
      const holders = (this.#holders.get(address) ?? new Set<AddressHolder>()).add(holder);
      this.#holders.set(address, holders);
      if (holders.size > 1) this.#changed.addresses.add(address);
    }
  }

  #remove(holder: AddressHolder): void {
    this.#guests.delete(holder.workload);
    for (const address of holder.addresses) {
      const holders = this.#holders.get(address);
      holders?.delete(holder);
      if (!holders?.size) {
        this.#holders.delete(address);
        continue;
      }
      this.#changed.addresses.add(address);
      this.#changed.guests.add(holder.workload);
    }
  }
}

function holderOf(id: string, record: StoredRecord): AddressHolder | undefined {
  const { headers } = record;
  const [host, listed] = [headers[HEADER.host], headers[HEADER.guestAddresses]];
  if (!host || !listed || headers[HEADER.guestInstance] || isRemoval(record)) return undefined;
  const unseen = headers[HEADER.guestPrivateAddresses]?.split(",") ?? [];
  const addresses = listed.split(",").filter((address) => !unseen.includes(address));
  if (addresses.length === 0) return undefined;
  return { workload: copyString(id), host: copyString(host), addresses: addresses.map(copyString) };
}
