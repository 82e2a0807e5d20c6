import type { AppendEffect } from "@ringwall/actor";
import { type StreamSettings, streamSettings } from "@ringwall/logs";
import { type Bus, isAtLeast } from "../connect.ts";
import { appendTogether, WHOLE_BATCH_SERVER } from "./append.ts";

/** Fewest appends that are sent together: an atomic batch takes as long as 17 synced ones. */
const GROUP_LEAST = 20;

interface Member {
  readonly effect: AppendEffect;
  readonly resolve: (sequence: number | undefined) => void;
}

/**
 * Stores the fenced appends that one turn has for a stream as one atomic batch, which the server
 * syncs once: a wide change writes to all 64 partitions. Each keeps its fence. Where that fails, for whatever
 * reason, each is sent by itself, and its fence tells whether it is stored already.
 */
export class GroupCommit {
  readonly #bus: Bus;
  readonly #settings: ReadonlyMap<string, StreamSettings>;
  readonly #groups = new Map<string, Member[]>();

  constructor(bus: Bus) {
    this.#bus = bus;
    this.#settings = streamSettings(bus.names);
  }

  /** Where it was stored together with others; undefined if it has to be sent by itself. */
  store(effect: AppendEffect): Promise<number | undefined> | undefined {
    const { stream, expect, once, before } = effect;
    // What may be sent only once could not be sent by itself afterwards.
    if (!expect || once || before || !this.#settings.get(stream)?.allow_atomic) return undefined;
    const group = this.#groups.get(stream) ?? [];
    this.#groups.set(stream, group);
    if (group.length === 0) queueMicrotask(() => void this.#send(stream, group));
    return new Promise((resolve) => group.push({ effect, resolve }));
  }

  async #send(stream: string, group: readonly Member[]): Promise<void> {
    this.#groups.delete(stream);
    const effects = group.map(({ effect }) => effect);
    const pays = group.length >= GROUP_LEAST && isAtLeast(this.#bus.nc, WHOLE_BATCH_SERVER);
    const first = pays
      ? await appendTogether(this.#bus, effects).catch(() => undefined)
      : undefined;
    for (const [place, { resolve }] of group.entries()) resolve(first && first + place);
  }
}
