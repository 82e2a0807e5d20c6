import type { NameLearner } from "@ringwall/domain-names";
import {
  type DriftFindings,
  type DriftReport,
  FlushGuard,
  GUARD_TABLES,
  type LoadResult,
  type NftResponse,
  type Table,
  type TableListener,
  type TableUpdate,
} from "@ringwall/nftables";
import { hasEnded } from "@ringwall/rendered";
import { RuleAction } from "@ringwall/wire";
import type { CompileOptions } from "../table/compile-options.ts";
import { compileHostGuard } from "../table/flush-guard.ts";
import type { Ruleset } from "../table/ruleset.ts";
import { PolicyDriver, type PolicyDriverOptions } from "./policy-driver.ts";

export interface HostDriverOptions extends PolicyDriverOptions {
  /** Returns the options of the latest ruleset. */
  readonly compile: () => CompileOptions;
  readonly warn?: ((message: string) => void) | undefined;
}

interface CompiledGuard {
  readonly options: CompileOptions;
  /** The number of the deny rules' deadlines that had passed. */
  readonly ended: number;
  readonly table: Table | undefined;
}

/** Drives the host's table. While it watches that table, it also holds the table's flush guard. */
export class HostDriver extends PolicyDriver<Ruleset> {
  readonly guard: FlushGuard;
  readonly #compile: () => CompileOptions;
  readonly #guards = new WeakMap<Ruleset, CompiledGuard>();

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

  override async keepTime(hasJumped = false): Promise<void> {
    await super.keepTime(hasJumped);
    const { installed } = this;
    if (installed && this.#guards.get(installed)?.table !== this.#guardOf(installed))
      await this.#followInstalled();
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
    const [options, now] = [this.#compile(), this.clock.read()];
    const ended = [...ruleset.deadlines.values()].filter(
      (each) => each.action === RuleAction.DENY && hasEnded(each, now),
    ).length;
    const known = this.#guards.get(ruleset);
    if (known?.ended === ended) return known.table;
    // The guard has no timers. Of the policy's rules, only those that deny can apply in it.
    const rules = new Map(
      [...ruleset.rules].filter(
        ([, { rule }]) => rule.action !== RuleAction.DENY || !hasEnded(rule, now),
      ),
    );
    const table = compileHostGuard({ ...ruleset, rules }, options);
    this.#guards.set(ruleset, { options, ended, table });
    return table;
  }
}
