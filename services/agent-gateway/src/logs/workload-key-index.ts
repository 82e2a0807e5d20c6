import type { StoredRecord } from "@ringwall/actor";
import { copyString, HEADER, isRemoval } from "@ringwall/streams";
import { GuestIndex } from "./guest-index.ts";
import { RevokedKeys } from "./revoked-keys.ts";
import { SharedAddresses } from "./shared-addresses.ts";

/**
 * An index of registered workloads and their authorized keys, built from REGISTRY headers alone.
 */
export class WorkloadKeyIndex {
  readonly guests = new GuestIndex();
  readonly revoked = new RevokedKeys();
  readonly shared = new SharedAddresses();
  readonly #keys = new Map<string, string>();
  readonly #retired = new Map<string, string>();
  readonly #hostNetwork = new Set<string>();

  /**
   * Applies a workload's record. Returns true if it was added or removed, or if its keys, its
   * network or its entry in `guests` or `shared` changed.
   */
  apply(id: string, record: StoredRecord): boolean {
    const retired = record.headers[HEADER.retiredKeys];
    if (retired === undefined) {
      this.#retired.delete(id);
    } else {
      this.#retired.set(copyString(id), copyString(retired));
    }
    const wasOnHostNetwork = this.isOnHostNetwork(id);
    if (record.headers[HEADER.hostNetwork] === undefined) {
      this.#hostNetwork.delete(id);
    } else {
      this.#hostNetwork.add(copyString(id));
    }
    const hasOtherAddresses = this.shared.apply(id, record);
    const hasGuestChange = this.guests.apply(id, record) || hasOtherAddresses;
    const hasRevocation = this.revoked.apply(id, record.headers[HEADER.revokedKeys]);
    if (isRemoval(record)) return this.#keys.delete(id);
    const keys = record.headers[HEADER.keys] ?? "";
    if (this.#keys.get(id) === keys)
      return hasGuestChange || hasRevocation || wasOnHostNetwork !== this.isOnHostNetwork(id);
    this.#keys.set(copyString(id), copyString(keys));
    return true;
  }

  /** Returns the public keys that are authorized for a workload. */
  keysOf(workload: string): readonly string[] {
    const keys = this.#keys.get(workload) ?? "";
    return keys === "" ? [] : keys.split(",");
  }

  /**
   * Returns `key` if it may act for the workload, which any key but a revoked one may while the
   * workload is unregistered, and none while it is a guest. Otherwise returns undefined. Prefers the
   * registry's copy of the string, because a substring of a subject would keep the whole subject in
   * memory.
   */
  authorizeKey(workload: string, key: string): string | undefined {
    const keys = this.#keys.get(workload);
    if (keys === undefined) return this.revoked.has(key) ? undefined : key;
    if (this.guests.get(workload) !== undefined) return undefined;
    if (keys.includes(",")) return keys.split(",").find((known) => known === key);
    return keys !== "" && keys === key ? keys : undefined;
  }

  /**
   * True if the agent of `host` may act for `guest`. The host must be registered, because any key
   * can open a session under an unregistered id.
   */
  isGuestOf(guest: string, host: string): boolean {
    return this.guests.get(guest)?.host === host && this.has(host);
  }

  /** True if the workload's host has rotated this key out. */
  isRetired(workload: string, key: string): boolean {
    return this.#retired.get(workload)?.split(",").includes(key) === true;
  }

  /** True for a pod on its node's network. No agent ever takes its policy. */
  isOnHostNetwork(workload: string): boolean {
    return this.#hostNetwork.has(workload);
  }

  /** True if the workload is registered. */
  has(workload: string): boolean {
    return this.#keys.has(workload);
  }

  /** Clears the index after REGISTRY was recreated or rolled back. */
  clear(): void {
    this.#keys.clear();
    this.#retired.clear();
    this.#hostNetwork.clear();
    this.guests.clear();
    this.revoked.clear();
    this.shared.clear();
  }
}
