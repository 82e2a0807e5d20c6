import { messageOf } from "@ringwall/basics";
import type {
  LearnedAddress,
  NameCounts,
  NameDemand,
  NameLearner,
  NameLearnerOptions,
  UsedName,
} from "../contract.ts";
import { formatElement } from "../kernel/elements.ts";
import { readNameSets } from "./adoption.ts";
import { Demands, isSameList } from "./demands.ts";
import { removeDnsTable } from "./dns-path.ts";
import { LearningRun } from "./learning-run.ts";
import { NO_COUNTS } from "./worker-thread.ts";

const CHECK_INTERVAL_MS = 30_000;
const RETRY_MIN_MS = 1000;
const RETRY_MAX_MS = 60_000;
/** A load goes ahead after this time, even if nft or the worker is stuck. */
const MAX_WAIT_MS = 20_000;

/** Returns a learner for the network namespace of this process. */
export function createNameLearner(options: NameLearnerOptions): NameLearner {
  return new SupervisedLearner(options);
}

/**
 * Runs the worker thread that learns addresses from DNS answers, and the table that sends it those
 * answers, for as long as they are needed.
 *
 * Every event only records what it changes, such as `#demands` or `#resolvers`, and requests a
 * pass. `#reconcile` runs the passes one at a time, and requests share a pass that is still waiting
 * (`#isPassWaiting`). A pass leaves the learner in one of three states:
 * - It is idle if no table has a name and nothing is observed, or after `close`. There is no `#run`
 *   and no DNS table. The first idle pass removes a table that an earlier process may have left
 *   (`#mayHaveTable`).
 * - It is learning if `#run` has the demands and its path is open. A timer, or trouble that the run
 *   reports, makes the next pass check the path and repair it (`#isCheckDue`).
 * - It has a `problem` after a pass has failed. The path is closed, so that no answer waits for a
 *   broken worker. Only a check tries again, and the timer's checks back off exponentially.
 *
 * A worker that still runs is kept through a problem, because it remembers the addresses. A new
 * worker starts from the kernel's sets and from `#usedNames`. A caller waits for its pass for at
 * most `MAX_WAIT_MS`, so a stuck pass does not keep a policy from loading.
 */
class SupervisedLearner implements NameLearner {
  problem: string | undefined;
  omitted: readonly string[] = [];
  readonly #options: NameLearnerOptions;
  readonly #nft: readonly string[];
  readonly #demands: Demands;
  readonly #watchers = new Set<() => void>();
  #resolvers: readonly string[];
  #run: LearningRun | undefined;
  /** The names in use at the last check, for the next worker or process. */
  #usedNames: readonly UsedName[];
  /** The totals of the workers that have ended. */
  #formerCounts = NO_COUNTS;
  #lastPass: Promise<void> = Promise.resolve();
  #isPassWaiting = false;
  /** True if the next pass checks the path, or retries after a problem. */
  #isCheckDue = false;
  #mayHaveTable = true;
  #wasActive = false;
  #isClosed = false;
  #timer: NodeJS.Timeout | undefined;
  #retryMs = RETRY_MIN_MS;

  constructor(options: NameLearnerOptions) {
    this.#options = options;
    this.#nft = options.nft ?? ["nft"];
    this.#resolvers = options.resolvers;
    this.#usedNames = options.usedNames?.load() ?? [];
    this.#demands = new Demands(options.observe);
    if (options.observe) void this.#requestPass();
  }

  get isActive(): boolean {
    return this.#demands.needsWorker;
  }

