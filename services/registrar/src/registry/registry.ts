import type { StoredRecord } from "@ringwall/actor";
import { type Names, PARTITIONS, partitionOf, readWorkload, registryKey } from "@ringwall/logs";
import type { WorkloadRecord } from "@ringwall/wire";
import { ChangeLog } from "./change-log.ts";
import { type OwnWrite, OwnWrites } from "./own-writes.ts";
import { RecordParts } from "./record-parts.ts";
import { RegistryIndexes } from "./registry-indexes.ts";
import {
  type StoredOwner,
  type StoredWorkload,
  storedOwner,
  storedWorkload,
} from "./stored-workload.ts";

/** How long a removal's marker stays in REGISTRY: readers that were away longer start again. */
export const MARKER_TTL_MS = 24 * 3_600_000;

/** Removals younger than this are surely still marked, whatever the clocks of server and reader. */
const MARKER_SURE_MS = MARKER_TTL_MS - 3_600_000;

/** A change of one workload. */
export interface RegistryChange {
  readonly id: string;
  readonly partition: number;
  readonly before: StoredWorkload | undefined;
  readonly after: StoredWorkload | undefined;
  readonly sequence: number;
}

/** What a record did to the fold. */
interface Folded {
  readonly partition: number;
  /** Absent if no workload changes by it. */
  readonly change: RegistryChange | undefined;
}

/**
 * The fold of REGISTRY: what every instance answers reads from. It changes only by records in
 * stream order, so its content is that of its revision.
 */
export class Registry {
  readonly indexes = new RegistryIndexes();
  readonly log = new ChangeLog(({ id, sequence, removes }) => {
    const stored = this.#workloads.get(id);
    return removes ? stored === undefined : stored?.sequence === sequence;
  });
  /** What is being stored from here. */
  readonly writes = new OwnWrites();
  readonly #names: Names;
  readonly #parts = new RecordParts();
  readonly #workloads = new Map<string, StoredWorkload>();
  readonly #partitions: Set<string>[] = Array.from({ length: PARTITIONS }, () => new Set());
  readonly #fences: number[] = new Array(PARTITIONS).fill(0);
  readonly #owners = new Map<number, StoredOwner>();
  readonly #unreadable = new Set<string>();
  #foreign = 0;
  #life = 0;
  #revision = 0;
  #scan: StreamScan | undefined;
  #contradiction: string | undefined;

  constructor(names: Names) {
    this.#names = names;
  }

  /** Sequence of the last record that it holds. */
  get revision(): number {
    return this.#revision;
  }

  /** Counts the lives of the stream that it has seen; revisions of different lives do not compare. */
  get life(): number {
    return this.#life;
  }

  /** Why what was folded before a reading of the whole stream is not of that stream; undefined if it is. */
  get contradiction(): string | undefined {
    return this.#contradiction;
  }

  get size(): number {
    return this.#workloads.size;
  }

  /** Keys whose value could not be read; the last good value stays in use. */
  get unreadable(): number {
    return this.#unreadable.size;
  }

  /** Records under keys that no registrar writes. */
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

  /** Last sequence known of a partition, for its fence. */
  fence(partition: number): number {
    return this.#fences[partition] ?? 0;
  }

  owner(partition: number): StoredOwner | undefined {
    return this.#owners.get(partition);
  }

  /** Takes a record; undefined if its key is none that a registrar writes. */
  apply(stored: StoredRecord): Folded | undefined {
    this.#revision = Math.max(this.#revision, stored.sequence);
    const own = this.writes.take(stored);
    const key = own?.key ?? registryKey(this.#names, stored.subject);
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

  /** Begins to read the whole stream; `endScan` removes what was not seen. */
  beginScan(wallMs: number): void {
    this.#scan = new StreamScan(wallMs - MARKER_SURE_MS);
  }

  /** Ends the reading at `sequence` and removes what is no longer stored. */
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

  /** Forgets everything: the stream was created anew or went back. */
  reset(): void {
    this.#workloads.clear();
    for (const ids of this.#partitions) ids.clear();
    this.#fences.fill(0);
    this.#owners.clear();
    this.#unreadable.clear();
    this.indexes.clear();
    this.log.clear();
    this.#foreign = 0;
    this.#life += 1;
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
      // A reading of the whole stream gives each key's last value: nothing newer can be known.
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
    const after = storedWorkload(this.#parts.share(record), sequence, stored.payload);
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
    // While the stream is read as a whole nothing is known of what was in between.
    if (this.#scan !== undefined) this.log.raise(0, sequence);
    return change;
  }
}

/** One reading of the whole stream. */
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

  /** Removals at or below this revision may have lost their marker before they were read. */
  floor(sequence: number): number {
    return this.#firstRecent === undefined ? sequence : this.#firstRecent - 1;
  }
}
