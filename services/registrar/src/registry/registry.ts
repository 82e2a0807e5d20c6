import type { StoredRecord } from "@ringwall/actor";
import {
  ClusterRecords,
  MARKER_TTL_MS,
  type Names,
  PARTITIONS,
  parseRegistryKey,
  partitionOf,
  readWorkload,
  WorkloadDecoder,
} from "@ringwall/streams";
import { ChangeLog } from "./change-log.ts";
import { RegistryIndexes } from "./registry-indexes.ts";
import {
  type StoredOwner,
  type StoredWorkload,
  storedOwner,
  storedWorkload,
  unreadableWorkload,
} from "./stored-workload.ts";

/**
 * A removal younger than this still has its marker, allowing for clock skew between server and
 * reader.
 */
const MARKER_SAFE_AGE_MS = (MARKER_TTL_MS * 23) / 24;

/** A change of one workload. */
export interface RegistryChange {
  readonly id: string;
  readonly partition: number;
  readonly before: StoredWorkload | undefined;
  readonly after: StoredWorkload | undefined;
  readonly sequence: number;
}

/** The effect of applying one record. */
interface AppliedRecord {
  readonly partition: number;
  /** Undefined if no workload changed. */
  readonly change: RegistryChange | undefined;
}

/**
 * The registrar's projection of REGISTRY, from which every instance serves reads. It changes only by
 * applying records in stream order, so its content always corresponds to its revision.
 */
export class Registry {
  readonly indexes = new RegistryIndexes();
  readonly log: ChangeLog = new ChangeLog(
    ({ id, sequence, removes }) => {
      const stored = this.#workloads.get(id);
      return removes ? stored === undefined : stored?.sequence === sequence;
    },
    () => this.size,
  );
  /** The policies of the Kubernetes cluster. */
  readonly cluster: ClusterRecords;
  readonly #names: Names;
  readonly #decoder = new WorkloadDecoder(() => this.size);
  readonly #workloads = new Map<string, StoredWorkload>();
  readonly #partitions: Set<string>[] = Array.from({ length: PARTITIONS }, () => new Set());
  readonly #fences: number[] = new Array(PARTITIONS).fill(0);
  readonly #owners = new Map<number, StoredOwner>();
  readonly #unreadable = new Set<string>();
  #foreign = 0;
  #incarnation = 0;
  #revision = 0;
  /** During the first read: removals since `recentUnixMs`, which follow `floor`, have their markers. */
  #scan: { readonly recentUnixMs: number; floor?: number } | undefined;

  constructor(names: Names) {
    this.#names = names;
    this.cluster = new ClusterRecords(names);
  }

  /** The sequence of the last record applied. */
  get revision(): number {
    return this.#revision;
  }

  /** Changes when the stream was replaced or a removal was missed. Watches must then start over. */
  get incarnation(): number {
    return this.#incarnation;
  }

  get size(): number {
    return this.#workloads.size;
  }

  /** The number of keys with an unreadable value. Their last good value is served as expired. */
  get unreadable(): number {
    return this.#unreadable.size;
  }

  /** The number of records under keys that no registrar writes. */
  get foreign(): number {
    return this.#foreign;
  }

  get(id: string): StoredWorkload | undefined {
    return this.#workloads.get(id);
  }

  workloads(): IterableIterator<StoredWorkload> {
    return this.#workloads.values();
  }

  /** Ids of the workloads of a partition. */
  idsOf(partition: number): ReadonlySet<string> {
    return this.#partitions[partition] ?? new Set();
  }

  /** Returns the partition's last known sequence, which fences the next write. */
  fence(partition: number): number {
    return this.#fences[partition] ?? 0;
  }

  owner(partition: number): StoredOwner | undefined {
    return this.#owners.get(partition);
  }

