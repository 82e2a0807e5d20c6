import { Backoff, messageOf } from "@ringwall/basics";
import { EventSocket, type Netns } from "@ringwall/netlink";
import { GROUPS, type NetworkPart, partOf } from "./network-events.ts";

export interface NetworkWatcher {
  readonly parts: readonly Exclude<NetworkPart, "fdb">[];
  /** Called when one of the parts may have changed. */
  readonly changed: () => void;
  /** The events within this time cause one call. */
  readonly delayMs: number;
  /** Called if the socket cannot be opened, once until it has been opened. */
  readonly failed?: (reason: string) => void;
}

const RETRY_MIN_MS = 1_000;
const RETRY_MAX_MS = 60_000;
/** An overflow only counts as a change, so a short queue loses nothing, and bounds the work in a burst. */
const BUFFER_BYTES = 1 << 20;

const monitors = new Map<Netns, NetworkMonitor>();

/**
 * Follows the kernel's events in a network namespace, from this call on. All watchers of a namespace share
 * one socket, which is open while there is any. Returns a function that stops this.
 */
export function watchNetwork(netns: Netns, watcher: NetworkWatcher): () => void {
  const monitor = monitors.get(netns) ?? new NetworkMonitor(netns);
  monitors.set(netns, monitor);
  monitor.add(watcher);
  return () => {
    if (monitor.delete(watcher)) monitors.delete(netns);
  };
}

/** Returns the monitor of a namespace, if that has a watcher. */
export function findMonitor(netns: Netns): NetworkMonitor | undefined {
  return monitors.get(netns);
}

/**
 * Counts a namespace's events, and calls its watchers. It subscribes only to the parts that have been asked
 * for, because a router has many route events. If the socket cannot be opened, it retries with exponential
 * backoff. Any time in which events may have been lost counts as a change of every part.
 */
export class NetworkMonitor {
  readonly #netns: Netns;
  /** Each watcher's pending call. */
  readonly #watchers = new Map<NetworkWatcher, NodeJS.Timeout | undefined>();
  readonly #backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
  /** The number of changes of each part that is subscribed. */
  readonly #counts = new Map<NetworkPart, number>();
  #socket: EventSocket | undefined;
  /** Set while the socket cannot be opened. */
  #failure: { readonly reason: string; readonly retry: NodeJS.Timeout } | undefined;

  constructor(netns: Netns) {
    this.#netns = netns;
  }

  add(watcher: NetworkWatcher): void {
    this.#watchers.set(watcher, undefined);
    if (this.#failure !== undefined) watcher.failed?.(this.#failure.reason);
    this.#subscribe(watcher.parts);
  }

  /** Returns true if that was the last watcher. The monitor has then stopped. */
  delete(watcher: NetworkWatcher): boolean {
    clearTimeout(this.#watchers.get(watcher));
    if (!this.#watchers.delete(watcher) || this.#watchers.size > 0) return false;
    clearTimeout(this.#failure?.retry);
    this.#close();
    return true;
  }

  /** Returns a number that grows with each change of `parts` up to this moment, or undefined if it is unknown. */
  async count(parts: readonly NetworkPart[]): Promise<number | undefined> {
    this.#subscribe(parts);
    if (!(await this.#socket?.catchUp())) return undefined;
    return parts.reduce((sum, part) => sum + (this.#counts.get(part) ?? 0), 0);
  }

  #subscribe(parts: readonly NetworkPart[]): void {
    const added = parts.filter((part) => !this.#counts.has(part));
    for (const part of added) this.#counts.set(part, 0);
    if (added.length > 0 && this.#failure === undefined) this.#listen(added);
  }

  /** Opens the socket if it is closed, and joins the groups of `parts`. Returns false if that fails. */
  #listen(parts: readonly NetworkPart[]): boolean {
    try {
      this.#socket ??= new EventSocket({
        protocol: "route",
        netns: this.#netns,
        bufferBytes: BUFFER_BYTES,
        receive: (event) => this.#noteChange(partOf(event)),
        lost: () => this.#noteAllChanged(),
      });
      for (const group of parts.flatMap((part) => GROUPS[part])) this.#socket.join(group);
      return true;
    } catch (thrown) {
      this.#fail(messageOf(thrown));
      return false;
    }
  }

  #fail(reason: string): void {
    this.#close();
    const isFirst = this.#failure === undefined;
    const retry = setTimeout(() => this.#retry(), this.#backoff.nextMs()).unref();
    this.#failure = { reason, retry };
    if (isFirst) for (const { failed } of this.#watchers.keys()) failed?.(reason);
  }

  #retry(): void {
    if (!this.#listen([...this.#counts.keys()])) return;
    this.#failure = undefined;
    this.#backoff.reset();
    this.#noteAllChanged();
  }

  #close(): void {
    void this.#socket?.close();
    this.#socket = undefined;
  }

  #noteAllChanged(): void {
    for (const part of this.#counts.keys()) this.#noteChange(part);
  }

  #noteChange(part: NetworkPart | undefined): void {
    if (part === undefined) return;
    this.#counts.set(part, (this.#counts.get(part) ?? 0) + 1);
    for (const [watcher, pending] of this.#watchers) {
      if (pending !== undefined || !watcher.parts.some((each) => each === part)) continue;
      const call = (): void => {
        this.#watchers.set(watcher, undefined);
        watcher.changed();
      };
      this.#watchers.set(watcher, setTimeout(call, watcher.delayMs).unref());
    }
  }
}
