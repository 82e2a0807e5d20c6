import { Worker } from "node:worker_threads";
import type { NameCounts } from "../contract.ts";
import type { NameWorker, WorkerOptions } from "../worker/name-worker.ts";
import type { Call, Report } from "../worker/protocol.ts";
import { workerSource } from "../worker/worker-source.ts";

const PING_INTERVAL_MS = 1000;
/** Pings are counted, not timed, so that a pause of the whole process is no failure. */
const MAX_MISSED_PINGS = 15;
const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 12, maxOldGenerationSizeMb: 384 };

export const NO_COUNTS: NameCounts = {
  records: 0,
  answers: 0,
  unsolicited: 0,
  malformed: 0,
  evictions: 0,
};

/** Runs a `NameWorker` in a thread, and ends the thread if it hangs. */
export class WorkerThread {
  /** Why the thread has ended. Every call then rejects with it. */
  failure: Error | undefined;
  /** The counts at the last ping. */
  counts = NO_COUNTS;
  readonly #worker: Worker;
  readonly #onTrouble: () => void;
  readonly #calls = new Map<
    number,
    { resolve(value: unknown): void; reject(error: unknown): void }
  >();
  readonly #timer: NodeJS.Timeout;
  #lastId = 0;
  #missedPings = 0;

  /** Calls `onTrouble` when the thread fails or loses its queue. */
  constructor(workerData: WorkerOptions, onTrouble: () => void) {
    const source = workerSource();
    this.#onTrouble = onTrouble;
    this.#worker = new Worker(source, {
      eval: typeof source === "string",
      workerData,
      execArgv: [],
      resourceLimits: RESOURCE_LIMITS,
    })
      .on("message", (report: Report) => this.#receive(report))
      .on("error", (error: Error) => this.#fail(`failed: ${error.message}`))
      .on("exit", (code) => this.#fail(`exited with ${code}`));
    this.#timer = setInterval(() => {
      if (++this.#missedPings > MAX_MISSED_PINGS) this.#fail("stopped responding");
      else void this.ping();
    }, PING_INTERVAL_MS).unref();
  }

  call<Method extends keyof NameWorker>(
    method: Method,
    ...args: Parameters<NameWorker[Method]>
  ): Promise<Awaited<ReturnType<NameWorker[Method]>>> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    const id = ++this.#lastId;
    this.#worker.ref();
    this.#worker.postMessage({ id, method, args } satisfies Call);
    return new Promise((resolve, reject) => this.#calls.set(id, { resolve, reject }));
  }

  async ping(): Promise<void> {
    this.counts = await this.call("counts").catch(() => this.counts);
  }

  async terminate(reason = "was stopped"): Promise<void> {
    this.failure ??= new Error(`the DNS worker ${reason}`);
    clearInterval(this.#timer);
    for (const { reject } of this.#calls.values()) reject(this.failure);
    this.#calls.clear();
    await this.#worker.terminate();
  }

  #fail(reason: string): void {
    if (this.failure !== undefined) return;
    void this.terminate(reason);
    this.#onTrouble();
  }

  #receive(report: Report): void {
    if (this.failure !== undefined) return;
    this.#missedPings = 0;
    if (report.kind === "queue lost") {
      this.#onTrouble();
      return;
    }
    const call = this.#calls.get(report.id);
    this.#calls.delete(report.id);
    if (this.#calls.size === 0) this.#worker.unref();
    if (report.kind === "result") call?.resolve(report.value);
    else call?.reject(report.error);
  }
}
