import { setImmediate as nextTurn } from "node:timers/promises";
import { AgentError } from "@ringwall/basics";
import type { RawTable } from "../netlink/raw-table.ts";
import { withDumps } from "../netlink/requests.ts";
import { TableDump } from "../netlink/table-dump.ts";
import { matchesModel, type RulesetListing } from "../table/compare.ts";
import { type LiveTable, readLiveTable, terseListCommand } from "../table/live-table.ts";
import type { Table } from "../table/table.ts";
import { NftSession } from "./nftables-session.ts";
import { detectHostError, runNft } from "./run-nft.ts";

/**
 * Lists one of the agent's tables over netlink, or with nft on a host where the relay cannot run.
 * `listTerse` and `listFull` return undefined if the table does not exist, and
 * reject with `backend-unavailable` on any other failure.
 */
export class NftLister {
  readonly #nft: readonly string[];
  readonly #table: string;
  readonly #session: NftSession;
  /** The first listing decides this, because structures from the two sources cannot be compared. */
  #source: "netlink" | "nft" | undefined;

  constructor(nft: readonly string[], table: string, keepsProcess: boolean) {
    this.#nft = nft;
    this.#table = table;
    // The directory is unused: a list session is given no script files.
    const directory = keepsProcess ? "/" : undefined;
    this.#session = new NftSession({ command: nft, directory, purpose: "list" });
  }

  /** Lists the table without set elements. */
  async listTerse(): Promise<LiveTable | undefined> {
    const dumped = await this.#dump((table) => table.readTable("terse"));
    return dumped ? dumped.result : this.#list(`-t ${terseListCommand(this.#table)}`);
  }

  /** Lists the table with set elements. */
  async listFull(): Promise<LiveTable | undefined> {
    const dumped = await this.#dump((table) => table.readTable("full"));
    return dumped ? dumped.result : this.#list(`list table ${this.#table}`);
  }

  /** False if nft lists the table. The two `dump…` methods then reject. */
  async usesNetlink(): Promise<boolean> {
    if (this.#source === undefined) await this.#dump(() => Promise.resolve());
    return this.#source === "netlink";
  }

  /** Dumps the table without set elements. See `TableDump.readRaw`. */
  dumpStructure(earlier?: RawTable): Promise<RawTable | undefined> {
    return this.#mustDump((table) => table.readRaw("terse", earlier));
  }

  /** Lists the elements of some sets of a dumped table. */
  dumpSets(raw: RawTable, names: readonly string[]): Promise<LiveTable["members"]> {
    return this.#mustDump((table) => table.readSets(raw, names));
  }

  /** Lists the elements of all sets. Undefined if the table does not exist. */
  async listSets(): Promise<Pick<LiveTable, "members"> | undefined> {
    const dumped = await this.#dump((table) => table.readTable("sets"));
    return dumped ? dumped.result : this.listFull();
  }

  /** True if each of these sets is empty or missing. Always false on a host without the relay. */
  async areKnownEmpty(sets: readonly string[]): Promise<boolean> {
    return (await this.#dump((table) => table.areEmpty(sets)))?.result === true;
  }

  /** Lists the elements of one set. Empty if the set does not exist. */
  async listElements(set: string): Promise<readonly unknown[]> {
    const dumped = await this.#dump((table) => table.readSet(set));
    if (dumped) return dumped.result;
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
      const json =
        this.#source === "nft"
          ? await this.#session.list(terseListCommand(this.#table))
          : undefined;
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

  async #mustDump<Result>(read: (table: TableDump) => Promise<Result>): Promise<Result> {
    const dumped = await this.#dump(read);
    if (dumped === undefined) throw listingError("perl did not start");
    return dumped.result;
  }

  /** Returns undefined if nft has to list the table. */
  async #dump<Result>(
    read: (table: TableDump) => Promise<Result>,
  ): Promise<{ readonly result: Result } | undefined> {
    if (this.#source === "nft") return undefined;
    try {
      const dumped = await withDumps(this.#nft, (dump) => read(new TableDump(dump, this.#table)));
      if (dumped === undefined && this.#source === "netlink") throw new Error("perl did not start");
      this.#source = dumped === undefined ? "nft" : "netlink";
      return dumped;
    } catch (thrown) {
      const { message } = AgentError.from(thrown, "backend-unavailable");
      const fault = detectHostError(this.#nft, message);
      throw fault?.isPermissionDenied ? fault : listingError(message);
    }
  }

  async #list(command: string): Promise<LiveTable | undefined> {
    const { ok, output, errorText } = await runNft(this.#nft, ["-j", "-n", ...command.split(" ")]);
    if (ok) return readLiveTable(output);
    if (/No such file or directory/.test(errorText)) return undefined;
    throw listingError(errorText);
  }
}

function listingError(reason: string): AgentError {
  return new AgentError("backend-unavailable", `the table can't be listed: ${reason}`);
}
