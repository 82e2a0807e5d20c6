import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { Backoff, messageOf } from "@ringwall/basics";
import { setReferenced } from "../driver/nftables-session.ts";
import { followNetwork, type NetworkPart, type NetworkRelay } from "../netlink/network-events.ts";

export interface NetworkWatcher {
  readonly parts: readonly Exclude<NetworkPart, "fdb">[];
  /** Called when one of the parts may have changed. */
  readonly changed: () => void;
  /** The events within this time cause one call. */
  readonly delayMs: number;
  /** The interval at which `changed` is called while no events arrive. Default: it is not called. */
  readonly pollMs?: number;
  /** Called when events stop arriving, once until they arrive again. */
  readonly failed?: (reason: string) => void;
}

/** A watcher's pending call, and its polling. */
interface Timers {
  call?: NodeJS.Timeout | undefined;
  poll?: NodeJS.Timeout | undefined;
}

const RESTART_MIN_MS = 1_000;
const RESTART_MAX_MS = 60_000;
/** `ip monitor` does not report when it has subscribed, so it counts as listening after this time. */
const IP_STARTUP_MS = 1_000;

/** The running monitors, by launcher. */
const monitors = new Map<string, NetworkMonitor>();

/**
 * Follows the kernel's events in the network namespace in which the command `ip` runs. All watchers of a
 * namespace share one monitor, which runs while there is any. Returns a function that stops this.
 */
export function watchNetwork(ip: readonly string[], watcher: NetworkWatcher): () => void {
  const key = JSON.stringify(ip);
  const monitor = monitors.get(key) ?? new NetworkMonitor(ip, watcher.parts);
  monitors.set(key, monitor);
  monitor.add(watcher);
  return () => {
    if (monitor.delete(watcher)) monitors.delete(key);
  };
}

/** Returns the monitor of the namespace in which a command runs, if that has a watcher. */
export function findMonitor(command: readonly string[]): NetworkMonitor | undefined {
  return monitors.get(JSON.stringify([...command.slice(0, -1), "ip"]));
}

/**
 * Runs the netlink relay, or `ip monitor` on a host where that cannot run, and restarts it with
 * exponential backoff. Events are missed while neither listens, so the watchers are polled meanwhile,
 * and called once it listens again.
 *
 * It subscribes only to the parts that have been asked for, because a router has many route events.
 */
export class NetworkMonitor {
  readonly #ip: readonly string[];
  readonly #watchers = new Map<NetworkWatcher, Timers>();
  readonly #backoff = new Backoff(RESTART_MIN_MS, RESTART_MAX_MS);
  /** The number of events about each part that is subscribed. */
  readonly #counts: Map<NetworkPart, number>;
  #hasRelay: boolean;
  #child: ChildProcess | undefined;
  /** Set while the relay listens. */
  #relay: NetworkRelay | undefined;
  #isListening = false;
  #hasFailed = false;
  /** Ends the start-up of `ip monitor`, or restarts a monitor that has ended. */
  #timer: NodeJS.Timeout | undefined;

  constructor(ip: readonly string[], parts: readonly NetworkPart[]) {
    this.#ip = ip;
    // A wrapper of `ip` can act on another network namespace.
    this.#hasRelay = ip.at(-1) === "ip";
    this.#counts = new Map(parts.map((part) => [part, 0]));
    this.#start();
  }

  add(watcher: NetworkWatcher): void {
    this.#watchers.set(watcher, {});
    this.#subscribe(watcher.parts);
    this.#setListening(this.#isListening);
  }

