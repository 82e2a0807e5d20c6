import { release } from "node:os";
import { AgentError, Semaphore } from "@ringwall/basics";
import { watchNetwork } from "@ringwall/host-network";
import { netnsOf } from "@ringwall/netlink";
import { KernelSupport } from "../kernel/kernel-support.ts";
import { planFullLoad, type TableUpdate } from "../planner/plan-update.ts";
import { scriptCommands, type Transaction } from "../table/commands.ts";
import { findDifferences, findStructureDifferences, matchesModel } from "../table/compare.ts";
import type { LiveTable } from "../table/live-table.ts";
import { checkScript, removeScript } from "../table/script.ts";
import type { Table } from "../table/table.ts";
import { DriftCheck, type DriftFindings, type LoadedTable } from "./drift-check.ts";
import { ListingSchedule } from "./listing-schedule.ts";
import { NftLister } from "./nftables-lister.ts";
import { NftLoader, type TransactionContext } from "./nftables-loader.ts";
import { NftMonitor } from "./nftables-monitor.ts";
import { type NftResponse, NftSession } from "./nftables-session.ts";
import { ReferenceListing } from "./reference-listing.ts";
import { runNft } from "./run-nft.ts";
import { adaptVerdictMaps } from "./verdict-maps.ts";

export interface TableDriverOptions {
  /** Family and name. */
  readonly table: string;
  /** Command that runs nft; default `["nft"]`. Sockets are opened in its network namespace. */
  readonly nft?: readonly string[] | undefined;
  /** A directory of this driver's own, for scripts. With one, nft keeps running between calls. */
  readonly directory?: string;
  /** Returns commands that refill dynamic sets. They join each transaction that replaces the table. */
  readonly refill?: () => string;
}

/** The result of a load. */
export interface LoadResult extends NftResponse {
  /** The scope of the update that ran last. */
  readonly scope: TableUpdate["scope"];
}

/** The result of comparing the live ruleset with the expected one and repairing it. */
export interface DriftReport {
  /** Number of differences repaired. */
  readonly repaired: number;
  /** Human-readable description of the differences. Empty if there were none. */
  readonly detail: string;
}

/** Asks for a drift check. `mayBeAltered` is true if another process may have modified the table. */
export type TableListener = (mayBeAltered?: boolean) => void;

/** The report of a check that found no differences. */
export const NO_DRIFT: DriftReport = { repaired: 0, detail: "" };

/** The monitor is paused for loads with more set elements and rules than this. */
const MONITORED_LOAD = 1000;
/** Maximum elements per set in a script that is only checked. */
const CHECK_SAMPLE = 128;
/** Maximum length of nft's error output or of a list of differences in a result. */
export const DETAIL_LIMIT = 1024;
const NOT_IN_FORCE = "the policy was not in force";
const ADDRESSES_CHANGED = "the host's addresses have changed";
/** A table that names the host's addresses is compared with them at most this often. */
const ADDRESS_CHECK_MS = 500;

/**
 * Loads, monitors, compares and repairs one table, and touches no other. Calls must not overlap,
 * except that one `findDrift` may run at any time. A host failure rejects with `backend-unavailable`.
 *
 * The driver either knows which table it has put in the kernel, or it does not:
 * - `#loaded` is set after a successful load or `adopt`. It has the table's model, and a reference
 *   listing of how the kernel prints its rules. Only then can an update be incremental.
 * - `#loaded` is undefined at the start, during a load and after `remove`. It stays undefined if
 *   nft does not answer, or refuses a later transaction of an update. The next load must then be a
 *   full one, and a drift check reports that the policy is not in force.
 *
 * If nft refuses the first transaction of an update, the kernel is unchanged and `#loaded` returns
 * to what it was.
 *
 * `watch` starts `#monitor`, which reports the changes of other processes. The driver signs its own
 * transactions, so that the monitor can tell them apart. The monitor is paused during a large load.
 *
 * `findDrift` compares a listing with the model and the reference, and `repair` answers any
 * difference with a full load. `#schedule` lets a limited number of checks skip the listing, but only
 * while the monitor has counted exactly the driver's own transactions since the last listing that
 * matched. Without a monitor, every check lists the table.
 */
export class TableDriver<Model extends Table = Table> {
  readonly lister: NftLister;
  readonly kernel: KernelSupport;
  readonly #options: TableDriverOptions;
  readonly #nft: readonly string[];
  readonly #checker: NftSession;
  readonly #loader: NftLoader;
  readonly #schedule = new ListingSchedule();
  /** Keeps loads apart from those steps of a drift check that need a table at rest. */
  readonly #mutex = new Semaphore(1);
  readonly #driftCheck: DriftCheck;
  #monitor: NftMonitor | undefined;
  #onChange: (() => void) | undefined;
  #unwatchAddresses: (() => void) | undefined;
  #loaded: LoadedTable<Model> | undefined;

