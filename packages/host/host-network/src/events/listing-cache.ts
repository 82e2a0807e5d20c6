/** Reuses a listing of the host's state, for as long as the kernel shows that it is unchanged. */
import type { Netns } from "@ringwall/netlink";
import type { NetworkPart } from "./network-events.ts";
import { findMonitor, type NetworkMonitor } from "./network-monitor.ts";

/** A check comes every 30 s, so every listing is repeated within five minutes. */
const MAX_AGE_MS = 270_000;

export interface Listing<Result> {
  readonly netns: Netns;
  /** Identifies the listing within its namespace. */
  readonly key: string;
  /** The parts of the network on which the result depends. */
  readonly parts: readonly NetworkPart[];
  /** Returns a value that changes with all else on which it depends, or undefined if there is none. */
  readonly readVersion?: () => Promise<string | number | undefined>;
  readonly run: () => Promise<Result>;
  /** False for a failure that may pass by itself. Default: every result is reusable. */
  readonly isReusable?: (result: Result) => boolean;
}

/** The listings expire together, so that an idle agent wakes once for all of them. */
interface Cache {
  readonly sinceMs: number;
  readonly entries: Map<string, { readonly stamp: string; readonly result: unknown }>;
}

const caches = new WeakMap<NetworkMonitor, Cache>();

/**
 * Runs a listing, or returns its last result if nothing on which it depends has changed. Only a
 * namespace that has a watcher reuses results: see `watchNetwork`.
 */
export async function listCached<Result>(listing: Listing<Result>): Promise<Result> {
  const { netns, key, parts, readVersion, run, isReusable } = listing;
  const monitor = findMonitor(netns);
  const count = await monitor?.count(parts);
  if (monitor === undefined || count === undefined) return run();
  const version = readVersion ? await readVersion() : "";
  if (version === undefined) return run();
  const entries = entriesOf(monitor);
  // The stamp is older than the result, so a change during the listing makes the next call repeat it.
  const stamp = `${count} ${version}`;
  const known = entries.get(key);
  // The same key always has the same type of result.
  if (known?.stamp === stamp) return known.result as Result;
  const result = await run();
  if (isReusable?.(result) !== false) entries.set(key, { stamp, result });
  return result;
}

/** Makes every listing in a namespace run again. */
export function forgetListings(netns: Netns): void {
  const monitor = findMonitor(netns);
  if (monitor !== undefined) caches.delete(monitor);
}

function entriesOf(monitor: NetworkMonitor): Cache["entries"] {
  const nowMs = performance.now();
  let cache = caches.get(monitor);
  if (cache === undefined || nowMs - cache.sinceMs >= MAX_AGE_MS) {
    cache = { sinceMs: nowMs, entries: new Map() };
    caches.set(monitor, cache);
  }
  return cache.entries;
}