  /** Returns true if that was the last watcher. The monitor has then stopped. */
  delete(watcher: NetworkWatcher): boolean {
    const timers = this.#watchers.get(watcher);
    clearTimeout(timers?.call);
    clearInterval(timers?.poll);
    if (!this.#watchers.delete(watcher) || this.#watchers.size > 0) return false;
    this.#stop();
    return true;
  }

  /**
   * Returns the number of events about `parts` up to this moment, or undefined if some may have been
   * missed. Numbers are comparable only if they have the same listener.
   */
  async count(
    parts: readonly NetworkPart[],
  ): Promise<{ readonly listener: object; readonly events: number } | undefined> {
    if (this.#relay !== undefined) this.#subscribe(parts);
    const listener = this.#relay;
    if (!(await listener?.catchUp()) || listener === undefined) return undefined;
    const events = parts.reduce((sum, part) => sum + (this.#counts.get(part) ?? 0), 0);
    return listener === this.#relay ? { listener, events } : undefined;
  }

  #subscribe(parts: readonly NetworkPart[]): void {
    const added = parts.filter((part) => !this.#counts.has(part));
    for (const part of added) this.#counts.set(part, 0);
    if (added.length > 0) this.#start();
  }

  #stop(): void {
    clearTimeout(this.#timer);
    this.#child?.kill("SIGKILL");
    this.#child = this.#relay = undefined;
    this.#setListening(false);
  }

  #start(): void {
    this.#stop();
    try {
      if (!(this.#hasRelay && this.#startRelay())) this.#startIpMonitor();
      if (this.#child !== undefined) setReferenced(this.#child, false);
    } catch (error) {
      // spawn throws at once for some errors, such as a lack of memory.
      this.#restart(messageOf(error));
    }
  }

  #startRelay(): boolean {
    const parts = [...this.#counts.keys()];
    const relay = followNetwork(this.#ip.slice(0, -1), parts, (part) => this.#receive([part]));
    if (relay === undefined) return false;
    const { child } = relay;
    this.#child = child;
    relay.isSupported.then(
      (isSupported) => {
        if (this.#child !== child) return;
        this.#hasRelay = isSupported;
        if (!isSupported) return this.#start();
        this.#relay = relay;
        this.#restartOnClose(child);
        this.#onListening();
      },
      (error: Error) => this.#child === child && this.#restart(error.message),
    );
    return true;
  }

  #startIpMonitor(): void {
    const [binary = "ip", ...rest] = this.#ip;
    const parts = [...this.#counts.keys()].filter((part) => part !== "fdb");
    // In its own process group, so that Ctrl-C does not look like a failure.
    const child = spawn(binary, [...rest, "-oneline", "monitor", ...parts], {
      stdio: ["ignore", "pipe", "ignore"],
      detached: true,
    });
    this.#child = child;
    child.on("error", (error) => this.#child === child && this.#restart(error.message));
    child.stdout.on("data", () => this.#receive(parts));
    this.#restartOnClose(child);
    this.#timer = setTimeout(() => this.#onListening(), IP_STARTUP_MS).unref();
  }

  #restartOnClose(child: ChildProcess): void {
    child.once("close", (code, signal) => {
      if (this.#child !== child) return;
      // systemd sends SIGTERM to all processes of a unit that it stops, and a burst overflows the socket.
      const isExpected = signal === "SIGTERM" || code === constants.errno.ENOBUFS;
      this.#restart(isExpected ? undefined : `the monitor ended with ${signal ?? code}`);
    });
  }

  #restart(failure: string | undefined): void {
    if (this.#isListening) this.#callAll();
    this.#stop();
    this.#timer = setTimeout(() => this.#start(), this.#backoff.nextMs()).unref();
    if (failure === undefined || this.#hasFailed) return;
    this.#hasFailed = true;
    for (const { failed } of this.#watchers.keys()) failed?.(failure);
  }

  #onListening(): void {
    this.#setListening(true);
    this.#callAll();
  }

  #setListening(isListening: boolean): void {
    this.#isListening = isListening;
    for (const [{ changed, pollMs }, timers] of this.#watchers) {
      if (isListening) {
        clearInterval(timers.poll);
        timers.poll = undefined;
      } else if (pollMs !== undefined) timers.poll ??= setInterval(changed, pollMs).unref();
    }
  }

  #receive(parts: readonly NetworkPart[]): void {
    this.#backoff.reset();
    this.#hasFailed = false;
    for (const part of parts) this.#counts.set(part, (this.#counts.get(part) ?? 0) + 1);
    for (const [watcher, timers] of this.#watchers)
      if (watcher.parts.some((part) => parts.includes(part))) callLater(watcher, timers);
  }

  #callAll(): void {
    for (const [watcher, timers] of this.#watchers) callLater(watcher, timers);
  }
}

function callLater({ changed, delayMs }: NetworkWatcher, timers: Timers): void {
  timers.call ??= setTimeout(() => {
    timers.call = undefined;
    changed();
  }, delayMs).unref();
}
