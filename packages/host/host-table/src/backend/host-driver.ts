import type { NameLearner } from "@ringwall/domain-names";
import {
  type DriftFindings,
  type DriftReport,
  FlushGuard,
  GUARD_TABLES,
  type LoadResult,
  type NftResponse,
  type Table,
  type TableDriverOptions,
  type TableListener,
  type TableUpdate,
} from "@ringwall/nftables";
import type { CompileOptions } from "../table/compile-options.ts";
import { compileHostGuard } from "../table/flush-guard.ts";
import type { Ruleset } from "../table/ruleset.ts";
import { PolicyDriver } from "./policy-driver.ts";

export interface HostDriverOptions extends TableDriverOptions {
  /** Returns the options of the latest ruleset. */
  readonly compile: () => CompileOptions;
  readonly warn?: ((message: string) => void) | undefined;
}

/** Drives the host's table. While it watches that table, it also holds the table's flush guard. */
export class HostDriver extends PolicyDriver<Ruleset> {
  readonly guard: FlushGuard;
  readonly #compile: () => CompileOptions;
  readonly #guards = new WeakMap<Ruleset, { options: CompileOptions; table: Table | undefined }>();

  constructor(options: HostDriverOptions, learner: NameLearner | undefined) {
    super(options, learner);
    const { nft, warn, compile } = options;
    this.guard = new FlushGuard({ table: GUARD_TABLES.host, nft, kernel: this.kernel, warn });
    this.#compile = compile;
  }

  /** Like `check`. If nft does not work, the ruleset cannot be loaded, but the guard must not hold what it opens. */
  async checkNext(ruleset: Ruleset): Promise<NftResponse> {
    try {
      return await this.check(ruleset);
    } catch (thrown) {
      await this.guard.shrinkTo(this.#guardOf(ruleset));
      throw thrown;
    }
  }

  override async load(table: Ruleset, update?: TableUpdate): Promise<LoadResult> {
    const before = this.installed;
    // The guard has no peers.
    const known = update?.scope === "elements" && before && this.#guards.get(before);
    if (known && known.options === this.#compile()) this.#guards.set(table, known);
    await this.guard.shrinkTo(this.#guardOf(table));
    const result = await super.load(table, update);
    await this.#followInstalled();
    const wasMissing = update === undefined || update.scope === "table";
    if (result.ok && wasMissing) await this.guard.reset();
    return result;
  }

  override async repair(table: Ruleset, findings?: DriftFindings): Promise<DriftReport> {
    const report = await super.repair(table, findings);
    await this.#followInstalled();
    return report;
  }

  override watch(changed: TableListener): () => void {
    const stops = [super.watch(changed), this.guard.activate(() => changed(false))];
    return () => {
      for (const stop of stops) stop();
    };
  }

  override async remove(): Promise<void> {
    await this.guard.follow(undefined);
    await super.remove();
  }

  override close(): void {
    this.guard.close();
    super.close();
  }

  async #followInstalled(): Promise<void> {
    if (this.installed !== undefined) await this.guard.follow(this.#guardOf(this.installed));
  }

  #guardOf(ruleset: Ruleset): Table | undefined {
    const options = this.#compile();
    const compile = () => ({ options, table: compileHostGuard(ruleset, options) });
    return this.#guards.getOrInsertComputed(ruleset, compile).table;
  }
}
