import { Backoff } from "@ringwall/basics";
import { EventSocket, type Netns } from "@ringwall/netlink";
import { decodeEvent, EVENT_GROUP, type TableEvent } from "../netlink/events.ts";
import { parseTableId } from "../netlink/messages.ts";
import type { Transaction } from "../table/commands.ts";
import { ExternalChangeTracker } from "./external-change-tracker.ts";
import type { NftResponse } from "./nftables-session.ts";
import { Signatures } from "./signatures.ts";

export interface NftMonitorOptions {
  readonly netns: Netns;
  /** The table to watch. */
  readonly table: string;
  /** Runs a transaction as the agent. */
  readonly load: (transaction: Transaction) => Promise<NftResponse>;
  /** Called when another process changed the agent's table, or when events were lost. */
  readonly changed: () => void;
}

/** A position in a table's history. Counts are comparable only if they have the same listener. */
export interface Revision {
  /** Changes whenever events may have been missed. */
  readonly listener: symbol;
  /** The number of transactions on the table, by any process, that the listener has seen. */
  readonly transactions: number;
}

const RETRY_MIN_MS = 50;
const RETRY_MAX_MS = 60_000;
/** Changes within this interval are coalesced into one notification. */
const NOTIFY_DELAY_MS = 100;

/**
 * Reports the transactions that other processes make on the agent's table. Lost events count as one, and
 * so does the time in which the socket could not be opened.
 */
export class NftMonitor {
  readonly #options: NftMonitorOptions;
  readonly #backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
  readonly #signatures = new Signatures();
  #socket: EventSocket | undefined;
  #revision: Revision = { listener: Symbol(), transactions: 0 };
  /** What the events of the current transaction have shown so far. */
  #transaction: "other tables" | "the table" | "a signature" = "other tables";
  #retryTimer: NodeJS.Timeout | undefined;
  #notifyTimer: NodeJS.Timeout | undefined;
  #tracker: ExternalChangeTracker | undefined;

  constructor(options: NftMonitorOptions) {
    this.#options = options;
    this.resume();
  }

  /** The latest period without external changes. A period starts at one of the agent's own transactions. */
  get tracker(): ExternalChangeTracker | undefined {
    return this.#tracker;
  }

  /** Counts every transaction that has returned. Undefined while the monitor is not listening. */
  async revision(): Promise<Revision | undefined> {
    return (await this.#socket?.catchUp()) ? this.#revision : undefined;
  }

  /** Returns the commands to append to the agent's next transaction, to mark it as the agent's own. */
  sign(): Transaction {
    return this.#signatures.next();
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
    clearTimeout(this.#retryTimer);
    void this.#socket?.close();
    this.#socket = undefined;
    this.#startOver();
  }

  resume(): void {
    const table = parseTableId(this.#options.table);
    try {
      this.#socket ??= new EventSocket({
        protocol: "netfilter",
        netns: this.#options.netns,
        groups: [EVENT_GROUP],
        receive: (message) => this.#receive(decodeEvent(message, table)),
        lost: () => {
          this.#startOver();
          this.#notify();
        },
      });
      this.#backoff.reset();
    } catch {
      // Meanwhile each drift check lists the table, and reports an error that lasts.
      this.#retryTimer = setTimeout(() => {
        this.resume();
        if (this.#socket !== undefined) this.#notify();
      }, this.#backoff.nextMs()).unref();
    }
  }

  #startOver(): void {
    this.#tracker?.end();
    this.#revision = { listener: Symbol(), transactions: 0 };
    this.#transaction = "other tables";
  }

  #receive(event: TableEvent | undefined): void {
    if (event === undefined) return;
    if (event.kind === "committed") {
      if (this.#transaction === "the table") this.#notify();
      else if (this.#transaction === "a signature" && this.#tracker?.isUnchanged !== true)
        this.#tracker = new ExternalChangeTracker(() => this.#catchUp());
      this.#transaction = "other tables";
      return;
    }
    if (this.#transaction === "other tables") {
      this.#revision = { ...this.#revision, transactions: this.#revision.transactions + 1 };
      this.#transaction = "the table";
    }
    if (event.kind === "chain added" && this.#signatures.isOwn(event.name))
      this.#transaction = "a signature";
  }

  /** A listing can show a transaction before its events are sent. An empty one waits for that. */
  async #catchUp(): Promise<boolean> {
    const answer = await this.#options.load(this.sign()).catch(() => undefined);
    return answer?.ok === true && (await this.revision()) !== undefined;
  }

  #notify(): void {
    this.#tracker?.end();
    this.#notifyTimer ??= setTimeout(() => {
      this.#notifyTimer = undefined;
      this.#options.changed();
    }, NOTIFY_DELAY_MS);
  }
}