  /** Applies a record. Returns undefined if its key belongs to no partition. */
  apply(
    stored: StoredRecord,
    key = parseRegistryKey(this.#names, stored.subject),
  ): AppliedRecord | undefined {
    this.#revision = Math.max(this.#revision, stored.sequence);
    if (key?.kind === "snapshot" || this.cluster.apply(stored)) return undefined;
    if (key === undefined) {
      this.#foreign += 1;
      return undefined;
    }
    if (this.#scan && stored.timeUnixMs >= this.#scan.recentUnixMs) {
      this.#scan.floor ??= stored.sequence - 1;
    }
    const { partition } = key;
    this.#fences[partition] = Math.max(this.fence(partition), stored.sequence);
    if (key.kind === "owner") {
      this.#applyOwner(partition, stored);
      return { partition, change: undefined };
    }
    if (stored.sequence > 0) return { partition, change: this.#applyWorkload(key, stored) };
    this.#incarnation += 1;
    return { partition, change: this.drop(key.id) };
  }

  /** Call before the first read of the stream. */
  beginScan(wallMs: number): void {
    this.#scan = { recentUnixMs: wallMs - MARKER_SAFE_AGE_MS };
  }

  /** Call after each full read, which skips replaced values and expired markers up to `sequence`. */
  endScan(sequence: number): void {
    this.#revision = Math.max(this.#revision, sequence);
    this.log.raise(this.#scan?.floor ?? sequence, sequence);
    this.#scan = undefined;
  }

  /** Removes a workload whose removal marker has expired already. */
  drop(id: string): RegistryChange | undefined {
    return this.#remove(id, partitionOf(id), this.#revision);
  }

  /** Clears all state. Call when the stream was recreated or rolled back. */
  reset(): void {
    this.#workloads.clear();
    for (const ids of this.#partitions) ids.clear();
    this.#fences.fill(0);
    this.#owners.clear();
    this.#unreadable.clear();
    this.indexes.clear();
    this.log.clear();
    this.cluster.clear();
    this.#foreign = 0;
    this.#incarnation += 1;
    this.#revision = 0;
    this.#scan = undefined;
  }

  #applyWorkload(
    { id, partition }: Pick<RegistryChange, "id" | "partition">,
    stored: StoredRecord,
  ): RegistryChange | undefined {
    const before = this.#workloads.get(id);
    const { sequence, payload } = stored;
    if (before !== undefined && before.sequence >= sequence) return undefined;
    const record = readWorkload(id, stored, this.#decoder);
    if (record === "removed") return this.#remove(id, partition, sequence);
    if (record === "unreadable") this.#unreadable.add(id);
    else this.#unreadable.delete(id);
    const after =
      record === "unreadable"
        ? before && unreadableWorkload(before, sequence)
        : storedWorkload(record, sequence, payload);
    if (after === undefined) return undefined;
    this.#workloads.set(id, after);
    return this.#changed({ id, partition, before, after, sequence });
  }

  #applyOwner(partition: number, stored: StoredRecord): void {
    const owner = storedOwner(stored);
    if (owner === undefined) {
      this.#foreign += 1;
    } else {
      this.#owners.set(partition, owner);
    }
  }

  #remove(id: string, partition: number, sequence: number): RegistryChange | undefined {
    this.#unreadable.delete(id);
    const before = this.#workloads.get(id);
    if (before === undefined) {
      this.log.push({ id, sequence, removes: true, former: undefined });
      return undefined;
    }
    this.#workloads.delete(id);
    return this.#changed({ id, partition, before, after: undefined, sequence });
  }

  #changed(change: RegistryChange): RegistryChange {
    const { id, partition, before, after, sequence } = change;
    const ids = this.#partitions[partition];
    if (after === undefined) {
      ids?.delete(id);
    } else {
      ids?.add(id);
    }
    this.indexes.change(id, before, after);
    const { labels, rows } = before?.record ?? {};
    const former = labels && rows && { id, labels, rows };
    this.log.push({ id, sequence, removes: after === undefined, former });
    return change;
  }
}