  async prepare(table: string, demand: NameDemand): Promise<void> {
    const hasChanged = this.#demands.prepare(table, demand);
    this.#reportActivity();
    if (hasChanged && this.#demands.needsWorker) await this.#requestPass();
  }

  async addressesOf(patterns: readonly string[]): Promise<ReadonlyMap<string, readonly string[]>> {
    if (patterns.length === 0) return new Map();
    if (!this.#run?.hasAdopted(patterns)) return this.#readFromKernel(patterns);
    return this.#run.worker
      .call("elementsOf", patterns)
      .catch(() => this.#readFromKernel(patterns));
  }

  async commit(table: string, demand: NameDemand, created: readonly string[]): Promise<void> {
    const hasChanged = this.#demands.commit(table, demand);
    this.#reportActivity();
    this.#setOmitted(this.#demands.omitted());
    // A worker that fails here is replaced, and its successor starts from the kernel's sets.
    if (created.length > 0) await this.#run?.worker.call("rewrite", created).catch(() => undefined);
    if (this.#run === undefined && !this.isActive) {
      // An agent without names does not wait for the search for a stale table.
      if (this.#mayHaveTable) void this.#requestPass();
    } else if (hasChanged) {
      await this.#requestPass();
    }
  }

  async removeUnknown(
    table: string,
    listed: ReadonlyMap<string, readonly string[]>,
  ): Promise<void> {
    // Otherwise the kernel's sets are all that is known.
    if (this.#run?.hasAdopted([...listed.keys()], table))
      await this.#run.worker.call("removeUnknown", listed).catch(() => undefined);
  }

  async namesOf(addresses: readonly string[]): Promise<ReadonlyMap<string, readonly string[]>> {
    return (await this.#run?.worker.call("namesOf", addresses).catch(() => undefined)) ?? new Map();
  }

  async list(): Promise<readonly LearnedAddress[]> {
    return (await this.#run?.worker.call("list").catch(() => undefined)) ?? [];
  }

  async counts(): Promise<NameCounts> {
    await this.#run?.worker.ping();
    return addTotals(this.#run?.worker.counts ?? NO_COUNTS, this.#formerCounts);
  }

  async setResolvers(resolvers: readonly string[]): Promise<void> {
    if (isSameList(resolvers, this.#resolvers)) return;
    this.#resolvers = resolvers;
    if (this.#demands.needsWorker) await this.#requestCheck();
  }

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    // A learner that was never used leaves the table to the agent that may own it.
    if (this.#run === undefined && !this.#isPassWaiting) this.#mayHaveTable = false;
    return this.#requestPass();
  }

  #requestCheck(): Promise<void> {
    this.#isCheckDue = true;
    return this.#requestPass();
  }

  #requestPass(): Promise<void> {
    if (!this.#isPassWaiting) this.#lastPass = this.#lastPass.then(() => this.#reconcile());
    this.#isPassWaiting = true;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, MAX_WAIT_MS);
      void this.#lastPass.then(resolve).finally(() => clearTimeout(timer));
    });
  }

  async #reconcile(): Promise<void> {
    const isCheckDue = this.#isCheckDue;
    this.#isPassWaiting = false;
    this.#isCheckDue = false;
    if (this.#isClosed || !this.#demands.needsWorker) {
      clearTimeout(this.#timer);
      await this.#stop();
      this.#setProblem(undefined);
      return;
    }
    try {
      await this.#learn(isCheckDue);
    } catch (thrown) {
      // A working thread stays, because it remembers the addresses.
      if (this.#run?.worker.failure !== undefined) await this.#stop();
      else await this.#run?.path.close().catch((error: Error) => this.#warnOfTable(error));
      this.#setProblem(messageOf(thrown));
      this.#scheduleCheck(this.#retryMs);
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS);
    }
  }

  async #learn(isCheckDue: boolean): Promise<void> {
    const isStarting = this.#run === undefined;
    this.#run ??= new LearningRun({ nft: this.#nft, graceMs: this.#options.graceMs }, () => {
      if (this.problem === undefined) void this.#requestCheck();
    });
    await this.#run.setDemands(this.#demands, this.#usedNames);
    if (isCheckDue) await this.#saveUsedNames(this.#run);
    if (this.problem !== undefined && !isCheckDue) return;
    const fault = isCheckDue ? await this.#run.path.check() : undefined;
    if (fault !== undefined) this.#options.log?.("warn", `repairing the DNS table: ${fault}`);
    await this.#run.learn(this.#demands, this.#resolvers);
    if (isStarting || this.problem !== undefined) {
      this.#options.log?.("info", `learning domain names from ${this.#resolvers.join(", ")}`);
    }
    this.#retryMs = RETRY_MIN_MS;
    // Reports of trouble were ignored during the problem, so that retries keep their pace.
    if (this.problem !== undefined) this.#scheduleCheck(RETRY_MIN_MS);
    else if (isStarting || isCheckDue) this.#scheduleCheck(CHECK_INTERVAL_MS);
    this.#setProblem(undefined);
  }

  async #stop(): Promise<void> {
    const run = this.#run;
    if (run !== undefined) {
      await this.#saveUsedNames(run);
      await run.stop().catch((error: Error) => this.#warnOfTable(error));
      this.#formerCounts = addTotals(run.worker.counts, this.#formerCounts);
    } else if (this.#mayHaveTable) {
      // A stale table holds no answer, and the backends report an nft that does not work.
      await removeDnsTable(this.#nft).catch(() => undefined);
    }
    this.#run = undefined;
    this.#mayHaveTable = false;
  }

  async #saveUsedNames({ worker }: LearningRun): Promise<void> {
    this.#usedNames = await worker.call("usedNames").catch(() => this.#usedNames);
    await this.#options.usedNames
      ?.save(this.#usedNames)
      .catch(({ message }: Error) =>
        this.#options.log?.("warn", `cannot save the names in use: ${message}`),
      );
  }

  /** Lets known addresses survive a load while there is no worker. */
  async #readFromKernel(patterns: readonly string[]): Promise<Map<string, string[]>> {
    const elements = new Map<string, string[]>();
    for (const [table, own] of this.#demands.patternsByTable()) {
      const missing = patterns.filter((pattern) => own.has(pattern) && !elements.has(pattern));
      const found = await readNameSets(this.#nft, table, missing).catch(() => []);
      for (const [pattern, each] of found) elements.set(pattern, each.map(formatElement));
    }
    return elements;
  }

  #scheduleCheck(delayMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#requestCheck(), delayMs).unref();
  }

  /** Comes before the pass, so that a watcher can still set the resolvers for it. */
  #reportActivity(): void {
    if (this.isActive === this.#wasActive) return;
    this.#wasActive = this.isActive;
    for (const changed of this.#watchers) changed();
  }

  #setProblem(problem: string | undefined): void {
    if (problem === this.problem) return;
    this.problem = problem;
    if (problem !== undefined) this.#options.log?.("warn", `cannot learn domain names: ${problem}`);
    for (const changed of this.#watchers) changed();
  }

  #setOmitted(omitted: readonly string[]): void {
    if (isSameList(omitted, this.omitted)) return;
    this.omitted = omitted;
    if (omitted.length > 0) {
      this.#options.log?.(
        "warn",
        `no room for ${omitted.length} of the domains, such as ${omitted[0]}`,
      );
    }
    for (const changed of this.#watchers) changed();
  }

  #warnOfTable({ message }: Error): void {
    this.#options.log?.("warn", `cannot remove the DNS table: ${message}`);
  }
}

function addTotals(current: NameCounts, former: NameCounts): NameCounts {
  return {
    records: current.records,
    answers: current.answers + former.answers,
    unsolicited: current.unsolicited + former.unsolicited,
    malformed: current.malformed + former.malformed,
    evictions: current.evictions + former.evictions,
  };
}
