import { Semaphore } from "@ringwall/basics";
import { encodeBatch } from "../netlink/batch.ts";
import { commitBatch, waitForPackets } from "../netlink/requests.ts";
import type { Table } from "../table/table.ts";
import { type NftResponse, NftSession } from "./nftables-session.ts";
import { runNft, TIMEOUT_MS } from "./run-nft.ts";
import { adaptVerdictMaps } from "./verdict-maps.ts";

const ELEMENT_COMMAND = /^(add|delete) element /m;
/** A change of elements has stalled after this time, plus 1 ms for each `CHARACTERS_PER_MS` of its script. */
const STALL_MS = 10_000;
const CHARACTERS_PER_MS = 50;
/**
 * The least time between a transaction and a batch that starts another update. The planner's order
 * is safe for a packet that overlaps one commit, and a commit does not wait for packets.
 */
const BATCH_SPACING_MS = 2;
/** No packet is taken to stay in the rules for longer, even on a virtual CPU that is paused. */
const LONGEST_PACKET_MS = 250;

/** The circumstances of a script. */
export interface ScriptContext {
  /** See `NftSession.run`. */
  readonly ending?: string | undefined;
  /** The table before the update that the script is part of. */
  readonly from?: Table | undefined;
  /** The table after that update. */
  readonly to?: Table | undefined;
  /** True if no packet may overlap both the previous transaction and this one. */
  readonly waitsForPackets?: boolean;
}

/**
 * Runs the transactions on one table: over netlink if `encodeBatch` can translate them, and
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
  readonly #session: NftSession;
  readonly #mutex = new Semaphore(1);
  #hasStalled = false;
  #hasRelay = true;
  #lastEndedMs = 0;

  constructor(nft: readonly string[], table: string, directory: string | undefined) {
    this.#nft = nft;
    this.#table = table;
    this.#session = new NftSession({ command: nft, directory, purpose: "load" });
  }

  /** Runs a script as one transaction. Rejects like `NftSession.run`. */
  run(script: string, context: ScriptContext = {}): Promise<NftResponse> {
    return this.#mutex.run(async () => {
      try {
        if (context.waitsForPackets) await this.#waitForPackets();
        if (await this.#tryNetlink(script, context)) return { ok: true, errorText: "" };
        return await this.#runNft(script, context);
      } finally {
        this.#lastEndedMs = performance.now();
      }
    });
  }

  close(): void {
    this.#session.close();
  }

  /** Without a relay, `nft --check` does the same: it sends a batch that the kernel aborts. */
  async #waitForPackets(): Promise<void> {
    if (performance.now() - this.#lastEndedMs > LONGEST_PACKET_MS) return;
    try {
      this.#hasRelay &&= await waitForPackets(this.#nft, this.#table);
      if (this.#hasRelay) return;
    } catch {
      // The relay has ended or does not answer.
    }
    await runNft(this.#nft, ["--check", "-f", "-"], `add table ${this.#table}\n`);
  }

  /**
   * Returns false if nft has to run the script, which includes every failure: nft explains errors.
   * If a relay died after its commit, the second run changes nothing or is refused.
   */
  async #tryNetlink(script: string, { ending = "", to }: ScriptContext): Promise<boolean> {
    if (!this.#hasRelay) return false;
    const batch = encodeBatch(script + ending, this.#table, to?.addressSets ?? []);
    if (batch === undefined) return false;
    try {
      this.#hasRelay = await commitBatch(this.#nft, batch, this.#lastEndedMs + BATCH_SPACING_MS);
      return this.#hasRelay;
    } catch {
      return false;
    }
  }

  async #runNft(text: string, { ending = "", from, to }: ScriptContext): Promise<NftResponse> {
    const script = await adaptVerdictMaps(this.#nft, text);
    if (!ELEMENT_COMMAND.test(script)) return this.#session.run(script, ending);
    if (this.#hasStalled) return this.#runTerse(script + ending, findKeptChain(from, to));
    const limitMs = Math.min(TIMEOUT_MS, STALL_MS + Math.round(script.length / CHARACTERS_PER_MS));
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

/** Returns a chain that exists throughout an update. */
function findKeptChain(from: Table | undefined, to: Table | undefined): string | undefined {
  return from?.chains.find(({ name }) => to?.chains.some((chain) => chain.name === name))?.name;
}
