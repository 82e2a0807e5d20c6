import { create, toBinary } from "@bufbuild/protobuf";
import { isLaterCommit } from "@ringwall/logs";
import {
  type CommitPlace,
  type PartitionOwner,
  PartitionOwnerSchema,
  type RegistryPlace,
  type WorkloadRecord,
} from "@ringwall/wire";
import { registryPlace, type StoredOwner } from "../registry/stored-workload.ts";
import type { EnforcedMark } from "../reports/report.ts";

/** Most removed workloads whose enforced mark a partition remembers; the oldest are dropped. */
const ENFORCED_REMOVED_MAX = 512;

/** Most take-overs that a partition remembers; the oldest are dropped. */
const TAKE_OVERS_MAX = 128;

/**
 * The value of a partition's OWNER key. It has to be written at a take-over, after each removal
 * (whose marker expires, so that the fence would fall back), and before the removal of an enforced
 * workload, so that its return does not open the host.
 */
export class OwnerKey {
  readonly #instance: string;
  /** When removed workloads were enforced last, by id. */
  #enforcedRemoved = new Map<string, CommitPlace | undefined>();
  #takeOvers: readonly RegistryPlace[] = [];
  /** Revision of this instance's take-over while the time at which it was stored is not known. */
  #takenAt: number | undefined;
  /** True if the key was written again meanwhile, and so without that place. */
  #lacksTakeOver = false;
  #due = false;
  #adopted: PartitionOwner | undefined;

  constructor(instance: string) {
    this.#instance = instance;
  }

  /** True if it has to be written before anything else. */
  get due(): boolean {
    return this.#due;
  }

  /** The mark of an id that was removed while it was enforced. */
  markOf(id: string): EnforcedMark | undefined {
    const enforcedAt = this.#enforcedRemoved.get(id);
    return this.#enforcedRemoved.has(id)
      ? { enforced: true, ...(enforcedAt && { enforcedAt }) }
      : undefined;
  }

  /** Asks for a write. */
  demand(): void {
    this.#due = true;
  }

  /** Remembers an enforced workload that is about to be removed, and asks for a write if new. */
  remember({ id, enforcedAt }: WorkloadRecord): void {
    const isKnown = this.#enforcedRemoved.has(id);
    if (!isKnown || isLaterCommit(enforcedAt, this.#enforcedRemoved.get(id))) {
      this.#enforcedRemoved.set(id, enforcedAt);
      this.#due = true;
    }
  }

  /** Forgets a workload that is about to be removed without an enforced body. */
  forget(id: string): void {
    this.#enforcedRemoved.delete(id);
  }

  /** Takes over which removed workloads the stored value remembers; of two marks the later counts. */
  adopt(stored: PartitionOwner | undefined): void {
    if (stored === undefined || stored === this.#adopted) return;
    this.#adopted = stored;
    const marks = new Map(stored.enforcedRemoved.map((id) => [id, stored.enforcedRemovedAt[id]]));
    for (const [id, at] of this.#enforcedRemoved) {
      if (!isLaterCommit(marks.get(id), at)) marks.set(id, at);
    }
    this.#enforcedRemoved = marks;
  }

  /** Takes the partition over from what is stored: earlier take-overs are those of this log alone. */
  succeed(stored: StoredOwner | undefined): void {
    this.adopt(stored?.owner);
    this.#takenAt = undefined;
    this.#lacksTakeOver = false;
    this.#takeOvers = stored === undefined ? [] : [...stored.owner.claims, stored.place];
  }

  /** The take-over was stored. */
  takenOver(revision: number): void {
    this.#takenAt = revision;
  }

  /** A record of the partition was read: if it is the take-over, its place is remembered. */
  folded(revision: number, timeUnixMs: number): void {
    if (revision !== this.#takenAt) return;
    this.#takenAt = undefined;
    this.#takeOvers = [...this.#takeOvers, registryPlace(revision, timeUnixMs)];
    this.#due ||= this.#lacksTakeOver;
    this.#lacksTakeOver = false;
  }

  /** The value to write now. Drops the oldest memories above the limit. */
  write(wallMs: number): Uint8Array {
    const kept = [...this.#enforcedRemoved].slice(-ENFORCED_REMOVED_MAX);
    this.#enforcedRemoved = new Map(kept);
    this.#takeOvers = this.#takeOvers.slice(-TAKE_OVERS_MAX);
    this.#lacksTakeOver = this.#takenAt !== undefined;
    this.#due = false;
    return toBinary(
      PartitionOwnerSchema,
      create(PartitionOwnerSchema, {
        instance: this.#instance,
        timeUnixMs: BigInt(wallMs),
        enforcedRemoved: kept.map(([id]) => id),
        enforcedRemovedAt: Object.fromEntries(kept.flatMap(([id, at]) => (at ? [[id, at]] : []))),
        claims: [...this.#takeOvers],
      }),
    );
  }
}
