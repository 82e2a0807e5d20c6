import {
  describeSourceDrops,
  MAX_SOURCE_DROPS,
  type SourceDropKind,
  type SourceDrops,
} from "@ringwall/wire";
import type { AgentLog } from "../runtime/agent-log.ts";

/** Adds packets to the agent's metric. */
export type CountDrops = (kind: SourceDropKind, packets: number) => void;

/**
 * Decides what the control plane is told about dropped packets. An entry changes only when its count
 * has doubled, so a guest that never stops sending causes a few dozen reports in all.
 */
export class DropReport {
  readonly #log: AgentLog | undefined;
  readonly #count: CountDrops | undefined;
  #latest: ReadonlyMap<string, SourceDrops> = new Map();
  #reported: ReadonlyMap<string, SourceDrops> = new Map();
  #entries: readonly SourceDrops[] = [];

  constructor(log?: AgentLog, count?: CountDrops) {
    this.#log = log;
    this.#count = count;
  }

  /** One entry for each guest and kind, in a fixed order. */
  get entries(): readonly SourceDrops[] {
    return this.#entries;
  }

  /** Takes all that the kernel's counters now hold. */
  update(found: readonly SourceDrops[]): void {
    const latest = mergeByKind(found);
    const reported = new Map<string, SourceDrops>();
    for (const [key, drops] of latest) {
      const { workload: guest, kind, packets } = drops;
      const counted = this.#latest.get(key)?.packets ?? 0n;
      if (packets > counted) this.#count?.(kind, Number(packets - counted));
      if (reported.size === MAX_SOURCE_DROPS) continue;
      const before = this.#reported.get(key);
      reported.set(key, before && packets < 2n * before.packets ? before : drops);
      const reason = describeSourceDrops(drops);
      if (!before) this.#log?.("warn", "a source check has dropped packets", { guest, reason });
    }
    this.#latest = latest;
    this.#reported = reported;
    this.#entries = [...reported.values()];
  }
}

/** The entry with the most packets gives the link and the address. */
function mergeByKind(found: readonly SourceDrops[]): Map<string, SourceDrops> {
  const merged = new Map<string, SourceDrops>();
  for (const drops of found.toSorted((a, b) => Number(b.packets - a.packets))) {
    const key = `${drops.workload} ${drops.kind}`;
    const first = merged.get(key);
    merged.set(key, first ? { ...first, packets: first.packets + drops.packets } : drops);
  }
  return new Map([...merged].sort(([a], [b]) => (a < b ? -1 : 1)));
}
