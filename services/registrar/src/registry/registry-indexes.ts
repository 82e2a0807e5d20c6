import { Presence, type WorkloadRecord } from "@ringwall/wire";
import { once } from "./parts.ts";
import { Postings } from "./postings.ts";
import { SortedIds } from "./sorted-ids.ts";
import type { StoredWorkload } from "./stored-workload.ts";

/** Why a stored row is not used. */
export const ROW_REASONS = ["no_port_protocols", "port_not_typed", "port_not_listed"] as const;

const NONE: readonly string[] = [];

/** Everything that is looked up in the registry by something else than the workload's id. */
export class RegistryIndexes {
  /** Ids of all workloads. */
  readonly ids = new SortedIds();
  /** Workloads that count as peers, by address: what one of several loses, the others keep. */
  readonly addresses = new Postings();
  readonly #servers = new Postings();
  readonly #callers = new Postings();
  readonly #labels = new Postings();
  readonly #withRefused = new Set<string>();
  readonly #refusedByReason = new Map<string, number>();

  /** Keys of all services that somebody serves or calls, or has a refused row of, in byte order. */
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

  /** Workloads that hold a refused row, in no order. */
  get withRefused(): ReadonlySet<string> {
    return this.#withRefused;
  }

  /** Number of stored rows that are refused for a reason. */
  refusedRows(reason: string): number {
    return this.#refusedByReason.get(reason) ?? 0;
  }

  /** Moves every index from one state of a workload to the next. */
  change(id: string, before: StoredWorkload | undefined, after: StoredWorkload | undefined): void {
    if (before === undefined) this.ids.add(id);
    if (after === undefined) this.ids.remove(id);
    const [was, is] = [before?.record, after?.record];
    this.addresses.move(id, peerAddresses(was), peerAddresses(is));
    // Parts of records are shared, so equal ones are the same object.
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

/** A label as one term; a key has no `=`. */
function labelTerm(key: string, value: string): string {
  return `${key}=${value}`;
}

/** Replicas share their labels, and so the terms. */
const termsOf = once((labels: WorkloadRecord["labels"]) =>
  Object.entries(labels).map(([key, value]) => labelTerm(key, value)),
);

function labelTerms(record: WorkloadRecord | undefined): readonly string[] {
  return record === undefined ? NONE : termsOf(record.labels);
}

function peerAddresses(record: WorkloadRecord | undefined): readonly string[] {
  return record === undefined || record.presence === Presence.EXPIRED ? NONE : record.addresses;
}

function servedBy(record: WorkloadRecord | undefined): readonly string[] {
  return record?.rows.map((row) => row.service) ?? NONE;
}
