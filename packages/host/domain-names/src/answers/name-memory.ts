import { isDomainName, MAX_NAMES_PER_FLOW, patternsOfDomain } from "@ringwall/addresses";
import type { LearnedAddress } from "../contract.ts";
import { MAX_ALIASES, MAX_CNAME_STEPS, MAX_RECORDS } from "../limits.ts";
import type { Answer } from "./answer.ts";
import { PatternSets, type SetChange } from "./pattern-sets.ts";
import { type NameRecord, RecordCache } from "./record-cache.ts";
import type { Renewals } from "./renewals.ts";

export type { SetChange };

/** These bound the work for one answer if a target has many aliases or addresses. */
const MAX_EARLIER_ALIASES = 64;
const MAX_CACHED_ADDRESSES = 64;

/** A name, and the time until which aliases connect it with the end of an answer's chain. */
type LinkedName = Omit<NameRecord, "value">;

/** Remembers answers, and decides which addresses each pattern has. It does no I/O. */
export class NameMemory {
  readonly #graceMs: number;
  readonly #addresses = new RecordCache(MAX_RECORDS);
  readonly #aliases = new RecordCache(MAX_ALIASES);
  /** The aliases in the chains of allowed names, apart so that other names cannot crowd them out. */
  readonly #ruleAliases = new RecordCache(MAX_ALIASES);
  readonly #sets = new PatternSets();

  readonly #renewals: Renewals | undefined;

  constructor(graceMs: number, renewals?: Renewals) {
    this.#renewals = renewals;
    this.#graceMs = graceMs;
  }

