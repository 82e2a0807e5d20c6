import type { NameMemory, SetChange } from "../answers/name-memory.ts";
import { RecentMap } from "../answers/recent-map.ts";
import { patternKey } from "../kernel/commands.ts";
import { formatElement, type KernelElement } from "../kernel/elements.ts";
import { MAX_ADDRESSES_PER_PATTERN } from "../limits.ts";
import type { CommandSender } from "./command-sender.ts";

/** Longer than any load can take. */
const REMOVAL_MEMORY_MS = 150_000;

interface PatternState {
  readonly key: string;
  /** When each address expires that no answer has confirmed since its adoption. */
  readonly adopted: Map<string, number>;
  /** When addresses were removed. A load that was under way may have brought them back. */
  readonly removed: RecentMap<number>;
}

/** Keeps the name sets of all tables equal to a `NameMemory`. One command reaches every table. */
export class SetWriter {
  readonly #memory: NameMemory;
  readonly #commands: CommandSender;
  #states = new Map<string, PatternState>();

  constructor(memory: NameMemory, commands: CommandSender) {
    this.#memory = memory;
    this.#commands = commands;
  }

  get patterns(): string[] {
    return [...this.#states.keys()];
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
      if (operation === "remove") state.removed.put(address, now);
      else state.removed.delete(address);
      this.#commands.send(operation, address, state.key);
    }
  }

  adopt(pattern: string, elements: readonly KernelElement[], now: number): void {
    const state = this.#states.get(pattern);
    if (state === undefined) return;
    const known = new Set(this.#memory.addressesOf(pattern));
    const byLifetime = new Map<number, string[]>();
    for (const { address, lifetimeMs } of elements) {
      if (known.has(address) || state.removed.has(address)) continue;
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

  elementsOf(pattern: string, now: number): string[] {
    const adopted = this.#states.get(pattern)?.adopted;
    return this.#memory.addressesOf(pattern).map((address) => {
      const expiresAt = adopted?.get(address);
      return expiresAt === undefined
        ? address
        : formatElement({ address, lifetimeMs: expiresAt - now });
    });
  }

  /** Repeats the commands that a pattern's sets may have missed. */
  rewrite(pattern: string): void {
    const state = this.#states.get(pattern);
    if (state === undefined) return;
    for (const address of state.removed.keys()) this.#commands.send("remove", address, state.key);
    for (const address of this.#memory.addressesOf(pattern)) {
      if (!state.adopted.has(address)) this.#commands.send("add", address, state.key);
    }
  }

  forgetOldRemovals(now: number): void {
    for (const { removed } of this.#states.values()) {
      for (const [address, removedAt] of removed) {
        if (now - removedAt < REMOVAL_MEMORY_MS) break;
        removed.delete(address);
      }
    }
  }
}

function initialState(pattern: string): PatternState {
  return {
    key: patternKey(pattern),
    adopted: new Map(),
    removed: new RecentMap(MAX_ADDRESSES_PER_PATTERN),
  };
}
