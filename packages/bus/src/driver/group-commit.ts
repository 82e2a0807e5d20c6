import type { AppendEffect } from "@ringwall/actor";
import { type StreamSettings, streamSettings } from "@ringwall/streams";
import { type Bus, isServerAtLeast } from "../connect.ts";
import { ATOMIC_BATCH_MIN_VERSION, appendBatch } from "./append.ts";

/**
 * Minimum number of appends per batch. An atomic batch takes as long as 17 single synced appends.
 */
const MIN_GROUP_SIZE = 20;

interface Member {
  readonly effect: AppendEffect;
  readonly resolve: (sequence: number | undefined) => void;
}

/**
 * Group commit: sends one tick's fenced appends to a stream as one atomic batch, which costs the
 * server a single fsync. This helps wide changes, which write to all 64 partitions. Each append
 * keeps its own fence. If the batch fails for any reason, each append is sent separately, and its
 * fence detects whether it was already stored.
 */
export class GroupCommit {
  readonly #bus: Bus;
  readonly #settings: ReadonlyMap<string, StreamSettings>;
  readonly #groups = new Map<string, Member[]>();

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
    const group = this.#groups.get(stream) ?? [];
    this.#groups.set(stream, group);
    if (group.length === 0) queueMicrotask(() => void this.#send(stream, group));
    return new Promise((resolve) => group.push({ effect, resolve }));
  }

  async #send(stream: string, group: readonly Member[]): Promise<void> {
    this.#groups.delete(stream);
    const effects = group.map(({ effect }) => effect);
    const pays =
      group.length >= MIN_GROUP_SIZE && isServerAtLeast(this.#bus.nc, ATOMIC_BATCH_MIN_VERSION);
    const first = pays ? await appendBatch(this.#bus, effects).catch(() => undefined) : undefined;
    for (const [place, { resolve }] of group.entries()) resolve(first && first + place);
  }
}
