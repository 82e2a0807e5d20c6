import type { StoredRecord } from "@ringwall/actor";
import {
  ClusterRecords,
  type Names,
  PARTITIONS,
  parseRegistryKey,
  partitionOf,
  readWorkload,
} from "@ringwall/streams";
import type { WorkloadRecord } from "@ringwall/wire";
import { ChangeLog } from "./change-log.ts";
import { type OwnWrite, OwnWrites } from "./own-writes.ts";
import { RecordInterner } from "./record-interner.ts";
import { RegistryIndexes } from "./registry-indexes.ts";
import {
  type StoredOwner,
  type StoredWorkload,
  storedOwner,
  storedWorkload,
} from "./stored-workload.ts";

/**
 * How long a removal marker stays in REGISTRY. A reader that was disconnected longer must re-read.
 */
export const MARKER_TTL_MS = 24 * 3_600_000;

/**
 * A removal younger than this still has its marker, allowing for clock skew between server and
 * reader.
 */
const MARKER_SAFE_AGE_MS = MARKER_TTL_MS - 3_600_000;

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
 * The in-memory view of REGISTRY, from which every instance serves reads. It changes only by
 * applying records in stream order, so its content always corresponds to its revision.
 */
export class Registry {
  readonly indexes = new RegistryIndexes();
  readonly log = new ChangeLog(({ id, sequence, removes }) => {
    const stored = this.#workloads.get(id);
    return removes ? stored === undefined : stored?.sequence === sequence;
  });
  /** This instance's writes that have not been read back yet. */
  readonly writes = new OwnWrites();
  /** The policies of the Kubernetes cluster. */
  readonly cluster: ClusterRecords;
  readonly #names: Names;
  readonly #interner = new RecordInterner();
  readonly #workloads = new Map<string, StoredWorkload>();
  readonly #partitions: Set<string>[] = Array.from({ length: PARTITIONS }, () => new Set());
  readonly #fences: number[] = new Array(PARTITIONS).fill(0);
  readonly #owners = new Map<number, StoredOwner>();
  readonly #unreadable = new Set<string>();
  #foreign = 0;
  #incarnation = 0;
  #revision = 0;
  #scan: StreamScan | undefined;
  #contradiction: string | undefined;

  constructor(names: Names) {
    this.#names = names;
    this.cluster = new ClusterRecords(names);
  }

  /** The sequence of the last record applied. */
  get revision(): number {
    return this.#revision;
  }

  /** The stream's incarnation number. Revisions from different incarnations are not comparable. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** How a full scan contradicted the earlier in-memory state, or undefined if it did not. */
  get contradiction(): string | undefined {
    return this.#contradiction;
  }

  get size(): number {
    return this.#workloads.size;
  }

  /** The number of keys with an unreadable value. Their last good value stays in use. */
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
  apply(stored: StoredRecord): AppliedRecord | undefined {
    this.#revision = Math.max(this.#revision, stored.sequence);
    if (this.cluster.apply(stored)) return undefined;
    const own = this.writes.take(stored);
    const key = own?.key ?? parseRegistryKey(this.#names, stored.subject);
    if (key === undefined) {
      this.#foreign += 1;
      return undefined;
    }
    this.#scan?.note(stored);
    const { partition } = key;
    this.#fences[partition] = Math.max(this.fence(partition), stored.sequence);
    if (key.kind === "owner") {
      this.#applyOwner(partition, stored);
      return { partition, change: undefined };
    }
    this.#scan?.seen.add(key.id);
    return { partition, change: this.#applyWorkload(key, stored, own?.record) };
  }

  /**
   * Starts a full scan of the stream. `endScan` removes the workloads that the scan did not see.
   */
  beginScan(wallMs: number): void {
    this.#scan = new StreamScan(wallMs - MARKER_SAFE_AGE_MS);
  }

  /** Ends the scan at `sequence` and removes the workloads that the stream does not have. */
  endScan(sequence: number): RegistryChange[] {
    const scan = this.#scan;
    this.#scan = undefined;
    this.#revision = Math.max(this.#revision, sequence);
    if (scan === undefined) return [];
    this.log.raise(scan.floor(sequence), sequence);
    const unseen = [...this.#workloads.values()].filter(({ record }) => !scan.seen.has(record.id));
    const [stray] = unseen.filter((each) => each.sequence > sequence);
    if (stray !== undefined) {
      this.#contradiction ??= `${stray.record.id} was at ${stray.sequence}, the stream ends at ${sequence}`;
    }
    const gone = unseen.filter((each) => each.sequence <= sequence);
    return gone.flatMap((each) => this.drop(each.record.id) ?? []);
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
    this.#contradiction = undefined;
  }

  #applyWorkload(
    { id, partition }: OwnWrite["key"],
    stored: StoredRecord,
    own: WorkloadRecord | undefined,
  ): RegistryChange | undefined {
    const before = this.#workloads.get(id);
    if (before !== undefined && before.sequence >= stored.sequence) {
      // A full scan returns each key's latest value, so a newer one in memory is a contradiction.
      if (this.#scan !== undefined && before.sequence > stored.sequence) {
        this.#contradiction ??= `${id} was at ${before.sequence}, it is at ${stored.sequence}`;
      }
      return undefined;
    }
    const record = own ?? readWorkload(id, stored);
    if (record === "removed") return this.#remove(id, partition, stored.sequence);
    if (record === "unreadable") {
      this.#unreadable.add(id);
      return undefined;
    }
    this.#unreadable.delete(id);
    const { sequence } = stored;
    const after = storedWorkload(this.#interner.intern(record), sequence, stored.payload);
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
    // A full scan skips intermediate values, so the change log is incomplete up to here.
    if (this.#scan !== undefined) this.log.raise(0, sequence);
    return change;
  }
}

/** The state of one full scan of the stream. */
class StreamScan {
  readonly seen = new Set<string>();
  readonly #recentFromUnixMs: number;
  #firstRecent: number | undefined;

  constructor(recentFromUnixMs: number) {
    this.#recentFromUnixMs = recentFromUnixMs;
  }

  note(stored: StoredRecord): void {
    if (this.#firstRecent === undefined && stored.timeUnixMs >= this.#recentFromUnixMs) {
      this.#firstRecent = stored.sequence;
    }
  }

  /** Returns the revision at or below which removal markers may have expired before the scan. */
  floor(sequence: number): number {
    return this.#firstRecent === undefined ? sequence : this.#firstRecent - 1;
  }
}
