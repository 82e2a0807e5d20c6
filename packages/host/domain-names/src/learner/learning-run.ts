import { isDomainName } from "@ringwall/addresses";
import type { UsedName } from "../contract.ts";
import type { WorkerOptions } from "../worker/name-worker.ts";
import { readNameSets } from "./adoption.ts";
import type { Demands } from "./demands.ts";
import { DnsPath } from "./dns-path.ts";
import { WorkerThread } from "./worker-thread.ts";

/** One worker thread, and what it has been told. Calls must not overlap. */
export class LearningRun {
  readonly worker: WorkerThread;
  readonly path: DnsPath;
  readonly #nft: readonly string[];
  readonly #adopted = new Map<string, ReadonlySet<string>>();
  #lookedUp: ReadonlySet<string> = new Set();

  /** Calls `onTrouble` when the worker or the path needs a check. */
  constructor(options: WorkerOptions, onTrouble: () => void) {
    this.#nft = options.nft;
    this.worker = new WorkerThread(options, onTrouble);
    this.path = new DnsPath(options.nft, this.worker, onTrouble);
  }

  /** True if the worker knows what the kernel had for each of the patterns, in `table` or else in any. */
  hasAdopted(patterns: readonly string[], table?: string): boolean {
    const tables = table === undefined ? [...this.#adopted.values()] : [this.#adopted.get(table)];
    return patterns.every((pattern) => tables.some((adopted) => adopted?.has(pattern)));
  }

  /** Passes the demands on, with the kernel's addresses and the inherited names for each pattern that is new to a table. */
  async setDemands(demands: Demands, inherited: readonly UsedName[]): Promise<void> {
    const byTable = demands.patternsByTable();
    await this.worker.call("setDemand", demands.patterns(), demands.clients());
    for (const [table, patterns] of byTable) {
      const added = [...patterns].filter((pattern) => !this.#adopted.get(table)?.has(pattern));
      if (added.length > 0) {
        await this.worker.call("adopt", await readNameSets(this.#nft, table, added));
        await this.worker.call("inherit", inherited);
      }
      this.#adopted.set(table, patterns);
    }
  }

  /** Opens the path, and asks for the exact names whose answers may have passed unseen. */
  async learn(demands: Demands, resolvers: readonly string[]): Promise<void> {
    const inForce = demands.patternsInForce();
    if (await this.path.ensure(resolvers)) this.#lookedUp = new Set();
    // Copies of the answers are enough for observing.
    await this.worker.call("setHolding", demands.patterns().size > 0);
    const names = [...inForce].filter((name) => !this.#lookedUp.has(name) && isDomainName(name));
    this.#lookedUp = inForce;
    await this.worker.call("lookUp", names, resolvers);
  }

  async stop(): Promise<void> {
    try {
      await this.path.close();
    } finally {
      await this.worker.ping();
      await this.worker.terminate();
    }
  }
}
