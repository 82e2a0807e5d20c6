import { setTimeout as sleep } from "node:timers/promises";
import { Semaphore } from "@ringwall/basics";
import { netnsOf, ReusedSocket } from "@ringwall/netlink";
import type { KernelSupport } from "../kernel/kernel-support.ts";
import { type Batch, commitBatch, encodeBatch, waitForPackets } from "../netlink/batch.ts";
import { parseTableId, type TableId } from "../netlink/messages.ts";
import { formatTransaction, type Transaction } from "../table/commands.ts";
import type { Table } from "../table/table.ts";
import { type NftResponse, NftSession } from "./nftables-session.ts";
import { runNft, TIMEOUT_MS } from "./run-nft.ts";
import { adaptVerdictMaps } from "./verdict-maps.ts";

const ELEMENT_COMMAND = /^(add|delete) element /m;
/** A change of elements has stalled after this time, plus 1 ms for each `CHARACTERS_PER_MS` of its script. */
const STALL_MS = 10_000;
const CHARACTERS_PER_MS = 50;
/** Extra time for each set that the script declares or deletes. Replacing 2,160 sets can take over 20 s. */
const MS_PER_SET = 20;
const SET_COMMAND = /^\s*(delete )?set /gm;
/**
 * The least time between a transaction and a batch that starts another update. The planner's order
 * is safe for a packet that overlaps one commit, and a commit does not wait for packets.
 */
const BATCH_SPACING_MS = 2;
/** No packet is taken to stay in the rules for longer, even on a virtual CPU that is paused. */
const LONGEST_PACKET_MS = 250;

/** The kernel's answers to a command that does not fit the table. Any other is a failure of the host. */
const REFUSALS = ["ENOENT", "EEXIST", "EBUSY", "EINVAL", "ENFILE", "EOPNOTSUPP"];

/** The circumstances of a transaction. */
export interface TransactionContext {
  /** Commands that end the transaction, and that no file keeps. */
  readonly signature?: Transaction | undefined;
  /** The table before the update that the transaction is part of. */
  readonly from?: Table | undefined;
  /** The table after that update. */
  readonly to?: Table | undefined;
  /** True if no packet may overlap both the previous transaction and this one. */
  readonly waitsForPackets?: boolean;
}

/**
 * Runs the transactions on one table: over netlink if `encodeBatch` can encode them, and
 * otherwise with nft. They run one at a time, because a drift check's barrier can come at any moment.
 *
 * Before nft changes an element, it reads the interval sets of all tables, and starts again after
 * any transaction. Next to a large blocklist that keeps changing, it never finishes. After one such
 * stall, these scripts end with a terse listing, which limits what nft reads (`nft_cache_evaluate`
 * in its src/cache.c). That is not the default: it is slower, and nft then refuses to delete a
 * prefix, so that the caller has to load the whole table.
 */
export class NftLoader {
  readonly #nft: readonly string[];
  readonly #table: string;
  readonly #id: TableId;
  readonly #kernel: KernelSupport;
  readonly #session: NftSession;
  readonly #socket: ReusedSocket;
  readonly #mutex = new Semaphore(1);
  #hasStalled = false;
  #lastEndedMs = Number.NEGATIVE_INFINITY;

  constructor(
    nft: readonly string[],
    table: string,
    directory: string | undefined,
    kernel: KernelSupport,
  ) {
    this.#nft = nft;
    this.#table = table;
    this.#id = parseTableId(table);
    this.#kernel = kernel;
    this.#session = new NftSession({ command: nft, directory, purpose: "load" });
    this.#socket = new ReusedSocket("netfilter", netnsOf(nft));
  }

  /** Rejects with `backend-unavailable` if the host fails. The transaction may then have taken effect. */
  run(transaction: Transaction, context: TransactionContext = {}): Promise<NftResponse> {
    return this.#mutex.run(async () => {
      try {
        if (context.waitsForPackets && performance.now() - this.#lastEndedMs <= LONGEST_PACKET_MS)
          await this.#socket.use((socket) => waitForPackets(socket, this.#id));
        const batch = encodeBatch(this.#id, [...transaction, ...(context.signature ?? [])]);
        if (batch !== undefined) return await this.#commit(batch);
        const script = formatTransaction(this.#table, transaction);
        return await this.#kernel.run(script, (adapted) => this.#runNft(adapted, context));
      } finally {
        this.#lastEndedMs = performance.now();
      }
    });
  }

  close(): void {
    this.#session.close();
    this.#socket.release();
  }

  async #commit(batch: Batch): Promise<NftResponse> {
    const untilSpacedMs = (): number => this.#lastEndedMs + BATCH_SPACING_MS - performance.now();
    while (untilSpacedMs() > 0) await sleep(Math.ceil(untilSpacedMs()));
    const refusal = await this.#socket.use((socket) => commitBatch(socket, batch));
    if (refusal === undefined) return { ok: true, errorText: "" };
    const { error, command } = refusal;
    if (command === undefined || !REFUSALS.includes(error.errno)) throw error;
    return {
      ok: false,
      errorText: `${error.message}\n${formatTransaction(this.#table, [command])}`,
    };
  }

  async #runNft(
    text: string,
    { signature = [], from, to }: TransactionContext,
  ): Promise<NftResponse> {
    const ending = formatTransaction(this.#table, signature);
    const script = await adaptVerdictMaps(this.#nft, text);
    if (!ELEMENT_COMMAND.test(script)) return this.#session.run(script, ending);
    if (this.#hasStalled) return this.#runTerse(script + ending, findKeptChain(from, to));
    const limitMs = stallLimitMs(script);
    const timer = setTimeout(() => {
      this.#hasStalled = true;
    }, limitMs);
    return this.#session.run(script, ending, limitMs).finally(() => clearTimeout(timer));
  }

  async #runTerse(script: string, chain: string | undefined): Promise<NftResponse> {
    const listed = chain === undefined ? `table ${this.#table}` : `chain ${this.#table} ${chain}`;
    // An nft that crashes on the listing, or refuses a whole table with it, gets plain scripts again.
    this.#hasStalled = false;
    // `terseListCommand` explains the first listing.
    const input = `${script}\nlist ruleset arp\nlist ${listed}\n`;
    const { ok, errorText } = await runNft(this.#nft, ["-t", "-f", "-"], input);
    this.#hasStalled = ok || !script.includes(`delete table ${this.#table}\n`);
    return { ok, errorText };
  }
}

function stallLimitMs(script: string): number {
  const sets = script.match(SET_COMMAND)?.length ?? 0;
  const workMs = Math.round(script.length / CHARACTERS_PER_MS) + sets * MS_PER_SET;
  return Math.min(TIMEOUT_MS, STALL_MS + workMs);
}

/** Returns a chain that exists throughout an update. */
function findKeptChain(from: Table | undefined, to: Table | undefined): string | undefined {
  return from?.chains.find(({ name }) => to?.chains.some((chain) => chain.name === name))?.name;
}
