import { isIpv6 } from "@ringwall/addresses";
import type { UsedName } from "../contract.ts";
import { MAX_WATCHED_ADDRESSES } from "../limits.ts";
import { RecentMap } from "./recent-map.ts";

const MIN_INTERVAL_MS = 1000;
/** The time between look-ups of a name that has no valid address. */
const RETRY_MS = 30_000;

/** A name to ask for. Without a resolver, any trusted one will do. */
export interface LookUp {
  readonly name: string;
  readonly resolver?: string | undefined;
}

/** An address that an answer gave for a name in a rule. */
export interface AnsweredAddress extends LookUp {
  readonly address: string;
  readonly expiresAt: number;
}

interface Timer extends AnsweredAddress {
  dueAt: number;
}

interface Watched extends Timer {
  /** True if a packet has gone to the address since the last look-up. */
  isCalled: boolean;
  wasEverCalled: boolean;
}

/** Has the kernel report the next packet to an address, or not. */
export interface Watcher {
  watch(address: string): void;
  unwatch(address: string): void;
}

/**
 * Decides when to look names up again, for programs that resolve a name only once. An exact name is
 * always renewed, halfway through the time that its addresses have left. A wildcard's name is renewed
 * only if its address has been called. A call to an address that has expired renews the name at once, so
 * that the caller's next attempt passes. It does no I/O.
 */
export class Renewals {
  readonly #watcher: Watcher;
  /** For each exact name, the latest answer of each family. Older answers would multiply the look-ups. */
  readonly #exact = new Map<string, { readonly timers: Map<boolean, Timer>; retryAt: number }>();
  readonly #watched = new RecentMap<Watched>(MAX_WATCHED_ADDRESSES);

  constructor(watcher: Watcher) {
    this.#watcher = watcher;
  }

  /** Takes the exact names in the rules. Forgets the other names that `isAllowed` rejects. */
  setNames(exact: readonly string[], isAllowed: (name: string) => boolean, now: number): void {
    const wanted = new Set(exact);
    for (const name of this.#exact.keys()) if (!wanted.has(name)) this.#exact.delete(name);
    for (const name of wanted)
      if (!this.#exact.has(name))
        this.#exact.set(name, { timers: new Map(), retryAt: now + RETRY_MS });
    for (const { name, address } of this.#watched.values()) {
      if (isAllowed(name)) continue;
      this.#watched.delete(address);
      this.#watcher.unwatch(address);
    }
  }

  learned(answered: AnsweredAddress, now: number): void {
    const timer = { ...answered, dueAt: halfway(now, answered.expiresAt) };
    const exact = this.#exact.get(answered.name);
    if (exact === undefined)
      this.#watch(timer, this.#watched.get(answered.address)?.wasEverCalled ?? false);
    else exact.timers.set(isIpv6(answered.address), timer);
  }

  /** Takes over a name from an earlier process. The next call to its address renews it. */
  inherit(used: UsedName, now: number): void {
    if (!this.#watched.has(used.address))
      this.#watch({ ...used, expiresAt: now, dueAt: now }, true);
  }

  /** Takes the kernel's report of a packet. Returns the look-up that is due because of it, if any. */
  called(address: string, now: number): LookUp[] {
    const watched = this.#watched.get(address);
    if (watched === undefined) return [];
    watched.isCalled = true;
    watched.wasEverCalled = true;
    return watched.dueAt <= now ? [this.#renew(watched, now)] : [];
  }

  /** Visits every name, so call it about once a second. */
  due(now: number): LookUp[] {
    const found: LookUp[] = [];
    for (const [name, exact] of this.#exact) {
      for (const [family, timer] of exact.timers) {
        if (timer.dueAt > now) continue;
        found.push(timer);
        timer.dueAt = halfway(now, timer.expiresAt);
        exact.retryAt = now + RETRY_MS;
        if (timer.expiresAt <= now) exact.timers.delete(family);
      }
      if (exact.timers.size > 0 || exact.retryAt > now) continue;
      found.push({ name });
      exact.retryAt = now + RETRY_MS;
    }
    for (const watched of this.#watched.values())
      if (watched.isCalled && watched.dueAt <= now) found.push(this.#renew(watched, now));
    return found;
  }

  /** Watches all addresses again, after the kernel has lost them. */
  rewatch(): void {
    for (const address of this.#watched.keys()) this.#watcher.watch(address);
  }

  /** Returns the wildcards' names whose addresses have been called. */
  used(): UsedName[] {
    return [...this.#watched.values()]
      .filter(({ wasEverCalled }) => wasEverCalled)
      .map(({ name, address, resolver }) => ({ name, address, resolver }));
  }

  #watch(timer: Timer, wasEverCalled: boolean): void {
    const isArmed = this.#watched.get(timer.address)?.isCalled === false;
    const evicted = this.#watched.put(timer.address, { ...timer, isCalled: false, wasEverCalled });
    if (evicted !== undefined) this.#watcher.unwatch(evicted.address);
    if (!isArmed) this.#watcher.watch(timer.address);
  }

  #renew(watched: Watched, now: number): LookUp {
    watched.isCalled = false;
    watched.dueAt = watched.expiresAt > now ? halfway(now, watched.expiresAt) : now + RETRY_MS;
    this.#watcher.watch(watched.address);
    return watched;
  }
}

function halfway(now: number, expiresAt: number): number {
  return now + Math.max(MIN_INTERVAL_MS, (expiresAt - now) / 2);
}
