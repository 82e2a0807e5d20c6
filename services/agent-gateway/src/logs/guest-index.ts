import type { StoredRecord } from "@ringwall/actor";
import { copyString, HEADER, isRemoval } from "@ringwall/streams";

/** What the headers of a guest's REGISTRY record say. The object is replaced when they change. */
export interface GuestRecord {
  readonly host: string;
  /** Tells apart guests that reuse an id. Empty unless the guest is a pod. */
  readonly instance: string;
  /** Empty unless the guest stands for containers. */
  readonly project: string;
  /** Separated by commas. */
  readonly addresses: string;
  /** Sequence of the first record that this gateway has read with these headers. */
  readonly revision: number;
  /** Sequence of the first record that this gateway has read for this instance. */
  readonly sinceRevision: number;
  /**
   * When the guest was given this host, if this gateway saw that happen; otherwise 0. A record from
   * the initial read is no evidence, because it may be a recent rewrite of an old placement.
   */
  readonly placedUnixMs: number;
}

const NO_GUESTS: ReadonlySet<string> = new Set();

/** An index of guests and their hosts, built from REGISTRY headers alone. */
export class GuestIndex {
  readonly #records = new Map<string, GuestRecord>();
  readonly #byHost = new Map<string, Set<string>>();
  readonly #containersByHost = new Map<string, Set<string>>();
  readonly #networks = new Map<string, string>();
  readonly #instancesWithoutHost = new Map<string, string>();
  #isCaughtUp = false;

  /** Notes that the initial read is complete, so that each further record is a change. */
  markCaughtUp(): void {
    this.#isCaughtUp = true;
  }

  /** Returns a guest's record; undefined for any other workload. */
  get(workload: string): GuestRecord | undefined {
    return this.#records.get(workload);
  }

  /** Returns the instance of a pod that has no host, because its node has not joined. */
  instanceWithoutHost(workload: string): string | undefined {
    return this.#instancesWithoutHost.get(workload);
  }

  /** Returns the ids of the workloads that name this one as their host. */
  of(host: string): ReadonlySet<string> {
    return this.#byHost.get(host) ?? NO_GUESTS;
  }

  /** Returns those of a host's guests that stand for containers. */
  containersOf(host: string): ReadonlySet<string> {
    return this.#containersByHost.get(host) ?? NO_GUESTS;
  }

  /** Returns the prefixes from which a host's guests get their addresses, separated by commas. */
  networksOf(host: string): string {
    return this.#networks.get(host) ?? "";
  }

  /** Applies a workload's record. Returns true if the index has changed. */
  apply(id: string, record: StoredRecord): boolean {
    const headers = isRemoval(record) ? {} : record.headers;
    const hasNewNetworks = this.#setNetworks(id, headers[HEADER.guestNetworks] ?? "");
    const before = this.#records.get(id);
    const host = headers[HEADER.host] ?? "";
    const instance = headers[HEADER.guestInstance] ?? "";
    // A pod whose node has joined again was not placed by this record.
    const isPlacement = this.#isCaughtUp && this.#instancesWithoutHost.get(id) !== instance;
    if (host !== "" || instance === "") this.#instancesWithoutHost.delete(id);
    else this.#instancesWithoutHost.set(copyString(id), copyString(instance));
    if (host === "") return this.#delete(id) || hasNewNetworks;
    const addresses = headers[HEADER.guestAddresses] ?? "";
    const project = headers[HEADER.guestProject] ?? "";
    const isSameInstance =
      before?.host === host && before.instance === instance && before.project === project;
    if (isSameInstance && before.addresses === addresses) return hasNewNetworks;
    const placedUnixMs = isPlacement ? record.timeUnixMs : 0;
    const after = {
      host: copyString(host),
      instance: copyString(instance),
      project: copyString(project),
      addresses: copyString(addresses),
      revision: record.sequence,
      sinceRevision: isSameInstance ? before.sinceRevision : record.sequence,
      placedUnixMs: isSameInstance ? before.placedUnixMs : placedUnixMs,
    };
    this.#delete(id);
    const guest = copyString(id);
    this.#records.set(guest, after);
    for (const index of project === "" ? [this.#byHost] : [this.#byHost, this.#containersByHost])
      index.set(after.host, (index.get(host) ?? new Set<string>()).add(guest));
    return true;
  }

  clear(): void {
    this.#records.clear();
    this.#byHost.clear();
    this.#containersByHost.clear();
    this.#networks.clear();
    this.#instancesWithoutHost.clear();
    this.#isCaughtUp = false;
  }

  #setNetworks(id: string, networks: string): boolean {
    if (this.networksOf(id) === networks) return false;
    if (networks === "") this.#networks.delete(id);
    else this.#networks.set(copyString(id), copyString(networks));
    return true;
  }

  #delete(id: string): boolean {
    const record = this.#records.get(id);
    if (record === undefined) return false;
    for (const index of [this.#byHost, this.#containersByHost]) {
      const siblings = index.get(record.host);
      if (siblings?.delete(id) && siblings.size === 0) index.delete(record.host);
    }
    return this.#records.delete(id);
  }
}
