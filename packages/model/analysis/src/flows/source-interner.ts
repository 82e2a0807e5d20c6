import type { FlowParty } from "@ringwall/wire";
import type { Source } from "./source.ts";

/** Maximum number of interned sources. A full table is cleared, which only costs some sharing. */
const MAX_SOURCES = 100_000;

interface Entry {
  readonly source: Source;
  references: number;
}

/** Lets the flows with equal sources share one object, for as long as any of them is stored. */
export class SourceInterner {
  readonly #entries = new Map<string, Entry>();

  /** Returns the shared source, and counts one reference to it. */
  hold(cidr: string, party: FlowParty, names: readonly string[]): Source {
    const source = names.length === 0 ? { cidr, party } : { cidr, party, names };
    const key = keyOf(source);
    const entry = this.#entries.get(key);
    if (entry !== undefined && isSameParty(entry.source.party, party)) {
      entry.references += 1;
      return entry.source;
    }
    if (this.#entries.size >= MAX_SOURCES) this.clear();
    this.#entries.set(key, { source, references: 1 });
    return source;
  }

  /** Drops one reference, and forgets the source with its last. */
  release(source: Source): void {
    const key = keyOf(source);
    const entry = this.#entries.get(key);
    if (entry?.source !== source) return;
    entry.references -= 1;
    if (entry.references === 0) this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }
}

/** Labels would make a key as large as its source. Of the sources with one key, the latest is shared. */
function keyOf({ cidr, party, names = [] }: Source): string {
  return [cidr, party.workload, party.others.length, ...names].join(" ");
}

function isSameParty(a: FlowParty, b: FlowParty | undefined): boolean {
  if (a.workload !== b?.workload || a.addressGroup !== b.addressGroup) return false;
  const keys = Object.keys(a.labels);
  return (
    keys.length === Object.keys(b.labels).length &&
    keys.every((key) => a.labels[key] === b.labels[key]) &&
    a.others.length === b.others.length &&
    a.others.every((other, at) => isSameParty(other, b.others[at]))
  );
}
