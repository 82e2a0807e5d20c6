import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { createInterface } from "node:readline";
import { Backoff } from "@ringwall/basics";
import { type EventRelay, followEvents, type Revision } from "../netlink/events.ts";
import { ExternalChangeTracker } from "./external-change-tracker.ts";
import { type NftResponse, setReferenced } from "./nftables-session.ts";
import { Signatures } from "./signatures.ts";

export interface NftMonitorOptions {
  /** Command that runs nft. */
  readonly command: readonly string[];
  /** The table to watch. */
  readonly table: string;
  /** Runs a transaction as the agent. */
  readonly load: (script: string) => Promise<NftResponse>;
  /** Called when another process changed the agent's table, or when events were lost. */
  readonly changed: () => void;
}

const RESTART_MIN_MS = 50;
const RESTART_MAX_MS = 60_000;
/** A monitor that has run for this long did not fail to start, so it is restarted at once. */
const HEALTHY_RUN_MS = 1_000;
/** `nft monitor` does not say when it listens, so it is given this long. */
const NFT_STARTUP_MS = 500;
/** A relay is replaced after it has left this many requests in a row unanswered. */
const MAX_UNANSWERED = 2;
/** Changes within this interval are coalesced into one notification. */
const NOTIFY_DELAY_MS = 100;

/** What the monitor's lines have shown so far for the current transaction. */
type TransactionState = "other tables" | "the table" | "a signature";

/**
 * Follows netlink events, or `nft monitor` on a host where the relay cannot run.
 * Reports transactions that other processes make on the agent's table.
 *
 * A monitor that exits or stops answering is restarted at once, and one that fails to start with
 * exponential backoff of up to 1 min. When it listens again it reports a change, because it may have
 * missed one.
 */
export class NftMonitor {
  readonly #options: NftMonitorOptions;
  #child: ChildProcess | undefined;
  /** The last relay that has opened its socket. */
  #relay: EventRelay | undefined;
  #timer: NodeJS.Timeout | undefined;
  #notifyTimer: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff(RESTART_MIN_MS, RESTART_MAX_MS);
  readonly #signatures: Signatures;
  /** Matches a line about the table, but not about a table whose name merely starts the same. */
  readonly #ownTable: RegExp;
  #paused = false;
  #hasRelay = true;
  /** True from the end of a monitor until another one listens. */
  #mayHaveMissed = false;
  #unanswered = 0;
  #tracker: ExternalChangeTracker | undefined;

  constructor(options: NftMonitorOptions) {
    const { table } = options;
    this.#options = options;
    this.#signatures = new Signatures(table);
    this.#ownTable = new RegExp(` ${table}(?: |$)`);
    this.#start();
  }

  /**
   * The latest period without external changes. A period starts when the monitor reports one of the
   * agent's own transactions, because only that proves it is listening.
   */
  get tracker(): ExternalChangeTracker | undefined {
    return this.#tracker;
  }

  /** See `EventRelay.revision`. Undefined while no relay is listening. */
  async revision(): Promise<Revision | undefined> {
    const relay = this.#relay;
    if (relay === undefined || relay.child !== this.#child) return undefined;
    const revision = await relay.revision();
    this.#unanswered = revision === undefined ? this.#unanswered + 1 : 0;
    if (this.#unanswered >= MAX_UNANSWERED) relay.child.kill("SIGKILL");
    return revision;
  }

  /**
   * Returns the script to append to the agent's next transaction, to mark it as the agent's own.
   */
  sign(): string {
    return this.#signatures.next().script;
  }

  /** Stops the monitor and cancels any pending notification. */
  stop(): void {
    this.pause();
    clearTimeout(this.#notifyTimer);
  }

  /**
   * Stops the monitor until `resume`. With a listener attached, the kernel emits an event for every
   * set element, which makes large loads several times slower.
   */
  pause(): void {
    this.#paused = true;
    this.#tracker?.end();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }

  /** Restarts the monitor after `pause`. */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#start();
  }

  #start(): void {
    const { command, table } = this.#options;
    let transaction: TransactionState = "other tables";
    const receive = (line: string) => {
      // Late output from a previous monitor process may end a `ExternalChangeTracker`, but must not start one.
      transaction = this.#handleLine(line, transaction, child === this.#child);
    };
    const relay = this.#hasRelay ? followEvents(command, table, receive) : undefined;
    const child: ChildProcess = relay?.child ?? followNft(command, receive);
    const startedMs = performance.now();
    this.#child = child;
    this.#unanswered = 0;
    if (relay === undefined && this.#mayHaveMissed)
      setTimeout(() => this.#onListening(child), NFT_STARTUP_MS).unref();
    relay?.isSupported.then(
      (isSupported) => {
        this.#hasRelay = isSupported;
        if (!isSupported || child !== this.#child) return;
        this.#relay = relay;
        this.#onListening(child);
      },
      // The restart tries again.
      () => undefined,
    );
    child.once("error", () => this.#restart(child));
    child.once("exit", (code) => {
      // The socket overflowed, so events were lost.
      if (code === constants.errno.ENOBUFS && child === this.#child) this.#notify();
      if (performance.now() - startedMs >= HEALTHY_RUN_MS) this.#backoff.reset();
      this.#restart(child);
    });
    setReferenced(child, false);
  }

  #onListening(child: ChildProcess): void {
    if (!this.#mayHaveMissed || child !== this.#child) return;
    this.#mayHaveMissed = false;
    this.#notify();
  }

  #restart(ended: ChildProcess): void {
    if (this.#paused || this.#child !== ended || this.#timer !== undefined) return;
    this.#child = undefined;
    this.#mayHaveMissed = true;
    this.#tracker?.end();
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#start();
    }, this.#backoff.nextMs());
    this.#timer.unref();
  }

  #handleLine(line: string, transaction: TransactionState, isListening: boolean): TransactionState {
    if (line.startsWith("# new generation")) {
      this.#backoff.reset();
      if (transaction === "the table") {
        this.#notify();
      } else if (
        transaction === "a signature" &&
        isListening &&
        this.#tracker?.isUnchanged !== true
      ) {
        this.#tracker = new ExternalChangeTracker(this.#options.load, this.#signatures);
      }
      return "other tables";
    }
    if (line.startsWith("# ERROR")) {
      this.#notify();
      return "other tables";
    }
    if (transaction === "a signature" || !this.#ownTable.test(line)) return transaction;
    const signature = this.#signatures.read(line);
    if (signature === undefined) return "the table";
    this.#tracker?.observeSignature(signature);
    return "a signature";
  }

  #notify(): void {
    this.#tracker?.end();
    this.#notifyTimer ??= setTimeout(() => {
      this.#notifyTimer = undefined;
      this.#options.changed();
    }, NOTIFY_DELAY_MS);
  }
}

function followNft(command: readonly string[], receive: (line: string) => void): ChildProcess {
  const [binary = "nft", ...rest] = command;
  const child = spawn(binary, [...rest, "monitor"], {
    stdio: ["ignore", "pipe", "ignore"],
    detached: true,
  });
  createInterface({ input: child.stdout }).on("line", receive);
  return child;
}
