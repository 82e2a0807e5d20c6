import type { StoredRecord } from "@ringwall/actor";
import type { SourceChange } from "@ringwall/engine";
import { type WorkloadSpec, workloadSpec } from "@ringwall/policy";
import {
  ClusterRecords,
  isLaterCommit,
  type Names,
  parseRegistryKey,
  readWorkload,
} from "@ringwall/streams";
import type { CommitPlace } from "@ringwall/wire";

/** The effect of one REGISTRY record. */
export type RegistryChange =
  | { readonly kind: "change"; readonly id: string; readonly change: SourceChange }
  /** The record is not a workload but a partition's owner key. */
  | { readonly kind: "none" }
  /** The record is part of the Kubernetes cluster's policies. */
  | { readonly kind: "cluster" }
  | { readonly kind: "unreadable"; readonly id: string };

/** The renderer's view of REGISTRY: all workloads, and the revision read so far. */
export class RegistryFeed {
  readonly cluster: ClusterRecords;
  readonly #names: Names;
  readonly #workloads = new Map<string, WorkloadSpec>();
  /** Stored `enforced` marks, each with the commit that justified it. */
  readonly #marks = new Map<string, CommitPlace | undefined>();
  /** The last commit that weakened a workload. */
  readonly #weakened = new Map<string, CommitPlace>();
  /** Workloads whose latest record is unreadable, by partition. */
  readonly #unreadable = new Map<number, Set<string>>();
  /** By partition, the sequence of the newest record that added a mark. */
  readonly #markedAt = new Map<number, number>();
  /** Partitions in which the record of a workload with an instance has changed. */
  #withInstances = new Set<number>();
  #revision = 0;
  #hasGap = false;
  #last = { sequence: 0, timeUnixMs: 0 };

  constructor(names: Names) {
    this.#names = names;
    this.cluster = new ClusterRecords(names);
  }

  /** The REGISTRY sequence read so far. */
  get revision(): number {
    return this.#revision;
  }

  /** When the record at that revision was stored, Unix milliseconds; 0 if it was not read. */
  get timeUnixMs(): number {
    return this.#last.sequence === this.#revision ? Math.trunc(this.#last.timeUnixMs) : 0;
  }

  get size(): number {
    return this.#workloads.size;
  }

  get(id: string): WorkloadSpec | undefined {
    return this.#workloads.get(id);
  }

  /**
   * Records that a commit weakened a workload, voiding older marks. Returns any resulting change.
   */
  weaken(id: string, commit: CommitPlace): SourceChange | undefined {
    this.#weakened.set(id, commit);
    const known = this.#workloads.get(id);
    if (known === undefined || known.enforced === this.#isEnforced(id)) return undefined;
    const workload = { ...known, enforced: !known.enforced };
    this.#workloads.set(id, workload);
    return { kind: "workload", workload };
  }

  /** Returns the commit that voided a workload's mark, if that mark is still stored. */
  markVoidedBy(id: string): CommitPlace | undefined {
    return this.#marks.has(id) && !this.#isEnforced(id) ? this.#weakened.get(id) : undefined;
  }

  #isEnforced(id: string): boolean {
    return this.#marks.has(id) && !isLaterCommit(this.#weakened.get(id), this.#marks.get(id));
  }

  /**
   * True if a sequence was skipped since the last call, because a later record replaced it. Until
   * that later record is read, the view is a state that never existed.
   */
  takeGap(): boolean {
    const hadGap = this.#hasGap;
    this.#hasGap = false;
    return hadGap;
  }

  /**
   * Returns the partitions in which a pod's record has changed since the last call. They need a
   * batch even if no body changes: a gateway pushes a pod's body only once the partition is rendered
   * from that record, because an older body may be that of an earlier pod with the same id.
   */
  takeInstanceChanges(): ReadonlySet<number> {
    const partitions = this.#withInstances;
    this.#withInstances = new Set();
    return partitions;
  }

  /** Notes that everything up to a sequence has been delivered. */
  advanceTo(sequence: number): void {
    this.#revision = Math.max(this.#revision, sequence);
  }

  /** Returns the partition's workloads whose latest record this build cannot read. */
  unreadableIn(partition: number): readonly string[] {
    return [...(this.#unreadable.get(partition) ?? [])];
  }

  /** Returns the REGISTRY sequence of the partition's newest `enforced` mark, or 0 if none. */
  markedAt(partition: number): number {
    return this.#markedAt.get(partition) ?? 0;
  }

  fold(record: StoredRecord): RegistryChange {
    this.#hasGap ||= record.sequence > this.#revision + 1;
    this.advanceTo(record.sequence);
    this.#last = { sequence: record.sequence, timeUnixMs: record.timeUnixMs };
    if (this.cluster.apply(record)) return { kind: "cluster" };
    const key = parseRegistryKey(this.#names, record.subject);
    if (key?.kind !== "workload") return { kind: "none" };
    const { id, partition } = key;
    const unreadable = this.#unreadable.get(partition);
    unreadable?.delete(id);
    const workload = readWorkload(id, record);
    if (workload === "removed") {
      this.#workloads.delete(id);
      this.#marks.delete(id);
      return { kind: "change", id, change: { kind: "removal", id } };
    }
    if (workload === "unreadable") {
      // Keep the previous value: a corrupt record is not a removal.
      this.#unreadable.set(partition, (unreadable ?? new Set()).add(id));
      return { kind: "unreadable", id };
    }
    if (workload.instance !== "") this.#withInstances.add(partition);
    if (workload.enforced) {
      this.#marks.set(id, workload.enforcedAt);
    } else {
      this.#marks.delete(id);
    }
    const spec = { ...workloadSpec(workload), enforced: this.#isEnforced(id) };
    if (spec.enforced && this.#workloads.get(id)?.enforced !== true) {
      this.#markedAt.set(partition, record.sequence);
    }
    this.#workloads.set(id, spec);
    return { kind: "change", id, change: { kind: "workload", workload: spec } };
  }
}
