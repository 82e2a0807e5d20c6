import { type NftResponse, NftSession } from "./nftables-session.ts";
import { runNft, TIMEOUT_MS } from "./run-nft.ts";
import { adaptVerdictMaps } from "./verdict-maps.ts";

const ELEMENT_COMMAND = /^(add|delete) element /m;
/** A change of elements has stalled after this time, plus 1 ms for each `CHARACTERS_PER_MS` of its script. */
const STALL_MS = 10_000;
const CHARACTERS_PER_MS = 50;

/**
 * Runs the transactions on one table. Calls must not overlap.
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
  #hasStalled = false;

  constructor(nft: readonly string[], table: string, directory: string | undefined) {
    this.#nft = nft;
    this.#table = table;
    this.#session = new NftSession({ command: nft, directory, purpose: "load" });
  }

  /** Like `NftSession.run`. `findChain` returns a chain that the table has after the script. */
  async run(text: string, ending = "", findChain?: () => string | undefined): Promise<NftResponse> {
    const script = await adaptVerdictMaps(this.#nft, text);
    if (!ELEMENT_COMMAND.test(script)) return this.#session.run(script, ending);
    if (this.#hasStalled) return this.#runTerse(script + ending, findChain?.());
    const limitMs = Math.min(TIMEOUT_MS, STALL_MS + Math.round(script.length / CHARACTERS_PER_MS));
    const timer = setTimeout(() => {
      this.#hasStalled = true;
    }, limitMs);
    return this.#session.run(script, ending, limitMs).finally(() => clearTimeout(timer));
  }

  close(): void {
    this.#session.close();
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
