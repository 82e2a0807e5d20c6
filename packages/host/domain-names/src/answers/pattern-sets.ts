import { MAX_ADDRESSES, MAX_ADDRESSES_PER_PATTERN } from "../limits.ts";
import { RecentMap } from "./recent-map.ts";

/** An answer writes a known address again after this time, in case someone has emptied the set. */
const REWRITE_MS = 1000;
/** Renews the kernel's timeout, so that each address outlasts the agent by almost a day. */
const RENEW_MS = 3_600_000;

/** A change that the kernel's sets need. Changes must be applied in their order. */
export interface SetChange {
  readonly operation: "add" | "remove";
  readonly pattern: string;
  readonly address: string;
}

export interface Member {
  readonly pattern: string;
  readonly address: string;
  readonly expiresAt: number;
  /** The name in the latest answer. Undefined for an address that was adopted from the kernel. */
  readonly name: string | undefined;
}

interface WrittenMember extends Member {
  writtenAt: number;
}

/**
 * The addresses that the kernel should have for each pattern. They do not depend on the cache of
 * records, so no number of other names can push them out.
 */
export class PatternSets {
  evictions = 0;
  readonly #sets = new Map<string, RecentMap<WrittenMember>>();
  #size = 0;

  has(pattern: string): boolean {
    return this.#sets.has(pattern);
  }

  /** Returns the patterns that are new. */
  setPatterns(patterns: ReadonlySet<string>): Set<string> {
    for (const [pattern, set] of this.#sets) {
      if (patterns.has(pattern)) continue;
      this.#size -= set.size;
      this.#sets.delete(pattern);
    }
    const added = new Set([...patterns].filter((pattern) => !this.has(pattern)));
    for (const pattern of added) this.#sets.set(pattern, new RecentMap(MAX_ADDRESSES_PER_PATTERN));
    return added;
  }

  add(member: Member, now: number): SetChange[] {
    const { pattern, address, name } = member;
    const set = this.#sets.get(pattern);
    if (set === undefined) return [];
    const known = set.get(address);
    const isCurrent = known?.name !== undefined && now - known.writtenAt < REWRITE_MS;
    const expiresAt = Math.max(member.expiresAt, (known ?? member).expiresAt);
    const writtenAt = isCurrent ? known.writtenAt : now;
    if (known === undefined) this.#size += 1;
    const evicted =
      set.put(address, { pattern, address, name, expiresAt, writtenAt }) ?? this.#makeRoom();
    // Writing an adopted address would renew it in the kernel without an answer.
    const added = isCurrent || name === undefined ? [] : [change("add", member)];
    if (evicted === undefined) return added;
    this.#size -= 1;
    this.evictions += 1;
    return [change("remove", evicted), ...added];
  }

  expire(now: number): SetChange[] {
    const changes: SetChange[] = [];
    for (const set of this.#sets.values()) {
      for (const member of set.values()) {
        if (member.expiresAt <= now) {
          set.delete(member.address);
          this.#size -= 1;
          changes.push(change("remove", member));
        } else if (member.name !== undefined && now - member.writtenAt >= RENEW_MS) {
          member.writtenAt = now;
          changes.push(change("add", member));
        }
      }
    }
    return changes;
  }

  addressesOf(pattern: string): string[] {
    return [...(this.#sets.get(pattern)?.keys() ?? [])];
  }

  members(): Member[] {
    return [...this.#sets.values()].flatMap((set) => [...set.values()]);
  }

  /** The largest set gives way, so one busy pattern cannot empty the others. */
  #makeRoom(): Member | undefined {
    if (this.#size <= MAX_ADDRESSES) return undefined;
    return [...this.#sets.values()].reduce((a, b) => (b.size > a.size ? b : a)).takeOldest();
  }
}

function change(operation: SetChange["operation"], { pattern, address }: Member): SetChange {
  return { operation, pattern, address };
}