  constructor(options: TableDriverOptions) {
    const { table, directory, nft: command = ["nft"] } = options;
    this.#options = options;
    this.#nft = command;
    this.kernel = new KernelSupport(command);
    this.#checker = new NftSession({ command, directory, purpose: "check" });
    this.#loader = new NftLoader(command, table, directory, this.kernel);
    this.lister = new NftLister(netnsOf(command), table);
    this.#driftCheck = new DriftCheck({
      lister: this.lister,
      schedule: this.#schedule,
      mutex: this.#mutex,
      loaded: () => this.#loaded,
      revision: async () => this.#monitor?.revision(),
    });
  }

  /** The table from which an update can start. Undefined if the kernel's state is not known. */
  get installed(): Model | undefined {
    return this.#loaded?.table;
  }

  /**
   * Asks nft whether it would load a table. A sample of the elements is enough: they are generated
   * from parsed addresses, so nft's errors concern chains and declarations.
   */
  async check(table: Table): Promise<NftResponse> {
    const script = await adaptVerdictMaps(this.#nft, checkScript(table, CHECK_SAMPLE));
    return shorten(await this.kernel.run(script, (adapted) => this.#checker.run(adapted)));
  }

  /** Identifies the software that accepts or refuses tables. */
  async validatorVersion(): Promise<string> {
    const { output } = await runNft(this.#nft, ["--version"]);
    return `${output.trim()} on ${release()}`;
  }

  /** Like `load`, but falls back on a full load. If nft refuses that too, the previous table stays. */
  async install(table: Model, update?: TableUpdate): Promise<LoadResult> {
    const before = this.installed;
    let result = await this.load(table, update);
    // The live table may not be what the update expected.
    if (!result.ok && result.scope !== "table") result = await this.load(table);
    // The first transactions of a refused update must not stay under the old rules.
    if (before !== undefined && this.installed === undefined) await this.load(before);
    return result;
  }

  /** Brings the kernel to `table`. An incremental `update` must start from `installed`. */
  load(table: Model, update: TableUpdate = planFullLoad(table)): Promise<LoadResult> {
    return this.#mutex.run(() => this.#load(table, update));
  }

  async #load(table: Model, update: TableUpdate): Promise<LoadResult> {
    const { scope, transactions, size, staging } = update;
    const before = this.#loaded;
    if (scope !== "elements" || before === undefined) this.#schedule.reset();
    // The next drift check finds external changes made during the pause.
    const paused = size > MONITORED_LOAD ? this.#monitor : undefined;
    // Take any deferred listing now, while the monitor can still confirm it.
    if (paused !== undefined)
      void before?.reference.read(() => this.lister.listStructure(before.table));
    const keepsStructure = scope === "elements" && table.body === before?.table.body;
    if (paused !== undefined || !keepsStructure) await before?.reference.reading;
    const tracker = this.#monitor?.tracker;
    if (scope === "table") this.kernel.forgetAddresses();
    const refill = scope === "table" ? scriptCommands(this.refill(table)) : [];
    const filled = transactions.map((transaction) => [...transaction, ...refill]);
    const steps = staging ? [...staging.before, ...filled, ...staging.after] : filled;
    // If nft does not answer or stops halfway, the next load must be a full one.
    this.#loaded = undefined;
    paused?.pause();
    try {
      for (const [index, step] of steps.entries()) {
        const answer = await this.#run(step, {
          from: scope === "table" ? table : before?.table,
          to: table,
          waitsForPackets: index > 0 || scope === "rules",
        });
        if (answer.ok) continue;
        this.#schedule.reset();
        if (index === 0) this.#loaded = before;
        return { ...answer, scope };
      }
    } finally {
      if (paused === this.#monitor) paused?.resume();
    }
    if (scope === "elements" && table !== before?.table)
      this.#schedule.recordElementUpdate(transactions.length);
    const print = () => this.lister.listStructure(table);
    let reference = scope === "table" ? undefined : before?.reference;
    if (scope === "rules") reference = reference?.afterUpdate(print, tracker);
    reference ??= new ReferenceListing(print, tracker);
    const structure = keepsStructure && before ? before.structure : Symbol();
    this.#loaded = { table, reference, structure };
    this.#watchAddresses();
    return { ok: true, errorText: "", scope };
  }

  /**
   * Takes over a table that an earlier process loaded, without changing it. Returns false if it does
   * not match. Only `matchesModel` vouches for its rules, so a table that enforces is loaded instead.
   */
  adopt(table: Model, live: LiveTable): boolean {
    if (!matchesModel(table, live)) return false;
    this.#schedule.reset();
    const listing = Promise.resolve({ ruleset: table, frame: live.frame });
    this.#loaded = { table, reference: new ReferenceListing(() => listing), structure: Symbol() };
    return true;
  }

  /** Has nft run one transaction that the monitor does not report. The table must exist after it. */
  run(script: string): Promise<NftResponse> {
    return this.#run(scriptCommands(script), { from: this.installed, to: this.installed });
  }

  async #run(transaction: Transaction, context: TransactionContext): Promise<NftResponse> {
    const signature = this.#monitor?.sign();
    return shorten(await this.#loader.run(transaction, { ...context, signature }));
  }

  /** Returns one message per difference between the installed table and a listing. Use `structure` for a terse one. */
  async differences(live: LiveTable | undefined, scope?: "structure"): Promise<readonly string[]> {
    if (this.#loaded === undefined) return [NOT_IN_FORCE];
    if (this.kernel.hasStaleAddresses) return [ADDRESSES_CHANGED];
    const { table, reference } = this.#loaded;
    const listing = await reference.read(async () => live && { ruleset: table, frame: live.frame });
    const compare = scope === "structure" ? findStructureDifferences : findDifferences;
    return compare(table, listing?.frame, live);
  }

  /**
   * Compares the kernel with the installed table, without holding up loads. Never rejects: pass the
   * result to `repair`, which reports a failure.
   */
  findDrift(): Promise<DriftFindings> {
    return this.#driftCheck.run().catch((thrown: unknown) => ({
      differences: [],
      error: AgentError.from(thrown, "backend-unavailable"),
    }));
  }

  /** Loads `table` in full if it is not in force, or if a check has found drift. By default, it runs that check. */
  async repair(table: Model, findings?: DriftFindings): Promise<DriftReport> {
    const found = await this.#reasonsToReload(table, findings);
    if (found.length > 0) {
      const { ok, errorText } = await this.load(table);
      if (!ok) throw new AgentError("backend-unavailable", `drift can't be repaired: ${errorText}`);
    }
    return { repaired: found.length, detail: found.join("; ").slice(0, DETAIL_LIMIT) };
  }

  /** Returns the commands that join each transaction that replaces the table. */
  protected refill(_table: Model): string {
    return this.#options.refill?.() ?? "";
  }

  /** Gives up what the driver knows of the kernel, so that the next load is a full one. */
  protected forget(): void {
    this.#loaded = undefined;
  }

  async #reasonsToReload(table: Model, findings?: DriftFindings): Promise<readonly string[]> {
    if (table !== this.installed) return [NOT_IN_FORCE];
    if (this.kernel.hasStaleAddresses) return [ADDRESSES_CHANGED];
    const { differences, error } = findings ?? (await this.findDrift());
    if (error !== undefined) throw error;
    return differences;
  }

  /** Calls `changed` when another process modifies the table, or it is out of date. Returns a function that stops this. */
  watch(changed: TableListener): () => void {
    this.#monitor ??= new NftMonitor({
      netns: netnsOf(this.#nft),
      table: this.#options.table,
      load: async (barrier) => {
        const answer = await this.#loader.run(barrier);
        if (answer.ok) this.#schedule.recordBarrier();
        return answer;
      },
      changed: () => changed(true),
    });
    this.#onChange = changed;
    this.#watchAddresses();
    return () => this.#stopMonitor();
  }

  #watchAddresses(): void {
    if (this.#onChange === undefined || !this.kernel.namesAddresses) return;
    if (this.#unwatchAddresses !== undefined) return;
    const changed = () => {
      if (this.kernel.hasStaleAddresses) this.#onChange?.();
    };
    // The table names the addresses of this process's namespace, local routes included.
    this.#unwatchAddresses = watchNetwork(undefined, {
      parts: ["link", "address", "route"],
      changed,
      delayMs: ADDRESS_CHECK_MS,
    });
    // An address may have changed during the load.
    setTimeout(changed, ADDRESS_CHECK_MS).unref();
  }

  /** Deletes the table if it exists, and closes the driver. */
  async remove(): Promise<void> {
    await this.#loaded?.reference.reading;
    this.#loaded = undefined;
    this.close();
    const script = removeScript(this.#options.table);
    const { ok, errorText } = await runNft(this.#nft, ["-f", "-"], script);
    if (!ok) throw new AgentError("backend-unavailable", errorText);
  }

  /** Like `remove`, for a family that the kernel may lack. Such a kernel refuses even the deletion. */
  async removeIfPresent(): Promise<void> {
    if (this.installed ?? (await this.lister.listTerse())) await this.remove();
  }

  /** Stops the driver's nft processes, and closes its sockets. The table stays. */
  close(): void {
    this.#stopMonitor();
    this.#checker.close();
    this.#loader.close();
    void Promise.resolve(this.#loaded?.reference.reading).then(() => this.lister.close());
  }

  #stopMonitor(): void {
    this.#monitor?.stop();
    this.#monitor = undefined;
    this.#unwatchAddresses?.();
    this.#unwatchAddresses = undefined;
    this.#onChange = undefined;
  }
}

function shorten({ ok, errorText }: NftResponse): NftResponse {
  return { ok, errorText: errorText.slice(0, DETAIL_LIMIT) };
}
