import { create, toBinary } from "@bufbuild/protobuf";
import type { StoredChain } from "@ringwall/streams";
import {
  type PartitionOwner,
  PartitionOwnerSchema,
  type RegistryPlace,
  type WorkloadRecord,
} from "@ringwall/wire";
import { registryPosition, type StoredOwner } from "../registry/stored-workload.ts";
import type { EnforcedFlag } from "../reports/report.ts";
import type { RemovedFlags } from "./removed-flags.ts";
import { hasGeneratedName } from "./removed-kinds.ts";

/** Maximum takeover times recorded per partition. The oldest are dropped. */
const TAKE_OVERS_MAX = 128;

/**
 * The value of a partition's OWNER key. It must be written:
 * - at a takeover;
 * - after each removal, because the removal marker expires and the fence would move backwards;
 * - before removing an enforced workload, so that the host is still enforced if it returns.
 */
export class OwnerKey {
  readonly #instance: string;
  readonly #flags: RemovedFlags;
  #takeOvers: readonly RegistryPlace[] = [];
  /** The revision of this instance's takeover, until that record's timestamp has been read. */
  #takenAt: number | undefined;
  /** True if the key was rewritten before the takeover's position was known, and so omits it. */
  #lacksTakeOver = false;
  #due = false;
  #adopted: PartitionOwner | undefined;

  constructor(instance: string, flags: RemovedFlags) {
    this.#flags = flags;
    this.#instance = instance;
  }

  /** True if the key must be written before any other record. */
  get due(): boolean {
    return this.#due;
  }

  /** Returns the enforced flag of a workload that was removed while enforced. */
  flagOf(id: string): EnforcedFlag | undefined {
    return this.#flags.get(id);
  }

  /** Marks the key as due for a write. */
  markDue(): void {
    this.#due = true;
  }

  /**
   * Saves the flag of an enforced workload that is about to be removed. A new flag makes the key
   * due, except that of a pod with a random name, which can wait for the write after the removal.
   */
  remember(record: WorkloadRecord): void {
    if (this.#flags.add(record) && !hasGeneratedName(record)) this.#due = true;
  }

  /** Drops the saved flag of a workload that is about to be removed while not enforced. */
  forget(id: string): void {
    this.#flags.delete(id);
  }

  /** Merges in the stored value's flags of removed workloads. The later of two flags wins. */
  adopt(stored: PartitionOwner | undefined): void {
    if (stored === undefined || stored === this.#adopted) return;
    this.#adopted = stored;
    this.#flags.merge(stored);
  }

  /**
   * Prepares a takeover. The takeover history is replaced by the stored one, so that it only
   * contains takeovers of this log.
   */
  prepareTakeover(stored: StoredOwner | undefined): void {
    this.adopt(stored?.owner);
    this.#takenAt = undefined;
    this.#lacksTakeOver = false;
    this.#takeOvers = stored === undefined ? [] : [...stored.owner.claims, stored.place];
  }

  /** Call once the takeover has been stored at `revision`. */
  recordTakeover(revision: number): void {
    this.#takenAt = revision;
  }

  /**
   * Call for each record read from the partition. Adds this instance's takeover to the history when
   * its record arrives.
   */
  onRecordApplied(revision: number, timeUnixMs: number): void {
    if (revision !== this.#takenAt) return;
    this.#takenAt = undefined;
    this.#takeOvers = [...this.#takeOvers, registryPosition(revision, timeUnixMs)];
    this.#due ||= this.#lacksTakeOver;
    this.#lacksTakeOver = false;
  }

  /**
   * Returns the encoded value to write and clears `due`. Drops the oldest entries over the limits.
   */
  write(wallMs: number, chain: StoredChain): Uint8Array {
    this.#flags.trim();
    this.#takeOvers = this.#takeOvers.slice(-TAKE_OVERS_MAX);
    this.#lacksTakeOver = this.#takenAt !== undefined;
    this.#due = false;
    return toBinary(
      PartitionOwnerSchema,
      create(PartitionOwnerSchema, {
        instance: this.#instance,
        timeUnixMs: BigInt(wallMs),
        ...this.#flags.encode(),
        claims: [...this.#takeOvers],
        ...chain,
      }),
    );
  }
}