  get counts(): { readonly records: number; readonly evictions: number } {
    const parts = [this.#addresses, this.#aliases, this.#ruleAliases, this.#sets];
    const evictions = parts.reduce((sum, part) => sum + part.evictions, 0);
    return { records: this.#addresses.size, evictions };
  }

  /** Gives the answer's addresses to each name in its chain, and to their aliases from earlier answers. */
  learn(answer: Answer, now: number, resolver?: string): SetChange[] {
    const chain = this.#learnChain(answer, now);
    const target = answer.aliases.at(-1)?.target;
    const addresses =
      answer.addresses.length === 0 && target !== undefined
        ? this.#knownAddresses(target)
        : answer.addresses.map(({ address, ttlMs }) => ({
            value: address,
            expiresAt: now + ttlMs + this.#graceMs,
          }));
    // Many aliases under one wildcard can share a target. One of them is enough to open it.
    const covered = new Set(chain.flatMap(({ name }) => this.#rulePatterns(name)));
    const earlier = this.#earlierAliases(chain, now).filter(({ name }, index) => {
      const { size } = covered;
      for (const pattern of this.#rulePatterns(name)) covered.add(pattern);
      return covered.size > size || (target === undefined && index < MAX_NAMES_PER_FLOW);
    });
    return [...earlier, ...chain]
      .filter(({ name }) => isDomainName(name))
      .flatMap(({ name, wasAsked, expiresAt: linkedUntil }) => {
        const patterns = this.#rulePatterns(name);
        return addresses.flatMap(({ value, expiresAt }) => {
          const record = { name, value, wasAsked, expiresAt: Math.min(expiresAt, linkedUntil) };
          this.#addresses.add(record);
          return this.#admit(record, patterns, now, resolver);
        });
      });
  }

  /** Replaces the patterns. A new one gets the remembered addresses of its names. */
  setPatterns(patterns: Iterable<string>, now: number): SetChange[] {
    const wanted = new Set(patterns);
    const added = this.#sets.setPatterns(wanted);
    this.#renewals?.setNames([...wanted].filter(isDomainName), (name) => this.allows(name), now);
    if (added.size === 0) return [];
    return [...this.#addresses.all()].flatMap((record) => {
      const matching = patternsOfDomain(record.name).filter((each) => added.has(each));
      return this.#admit(record, matching, now);
    });
  }

  /** Takes over what an earlier process left in the kernel for one of the current patterns. */
  adopt(
    pattern: string,
    addresses: readonly string[],
    now: number,
    lifetimeMs: number,
  ): SetChange[] {
    const known = new Set(this.addressesOf(pattern));
    const expiresAt = now + lifetimeMs;
    return addresses
      .filter((address) => !known.has(address))
      .flatMap((address) => this.#sets.add({ pattern, address, expiresAt, name: undefined }, now));
  }

  /** Visits every record, so call it about once a second. */
  expire(now: number): SetChange[] {
    this.#addresses.expire(now);
    this.#aliases.expire(now);
    this.#ruleAliases.expire(now);
    return this.#sets.expire(now);
  }

  /** True if a rule matches the name. */
  allows(name: string): boolean {
    return isDomainName(name) && this.#rulePatterns(name).length > 0;
  }

  addressesOf(pattern: string): string[] {
    return this.#sets.addressesOf(pattern);
  }

  /** Returns the names that rules match, and then the others that clients asked for, newest first. */
  namesOf(address: string): string[] {
    const ruled = new Map<string, string>();
    const asked: string[] = [];
    for (const { name, wasAsked } of this.#addresses.withValue(address).reverse()) {
      for (const pattern of this.#rulePatterns(name))
        ruled.set(pattern, ruled.get(pattern) ?? name);
      if (wasAsked && asked.length < MAX_NAMES_PER_FLOW) asked.push(name);
    }
    return [...new Set([...ruled.values(), ...asked])].slice(0, MAX_NAMES_PER_FLOW);
  }

  /** Returns every record, and every address in a set whose record is gone. */
  list(now: number): LearnedAddress[] {
    const members = this.#sets.members();
    const open = new Set(members.map(({ pattern, address }) => `${pattern} ${address}`));
    const rows = new Map<string, LearnedAddress>();
    const addRow = (name: string, address: string, expiresAt: number, isAdopted: boolean) => {
      const matching = isAdopted ? [name] : this.#rulePatterns(name);
      const patterns = matching.filter((pattern) => open.has(`${pattern} ${address}`));
      const expiresInMs = Math.max(0, Math.round(expiresAt - now));
      rows.set(`${name} ${address}`, { name, address, expiresInMs, patterns, isAdopted });
    };
    for (const { name, value, expiresAt } of this.#addresses.all())
      addRow(name, value, expiresAt, false);
    for (const { name, pattern, address, expiresAt } of members) {
      addRow(name ?? pattern, address, expiresAt, name === undefined);
    }
    return [...rows.values()];
  }

  #rulePatterns(name: string): string[] {
    return patternsOfDomain(name).filter((pattern) => this.#sets.has(pattern));
  }

  #admit(
    { name, value: address, expiresAt }: NameRecord,
    patterns: readonly string[],
    now: number,
    resolver?: string,
  ): SetChange[] {
    if (expiresAt < now || patterns.length === 0) return [];
    this.#renewals?.learned({ name, address, expiresAt, resolver }, now);
    return patterns.flatMap((pattern) =>
      this.#sets.add({ pattern, address, name, expiresAt }, now),
    );
  }

  /** Stores the answer's aliases. Returns the names of its chain, from the end to the question. */
  #learnChain({ name: asked, aliases }: Answer, now: number): LinkedName[] {
    const isAllowed =
      this.#rulePatterns(asked).length > 0 || this.#ruleAliases.withValue(asked, 1).length > 0;
    const cache = isAllowed ? this.#ruleAliases : this.#aliases;
    let linkedUntil = Number.POSITIVE_INFINITY;
    const chain: LinkedName[] = [];
    for (let step = aliases.length; step >= 0; step--) {
      const name = aliases[step - 1]?.target ?? asked;
      const wasAsked = step === 0;
      const alias = aliases[step];
      if (alias !== undefined) {
        const expiresAt = now + alias.ttlMs + this.#graceMs;
        cache.add({ name, value: alias.target, expiresAt, wasAsked });
        linkedUntil = Math.min(linkedUntil, expiresAt);
      }
      chain.push({ name, wasAsked, expiresAt: linkedUntil });
    }
    return chain;
  }

  /** A cache that still has an alias asks only for its target. The longest-lived come first. */
  #earlierAliases(chain: readonly LinkedName[], now: number): LinkedName[] {
    const found = new Map(chain.map((link, steps) => [link.name, { ...link, steps }]));
    for (const link of found.values()) {
      if (link.steps >= MAX_CNAME_STEPS) continue;
      const aliases = [
        ...this.#ruleAliases.withValue(link.name, MAX_EARLIER_ALIASES),
        ...this.#aliases.withValue(link.name, MAX_NAMES_PER_FLOW),
      ];
      for (const { name, wasAsked, expiresAt } of aliases) {
        if (found.size >= chain.length + MAX_EARLIER_ALIASES) break;
        if (expiresAt < now || found.has(name)) continue;
        found.set(name, {
          name,
          wasAsked,
          expiresAt: Math.min(expiresAt, link.expiresAt),
          steps: link.steps + 1,
        });
      }
    }
    return [...found.values()].slice(chain.length).sort((a, b) => b.expiresAt - a.expiresAt);
  }

  /** A cache that still has a target's addresses needs only the alias. */
  #knownAddresses(target: string): NameRecord[] {
    return this.#addresses.withName(target).slice(-MAX_CACHED_ADDRESSES);
  }
}
