import { SortedIds } from "@ringwall/basics";
import { fleetAddresses, NAMESPACE_LABEL } from "@ringwall/policy";
import { isPodWithoutAddress, memoize, Presence, type WorkloadRecord } from "@ringwall/wire";
import { InvertedIndex } from "./inverted-index.ts";
import type { StoredWorkload } from "./stored-workload.ts";

/** The reasons for which a stored row can be refused. */
export const ROW_REASONS = ["no_port_protocols", "port_not_typed", "port_not_listed"] as const;

const NONE: readonly string[] = [];

/** The registry's secondary indexes. */
export class RegistryIndexes {
  /** Ids of all workloads. */
  readonly ids = new SortedIds();
  /**
   * Unexpired workloads by address. Several can share an address, and each gives it up
   * independently.
   */
  readonly addresses = new InvertedIndex();
  /** Guests by their host, and pods by their node. */
  readonly hosts = new InvertedIndex();
  /** Enforced workloads without a key, by the workload whose agent would enforce them: their host, or their own id. */
  readonly enforcers = new InvertedIndex();
  readonly #servers = new InvertedIndex();
  readonly #callers = new InvertedIndex();
  readonly #labels = new InvertedIndex();
  readonly #withRefused = new Set<string>();
  readonly #refusedByReason = new Map<string, number>();

  /**
   * Returns the keys of all services that are served, called or in a refused row, in byte order.
   */
  services(): readonly string[] {
    return [...new Set([...this.#servers.terms(), ...this.#callers.terms()])].sort();
  }

  /** Workloads with a row of this service, refused rows included. */
  servers(service: string): ReadonlySet<string> {
    return this.#servers.of(service);
  }

  /** Workloads that declare this service as an outbound. */
  callers(service: string): ReadonlySet<string> {
    return this.#callers.of(service);
  }

  /** Workloads with this source label. */
  labelled(key: string, value: string): ReadonlySet<string> {
    return this.#labels.of(labelTerm(key, value));
  }

  /** True if any pod of this Kubernetes namespace is registered. */
  hasPods(namespace: string): boolean {
    return this.labelled(NAMESPACE_LABEL, namespace).size > 0;
  }

  /** Workloads that hold a refused row, in no order. */
  get withRefused(): ReadonlySet<string> {
    return this.#withRefused;
  }

  /** Number of stored rows that are refused for a reason. */
  refusedRows(reason: string): number {
    return this.#refusedByReason.get(reason) ?? 0;
  }

  /** Updates all indexes for a change to one workload. */
  change(id: string, before: StoredWorkload | undefined, after: StoredWorkload | undefined): void {
    if (before === undefined) this.ids.add(id);
    if (after === undefined) this.ids.delete(id);
    const [was, is] = [before?.record, after?.record];
    this.addresses.move(id, peerAddresses(was), peerAddresses(is));
    this.hosts.move(id, hostOf(was), hostOf(is));
    this.enforcers.move(id, enforcerOf(was), enforcerOf(is));
    // Label sets are shared, so an identity comparison is enough.
    if (was?.labels !== is?.labels) this.#labels.move(id, labelTerms(was), labelTerms(is));
    this.#servers.move(id, servedBy(was), servedBy(is));
    this.#callers.move(id, was?.outbounds ?? NONE, is?.outbounds ?? NONE);
    this.#countRefused(before, -1);
    this.#countRefused(after, 1);
    if ((after?.refused.length ?? 0) > 0) {
      this.#withRefused.add(id);
    } else {
      this.#withRefused.delete(id);
    }
  }

  clear(): void {
    this.ids.clear();
    this.addresses.clear();
    this.hosts.clear();
    this.enforcers.clear();
    this.#servers.clear();
    this.#callers.clear();
    this.#labels.clear();
    this.#withRefused.clear();
    this.#refusedByReason.clear();
  }

  #countRefused(stored: StoredWorkload | undefined, by: number): void {
    for (const { reason } of stored?.refused ?? []) {
      this.#refusedByReason.set(reason, this.refusedRows(reason) + by);
    }
  }
}

/** Encodes a label as an index term. This is unambiguous because a key cannot contain `=`. */
function labelTerm(key: string, value: string): string {
  return `${key}=${value}`;
}

/** Memoized, because replicas share one label set. */
const termsOf = memoize((labels: WorkloadRecord["labels"]) =>
  Object.entries(labels).map(([key, value]) => labelTerm(key, value)),
);

function labelTerms(record: WorkloadRecord | undefined): readonly string[] {
  return record === undefined ? NONE : termsOf(record.labels);
}

/** Many hosts have the same private addresses, and none of them gains anything by that. */
function peerAddresses(record: WorkloadRecord | undefined): readonly string[] {
  return record === undefined || record.presence === Presence.EXPIRED
    ? NONE
    : fleetAddresses(record);
}

function hostOf(record: WorkloadRecord | undefined): readonly string[] {
  const host = record?.node || record?.host;
  return host ? [host] : NONE;
}

function enforcerOf(record: WorkloadRecord | undefined): readonly string[] {
  if (record?.enforced !== true || record.keys.length > 0) return NONE;
  return isPodWithoutAddress(record) ? NONE : [record.host || record.id];
}

function servedBy(record: WorkloadRecord | undefined): readonly string[] {
  return record?.rows.map((row) => row.service) ?? NONE;
}
