import type { StoredRecord } from "@ringwall/actor";
import { firstIndex } from "@ringwall/basics";
import { readOwner } from "./registry-values.ts";

/**
 * Tolerated clock skew. Timestamps can step back after a clock correction or a change of server.
 */
export const CLOCK_SKEW_MS = 250;

/** The revision of a REGISTRY record and the time it was stored. */
interface RevisionTime {
  readonly revision: number;
  readonly timeUnixMs: number;
}

/** A reference to a REGISTRY revision. Its time is 0 if unknown. */
export interface RegistryReference {
  readonly registryRevision: bigint;
  readonly registryTimeUnixMs: bigint;
}

/**
 * Detects references to a REGISTRY history that has since been rolled back. It collects the
 * revision and time of each partition takeover from the OWNER keys. Time increases with revision,
 * so a (revision, time) pair that does not fit between the takeovers is from a lost history. The
 * referenced record itself cannot be checked, because a later write may have replaced it.
 */
export class TakeoverHistory {
  readonly #bySubject = new Map<string, readonly RevisionTime[]>();
  #revisions: readonly RevisionTime[] | undefined;
  /** Prefix maximum and suffix minimum of the times in `#revisions`. */
  #latest: readonly number[] = [];
  #earliest: readonly number[] = [];

  /** Adds an OWNER record. Its own revision and time count even if its value is unreadable. */
  add(record: StoredRecord): void {
    const { subject, sequence } = record;
    const places = [{ revision: sequence, timeUnixMs: Math.trunc(record.timeUnixMs) }];
    for (const { revision, timeUnixMs } of readOwner(record)?.claims ?? []) {
      places.push({ revision: Number(revision), timeUnixMs: Number(timeUnixMs) });
    }
    this.#bySubject.set(subject, places);
    this.#revisions = undefined;
  }

  /** Resets the state. Call it before re-reading a recreated or rolled-back stream. */
  clear(): void {
    this.#bySubject.clear();
    this.#revisions = undefined;
  }

  /**
   * True if the reference cannot belong to this stream: its time is before that of a lower
   * revision, or after that of a higher one, by more than `CLOCK_SKEW_MS`.
   */
  contradicts({ registryRevision, registryTimeUnixMs }: RegistryReference): boolean {
    if (registryTimeUnixMs === 0n) return false;
    const places = this.#sorted();
    const revision = Number(registryRevision);
    const time = Number(registryTimeUnixMs);
    const behind = firstIndex(places, (place) => place.revision > revision);
    const latest = this.#latest[behind - 1] ?? 0;
    const from = places[behind - 1]?.revision === revision ? behind - 1 : behind;
    const earliest = this.#earliest[from] ?? Number.POSITIVE_INFINITY;
    return latest > time + CLOCK_SKEW_MS || earliest < time - CLOCK_SKEW_MS;
  }

  #sorted(): readonly RevisionTime[] {
    if (this.#revisions === undefined) {
      const places = [...this.#bySubject.values()].flat().sort((a, b) => a.revision - b.revision);
      let latest = 0;
      this.#latest = places.map(({ timeUnixMs }) => (latest = Math.max(latest, timeUnixMs)));
      let earliest = Number.POSITIVE_INFINITY;
      this.#earliest = places
        .toReversed()
        .map(({ timeUnixMs }) => (earliest = Math.min(earliest, timeUnixMs)))
        .reverse();
      this.#revisions = places;
    }
    return this.#revisions;
  }
}
