import { setImmediate as nextTurn } from "node:timers/promises";
import { AgentError } from "../errors.ts";
import { type Printed, sameRules } from "../nftables/compare.ts";
import { DENIED_LISTINGS, type Denied, readDenied } from "../nftables/denied.ts";
import { LIST_TERSELY, type LiveTable, readLiveTable } from "../nftables/live-table.ts";
import { type Ruleset, TABLE } from "../nftables/ruleset.ts";
import { nftOnce } from "./nftables-once.ts";
import { NftSession } from "./nftables-session.ts";

/** Reads the agent's table. Who lists gets undefined where there is none, or `backend-unavailable`. */
export class NftLister {
  readonly #nft: readonly string[];
  readonly #session: NftSession;

  constructor(nft: readonly string[]) {
    this.#nft = nft;
    // Nothing is handed over to it.
    this.#session = new NftSession({ command: nft, directory: "/", purpose: "list" });
  }

  /** The table without the members of its sets. */
  terse(): Promise<LiveTable | undefined> {
    return this.#list(`-t ${LIST_TERSELY}`);
  }

  /** The table with them. */
  whole(): Promise<LiveTable | undefined> {
    return this.#list(`list table ${TABLE}`);
  }

  /** Flows that no rule allowed, newest last. */
  async denied(): Promise<readonly Denied[]> {
    const listings = await Promise.all(
      DENIED_LISTINGS.map((args) => nftOnce(this.#nft, ["-j", ...args])),
    );
    return readDenied(listings.filter(({ ok }) => ok).map(({ output }) => output));
  }

  /** How nft prints what was loaded last; undefined if the table is not that. One call at a time. */
  async frameOf(ruleset: Ruleset): Promise<Printed | undefined> {
    // Whoever waits for the load hears of it before.
    await nextTurn();
    try {
      const json = await this.#session.list(LIST_TERSELY);
      const live = json === undefined ? await this.terse() : readLiveTable(json);
      const asLoaded = live?.body === ruleset.body && sameRules(ruleset, live);
      return asLoaded ? { ruleset, frame: live.frame } : undefined;
    } catch {
      // The next comparison finds no frame, loads again and reports what then fails.
      return undefined;
    }
  }

  /** Ends the process that it keeps. */
  close(): void {
    this.#session.close();
  }

  async #list(command: string): Promise<LiveTable | undefined> {
    const { ok, output, words } = await nftOnce(this.#nft, ["-j", ...command.split(" ")]);
    if (ok) return readLiveTable(output);
    if (/No such file or directory/.test(words)) return undefined;
    throw new AgentError("backend-unavailable", `the table can't be listed: ${words}`);
  }
}
