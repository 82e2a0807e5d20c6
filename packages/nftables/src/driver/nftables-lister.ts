import { setImmediate as nextTurn } from "node:timers/promises";
import { AgentError } from "../errors.ts";
import { matchesModel, type RulesetListing } from "../table/compare.ts";
import { type LiveTable, readLiveTable, terseListCommand } from "../table/live-table.ts";
import type { Table } from "../table/table.ts";
import { NftSession } from "./nftables-session.ts";
import { runNft } from "./run-nft.ts";

/**
 * Lists one of the agent's tables. `listTerse` and `listFull` return undefined if the table does not exist, and
 * reject with `backend-unavailable` on any other failure.
 */
export class NftLister {
  readonly #nft: readonly string[];
  readonly #table: string;
  readonly #session: NftSession;

  constructor(nft: readonly string[], table: string, keepsProcess: boolean) {
    this.#nft = nft;
    this.#table = table;
    // The directory is unused: a list session is given no script files.
    const directory = keepsProcess ? "/" : undefined;
    this.#session = new NftSession({ command: nft, directory, purpose: "list" });
  }

  /** Lists the table without set elements. */
  listTerse(): Promise<LiveTable | undefined> {
    return this.#list(`-t ${terseListCommand(this.#table)}`);
  }

  /** Lists the table with set elements. */
  listFull(): Promise<LiveTable | undefined> {
    return this.#list(`list table ${this.#table}`);
  }

  /** Lists the elements of one set. Empty if the set does not exist. */
  async listElements(set: string): Promise<readonly unknown[]> {
    return (await this.#list(`list set ${this.#table} ${set}`))?.members.get(set) ?? [];
  }

  /**
   * Lists the structure of a ruleset that was just loaded. Returns undefined if the live table does
   * not match it. Calls must not overlap.
   */
  async listStructure(ruleset: Table): Promise<RulesetListing | undefined> {
    // Yield first, so that the listing does not delay the caller waiting for the load.
    await nextTurn();
    try {
      const json = await this.#session.list(terseListCommand(this.#table));
      const live = json === undefined ? await this.listTerse() : readLiveTable(json);
      const asLoaded =
        live !== undefined && live.body === ruleset.body && matchesModel(ruleset, live);
      return asLoaded ? { ruleset, frame: live.frame } : undefined;
    } catch {
      // Without a reference listing, the next drift check reloads the table and reports any error.
      return undefined;
    }
  }

  /** Stops the long-lived nft process. */
  close(): void {
    this.#session.close();
  }

  async #list(command: string): Promise<LiveTable | undefined> {
    const { ok, output, errorText } = await runNft(this.#nft, ["-j", "-n", ...command.split(" ")]);
    if (ok) return readLiveTable(output);
    if (/No such file or directory/.test(errorText)) return undefined;
    throw new AgentError("backend-unavailable", `the table can't be listed: ${errorText}`);
  }
}
