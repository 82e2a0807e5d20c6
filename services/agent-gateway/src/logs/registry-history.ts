import type { StoredRecord } from "@ringwall/actor";
import {
  type HistoryVerdict,
  type Names,
  type RegistryFollower,
  TakeoverHistory,
} from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";

/**
 * Checks inputs against the takeovers in REGISTRY. Their ids come from a reader of the OWNER keys.
 * The follower, which has no payloads, tells whether that reader has any left to deliver.
 */
export class RegistryHistory {
  readonly #owners: TakeoverHistory;
  readonly #follower: RegistryFollower;
  readonly #reached: () => void;
  /** The lowest revision of a takeover that was asked for before it was read. */
  #awaited = Number.POSITIVE_INFINITY;

  /** `reached` is called when an `unread` verdict may have changed. */
  constructor(names: Names, follower: RegistryFollower, reached: () => void) {
    this.#owners = new TakeoverHistory(names);
    this.#follower = follower;
    this.#reached = reached;
  }

  addOwner(record: StoredRecord): void {
    this.#owners.add(record);
    this.advance(record.sequence);
  }

  /** Call when the follower has advanced, or the reader of the OWNER keys has reached `revision`. */
  advance(revision = 0): void {
    if (Math.max(revision, this.#follower.consistentRevision) < this.#awaited) return;
    this.#awaited = Number.POSITIVE_INFINITY;
    this.#reached();
  }

  clear(): void {
    this.#owners.clear();
  }

  verify(inputs: Inputs): HistoryVerdict {
    const { partition = 0, revision = 0n } = inputs.registryTakeover ?? {};
    const { takeovers, consistentRevision } = this.#follower;
    const isCurrent = this.#owners.revisionOf(partition) >= takeovers.revisionOf(partition);
    const verdict = this.#owners.verify(inputs, isCurrent ? consistentRevision : 0);
    if (verdict !== "unread") return verdict;
    this.#awaited = Math.min(this.#awaited, Number(revision));
    // A restored stream may stay too short for a long time. Until then, times give an early warning.
    return this.#owners.isOutOfOrder(inputs) ? "lost" : "unread";
  }
}
