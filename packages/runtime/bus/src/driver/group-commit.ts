import type { AppendEffect } from "@ringwall/actor";
import { type StreamSettings, streamSettings } from "@ringwall/streams";
import { type Bus, isServerAtLeast } from "../connection/connect.ts";
import { ATOMIC_BATCH_MIN_VERSION, appendBatch } from "./append.ts";

/**
 * Minimum number of appends per batch. An atomic batch takes as long as 17 single synced appends.
 */
const MIN_GROUP_SIZE = 20;

/** An incomplete group is sent once no append has joined it for this long. */
const GROUP_QUIET_MS = 10;

interface Member {
  readonly effect: AppendEffect;
  readonly resolve: (sequence: number | undefined) => void;
}

interface Group {
  readonly members: Member[];
  timer?: NodeJS.Timeout;
}

/**
 * Group commit: sends fenced appends to a stream as one atomic batch, which costs the server a
 * single fsync. This helps wide changes, which write to all 64 partitions. A group has the appends
 * of one tick, and waits for more if they announce a larger `groupSize`. Each append keeps its own
 * fence. If the batch fails for any reason, each append is sent separately, and its fence detects
 * whether it was already stored.
 */
export class GroupCommit {
  readonly #bus: Bus;
  readonly #settings: ReadonlyMap<string, StreamSettings>;
  readonly #groups = new Map<string, Group>();

  constructor(bus: Bus) {
    this.#bus = bus;
    this.#settings = streamSettings(bus.names);
  }

  /**
   * Adds an append to the current group. Resolves to its sequence. Returns or resolves to undefined
   * if the caller must send the append separately.
   */
  store(effect: AppendEffect): Promise<number | undefined> | undefined {
    const { stream, expect, once, before } = effect;
    // A `once` append cannot join, because it could not be resent after a failed batch.
    if (!expect || once || before || !this.#settings.get(stream)?.allow_atomic) return undefined;
    const group = this.#groups.get(stream) ?? { members: [] };
    this.#groups.set(stream, group);
    if (group.members.length === 0 || group.timer !== undefined) {
      clearTimeout(group.timer);
      delete group.timer;
      queueMicrotask(() => this.#sendOrWait(stream, group));
    }
    return new Promise((resolve) => group.members.push({ effect, resolve }));
  }

  #sendOrWait(stream: string, group: Group): void {
    const { members } = group;
    const expected = members[0]?.effect.groupSize ?? 0;
    if (members.length < expected && this.#paysOff(expected)) {
      group.timer = setTimeout(() => void this.#send(stream, members), GROUP_QUIET_MS);
    } else {
      void this.#send(stream, members);
    }
  }

  async #send(stream: string, members: readonly Member[]): Promise<void> {
    this.#groups.delete(stream);
    const effects = members.map(({ effect }) => effect);
    const first = this.#paysOff(members.length)
      ? await appendBatch(this.#bus, effects).catch(() => undefined)
      : undefined;
    for (const [place, { resolve }] of members.entries()) resolve(first && first + place);
  }

  #paysOff(appends: number): boolean {
    return appends >= MIN_GROUP_SIZE && isServerAtLeast(this.#bus.nc, ATOMIC_BATCH_MIN_VERSION);
  }
}
