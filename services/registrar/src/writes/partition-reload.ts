import { equals } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { type Names, parseRegistryKey, readWorkload } from "@ringwall/streams";
import { type WorkloadRecord, WorkloadRecordSchema } from "@ringwall/wire";
import type { Registry } from "../registry/registry.ts";
import { type StoredOwner, storedOwner } from "../registry/stored-workload.ts";
import type { Current } from "./operation.ts";

/** A partition's contents, re-read from the stream. */
export class PartitionReload {
  readonly #names: Names;
  readonly #found = new Map<string, Current>();
  readonly #seen = new Set<string>();
  #last = 0;
  #appliedEnd = 0;
  #owner: StoredOwner | undefined;

  constructor(names: Names) {
    this.#names = names;
  }

  /** The partition's highest sequence, which the next fence must expect. */
  get last(): number {
    return this.#last;
  }

  /** The workloads read, including removals and excluding unreadable values. */
  get found(): ReadonlyMap<string, Current> {
    return this.#found;
  }

  /** Value of the owner key; undefined if there is none or it can't be read. */
  get owner(): StoredOwner | undefined {
    return this.#owner;
  }

  /** Returns whether the partition has any record for this id. */
  seen(id: string): boolean {
    return this.#seen.has(id);
  }

  /**
   * Call when the reload is complete. Records the highest sequence in the in-memory partition,
   * which the reload must have reached. Removals do not count, because their markers may have
   * expired.
   */
  finish(registry: Registry, partition: number): void {
    this.#appliedEnd = Number(registry.owner(partition)?.place.revision ?? 0n);
    for (const id of registry.idsOf(partition)) {
      this.#appliedEnd = Math.max(this.#appliedEnd, registry.get(id)?.sequence ?? 0);
    }
  }

  /**
   * Returns how the in-memory registry contradicts the reloaded log, or undefined if they agree.
   * Call after a write at `sequence` that was fenced on `last`, which proves that no record lies in
   * between.
   */
  contradiction(registry: Registry, partition: number, sequence: number): string | undefined {
    if (this.#appliedEnd > this.#last) {
      return `the registrar read this part of the registry up to ${this.#appliedEnd}, but it ends at ${this.#last}`;
    }
    const isOlder = (place: number) => place <= Math.min(registry.revision, sequence);
    for (const [id, { record, sequence: place }] of this.#found) {
      const folded = registry.get(id);
      const isNewer = (folded?.sequence ?? 0) > sequence;
      if (isOlder(place) && !isNewer && !isSame(folded?.record, record)) {
        return `the record of ${id} at revision ${place} differs from the one read earlier`;
      }
    }
    for (const id of registry.idsOf(partition)) {
      const place = registry.get(id)?.sequence ?? 0;
      if (place > this.#last && place <= sequence) {
        return `${id} was read at ${place}, the partition ends at ${this.#last}`;
      }
    }
    return undefined;
  }

  add(stored: StoredRecord): void {
    this.#last = Math.max(this.#last, stored.sequence);
    const key = parseRegistryKey(this.#names, stored.subject);
    if (key?.kind === "owner") this.#owner = storedOwner(stored);
    if (key?.kind !== "workload") return;
    this.#seen.add(key.id);
    const record = readWorkload(key.id, stored);
    if (record !== "unreadable") {
      const { sequence } = stored;
      this.#found.set(key.id, { record: record === "removed" ? undefined : record, sequence });
    }
  }
}

function isSame(a: WorkloadRecord | undefined, b: WorkloadRecord | undefined): boolean {
  return a === undefined || b === undefined ? a === b : equals(WorkloadRecordSchema, a, b);
}
