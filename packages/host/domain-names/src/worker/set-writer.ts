import { setImmediate as nextTurn } from "node:timers/promises";
import type { NameMemory, SetChange } from "../answers/name-memory.ts";
import { RecentMap } from "../answers/recent-map.ts";
import { patternKey } from "../kernel/commands.ts";
import { formatElement, type KernelElement } from "../kernel/elements.ts";
import { MAX_ADDRESSES } from "../limits.ts";
import type { CommandSender } from "./command-sender.ts";

/** Longer than any load can take. */
const REMOVAL_MEMORY_MS = 150_000;

interface PatternState {
  readonly key: string;
  /** When each address expires that no answer has confirmed since its adoption. */
  readonly adopted: Map<string, number>;
}

/** Keeps the name sets of all tables equal to a `NameMemory`. One command reaches every table. */
export class SetWriter {
  readonly #memory: NameMemory;
  readonly #commands: CommandSender;
  /** A load that was under way may have brought these addresses back. */
  readonly #removals = new RecentMap<{ pattern: string; address: string; removedAt: number }>(
    MAX_ADDRESSES,
  );
  #states = new Map<string, PatternState>();

  constructor(memory: NameMemory, commands: CommandSender) {
    this.#memory = memory;
    this.#commands = commands;
  }

  setPatterns(patterns: readonly string[], now: number): void {
    this.#states = new Map(
      patterns.map((pattern) => [pattern, this.#states.get(pattern) ?? initialState(pattern)]),
    );
    this.apply(this.#memory.setPatterns(patterns, now), now);
  }

  apply(changes: readonly SetChange[], now: number): void {
    for (const { operation, pattern, address } of changes) {
      const state = this.#states.get(pattern);
      if (state === undefined) continue;
      state.adopted.delete(address);
      if (operation === "remove")
        this.#removals.put(state.key + address, { pattern, address, removedAt: now });
      else this.#removals.delete(state.key + address);
      this.#commands.send(operation, address, state.key);
    }
  }

  adopt(pattern: string, elements: readonly KernelElement[], now: number): void {
    const state = this.#states.get(pattern);
    if (state === undefined) return;
    const known = new Set(this.#memory.addressesOf(pattern));
    const byLifetime = new Map<number, string[]>();
    for (const { address, lifetimeMs } of elements) {
      if (known.has(address) || this.#removals.has(state.key + address)) continue;
      state.adopted.set(address, now + lifetimeMs);
      // Whole minutes keep the number of groups small.
      const rounded = Math.ceil(lifetimeMs / 60_000) * 60_000;
      const group = byLifetime.get(rounded);
      if (group === undefined) byLifetime.set(rounded, [address]);
      else group.push(address);
    }
    for (const [lifetimeMs, addresses] of byLifetime) {
      this.apply(this.#memory.adopt(pattern, addresses, now, lifetimeMs), now);
    }
  }

  /** Removes those of the addresses that the memory lacks. */
  removeUnknown(pattern: string, addresses: readonly string[], now: number): void {
    const known = new Set(this.#memory.addressesOf(pattern));
    const unknown = addresses.filter((address) => !known.has(address));
    this.apply(
      unknown.map((address) => ({ operation: "remove", pattern, address })),
      now,
    );
  }

  elementsOf(pattern: string, now: number): string[] {
    const adopted = this.#states.get(pattern)?.adopted;
    return this.#memory.addressesOf(pattern).map((address) => {
      const expiresAt = adopted?.get(address);
      return expiresAt === undefined
        ? address
        : formatElement({ address, lifetimeMs: expiresAt - now });
    });
  }

  /** Repeats the commands that the patterns' sets may have missed. Answers are served in between. */
  async rewrite(patterns: Iterable<string> = this.#states.keys()): Promise<void> {
    const wanted = new Set(patterns);
    for (const { pattern, address } of this.#removals.values()) {
      const state = this.#states.get(pattern);
      if (state && wanted.has(pattern)) this.#commands.send("remove", address, state.key);
    }
    for (const pattern of wanted) {
      const state = this.#states.get(pattern);
      for (const address of this.#memory.addressesOf(pattern)) {
        if (state?.adopted.has(address) === false) this.#commands.send("add", address, state.key);
      }
      await nextTurn();
    }
  }

  forgetOldRemovals(now: number): void {
    for (const [key, { removedAt }] of this.#removals) {
      if (now - removedAt < REMOVAL_MEMORY_MS) break;
      this.#removals.delete(key);
    }
  }
}

function initialState(pattern: string): PatternState {
  return { key: patternKey(pattern), adopted: new Map() };
}
