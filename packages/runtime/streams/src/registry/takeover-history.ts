import { create } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { firstIndex } from "@ringwall/basics";
import { type Takeover, TakeoverSchema } from "@ringwall/wire";
import type { Names } from "../names.ts";
import { parseRegistryKey } from "./registry-key.ts";
import { readOwner } from "./registry-values.ts";
import { type ChainLink, readChain, TAKEOVER_CHAIN_MAX } from "./takeover-chain.ts";

/** Tolerated clock skew, wherever the times of two records are compared. */
export const CLOCK_SKEW_MS = 250;

/** The revision of a REGISTRY record and the time it was stored. */
interface RevisionTime {
  readonly revision: number;
  readonly timeUnixMs: number;
}

/** What a partition's OWNER record says about the stream's past. */
interface OwnerPast {
  readonly chain: readonly ChainLink[];
  readonly times: readonly RevisionTime[];
}

/** A partition's OWNER record. Most are replaced before anyone needs their value. */
interface Owner {
  readonly record: StoredRecord;
  past?: OwnerPast;
}

/** A reference to a REGISTRY revision. Its time is 0 if unknown. */
export interface RegistryReference {
  readonly registryRevision: bigint;
  readonly registryTimeUnixMs: bigint;
  readonly registryTakeover?: Omit<Takeover, "$typeName"> | undefined;
}

/**
 * - `kept`: nothing that was read contradicts the reference.
 * - `lost`: the reference belongs to a history that was rolled back.
 * - `unread`: the reader has not reached the takeover that the reference names.
 */
export type HistoryVerdict = "kept" | "lost" | "unread";

/**
 * Detects references to a REGISTRY history that has since been rolled back. The referenced record
 * itself cannot be checked, because a later write may have replaced it. But registrars take over
 * their partitions after a rollback, so the last takeover before a revision identifies its history.
 * See ADR 5.
 */
export class TakeoverHistory {
  readonly #names: Names;
  readonly #owners = new Map<number, Owner>();
  /** The times of all owners, by revision. */
  #times: readonly RevisionTime[] | undefined;

  constructor(names: Names) {
    this.#names = names;
  }

  /** Adds an OWNER record. Its own revision and time count even if its value is unreadable. */
  add(record: StoredRecord): void {
    const key = parseRegistryKey(this.#names, record.subject);
    if (key?.kind !== "owner") return;
    // The payload may be a view of a much larger buffer.
    const payload = new Uint8Array(record.payload);
    this.#owners.set(key.partition, { record: { ...record, payload } });
    this.#times = undefined;
  }

  /** Resets the state. Call it before re-reading a recreated or rolled-back stream. */
  clear(): void {
    this.#owners.clear();
    this.#times = undefined;
  }

  /** Returns the revision of a partition's OWNER record, or 0 if there is none. */
  revisionOf(partition: number): number {
    return this.#owners.get(partition)?.record.sequence ?? 0;
  }

  /** The last takeover. Undefined if a registrar that keeps no chain may have made a later one. */
  get latest(): Takeover | undefined {
    let latest = { partition: 0, revision: 0, id: 0 };
    for (const [partition, owner] of this.#owners) {
      const link = pastOf(owner).chain.at(-1);
      if (link !== undefined && link.revision > latest.revision) latest = { partition, ...link };
    }
    const { revision } = latest;
    if (revision === 0 || this.#uncovering(revision).length > 0) return undefined;
    return create(TakeoverSchema, { ...latest, revision: BigInt(revision) });
  }

  /**
   * Decides whether a reference belongs to this stream. `readUpTo` is a revision up to which the
   * caller has added every OWNER record of the partition that the reference names.
   */
  verify(reference: RegistryReference, readUpTo: number): HistoryVerdict {
    const { registryRevision, registryTakeover: takeover } = reference;
    if (takeover === undefined) return this.isOutOfOrder(reference) ? "lost" : "kept";
    const [revision, takenAt] = [Number(registryRevision), Number(takeover.revision)];
    let isFound = false;
    for (const owner of this.#owners.values()) {
      const link = pastOf(owner).chain.findLast((each) => each.revision <= revision);
      if (link === undefined || link.revision < takenAt) continue;
      if (link.revision > takenAt || link.id !== takeover.id) return "lost";
      isFound = true;
    }
    const uncovering = this.#uncovering(takenAt);
    if (!isFound) {
      const own = this.#owners.get(takeover.partition);
      if (Math.max(own?.record.sequence ?? 0, readUpTo) < takenAt) return "unread";
      if (own === undefined || !uncovering.includes(own)) return "lost";
    }
    if (uncovering.length === 0) return "kept";
    const isTrimmed = uncovering.every((owner) => pastOf(owner).chain.length >= TAKEOVER_CHAIN_MAX);
    const isLost = isTrimmed ? this.#isNewerThanMost(reference) : this.isOutOfOrder(reference);
    return isLost ? "lost" : "kept";
  }

  /**
   * True if the reference is dated before the takeover that precedes it, or after the one that
   * follows it. A clock step has that effect too, so this counts only where ids cannot decide.
   */
  isOutOfOrder({ registryRevision, registryTimeUnixMs }: RegistryReference): boolean {
    if (registryTimeUnixMs === 0n) return false;
    const times = this.#sortedTimes();
    const [revision, time] = [Number(registryRevision), Number(registryTimeUnixMs)];
    const before = times[firstIndex(times, (each) => each.revision > revision) - 1];
    const after = times[firstIndex(times, (each) => each.revision >= revision)];
    return (
      (before?.timeUnixMs ?? 0) > time + CLOCK_SKEW_MS ||
      (after?.timeUnixMs ?? time) < time - CLOCK_SKEW_MS
    );
  }

  /** For a reference that precedes a whole chain: a clock step misdates only a few later takeovers. */
  #isNewerThanMost({ registryRevision, registryTimeUnixMs }: RegistryReference): boolean {
    const later = this.#sortedTimes().filter(({ revision }) => revision >= registryRevision);
    const oldestMs = Number(registryTimeUnixMs) - CLOCK_SKEW_MS;
    return 2 * later.filter(({ timeUnixMs }) => timeUnixMs < oldestMs).length > later.length;
  }

  /** Returns the owners whose chains may lack takeovers from `revision` on. */
  #uncovering(revision: number): Owner[] {
    return [...this.#owners.values()].filter(
      (owner) => (pastOf(owner).chain[0]?.revision ?? owner.record.sequence) > revision,
    );
  }

  #sortedTimes(): readonly RevisionTime[] {
    this.#times ??= [...this.#owners.values()]
      .flatMap((owner) => pastOf(owner).times)
      .sort((a, b) => a.revision - b.revision);
    return this.#times;
  }
}

function pastOf(owner: Owner): OwnerPast {
  if (owner.past === undefined) {
    const { sequence, timeUnixMs } = owner.record;
    const value = readOwner(owner.record);
    const times = [{ revision: sequence, timeUnixMs: Math.trunc(timeUnixMs) }];
    for (const claim of value?.claims ?? []) {
      times.push({ revision: Number(claim.revision), timeUnixMs: Number(claim.timeUnixMs) });
    }
    owner.past = { chain: value === undefined ? [] : readChain(value, sequence), times };
  }
  return owner.past;
}
