import type { Clock } from "@ringwall/actor";
import { AgentError } from "@ringwall/nftables";
import type { RecordingStep } from "./flow-collector.ts";
import { DAY_S } from "./journal/day-page.ts";

/** Normal interval between readings of the kernel's flow table. */
const READ_MS = 60_000;
/**
 * Maximum interval between readings. Checks of a draft policy wait no longer than this for flows.
 */
const SLOWEST_READ_MS = 120_000;
/**
 * Ratio of the reading interval to a reading's duration. It targets 1% of a core, so slow hosts are
 * read less often.
 */
const READ_INTERVAL_RATIO = 100;
/** Early readings may come this many times as often as regular ones. */
const EARLY_READ_FACTOR = 6;
/** Maximum time that `stop` waits for a reading in progress. */
const STOP_MS = 2000;
/** Margin for the midnight reading, because timers may fire slightly early. */
const AFTER_MIDNIGHT_MS = 5;

/** What every recorder needs from its agent. */
export interface RecorderEnv {
  /** The workload whose agent records. */
  readonly workload: string;
  readonly clock: Clock;
  readonly log: (
    level: "info" | "warn",
    message: string,
    fields: Readonly<Record<string, string | number>>,
  ) => void;
  readonly count: (name: string, by: number, labels: Readonly<Record<string, string>>) => void;
}

/** The work that a `RecordingLoop` schedules. Only `send` may reject. */
export interface RecordingWork {
  /** Runs once, before the first reading. */
  load(): Promise<void>;
  read(): Promise<void>;
  /** Returns the day of the last reading. */
  day(): number | undefined;
  send(): Promise<void>;
  saveIfDue(): Promise<void>;
  save(): Promise<void>;
}

/** Reads, sends and saves flows at intervals, and reports failures. */
export class RecordingLoop {
  readonly #env: RecorderEnv;
  readonly #work: RecordingWork;
  readonly #readMs: number | undefined;
  /** The components that are currently failing, so that each failure is logged once. */
  readonly #failing = new Set<string>();
  /** The timer of the next cycle. Undefined during a cycle. */
  #next: { readonly atMs: number; readonly cancel: () => void } | undefined;
  #running: Promise<void> = Promise.resolve();
  #restMs = READ_MS;
  #isEarlyReadWanted = false;
  #isStopped = false;

  /** `readMs` is the interval between readings. Default: one minute, or up to two if they are slow. */
  constructor(env: RecorderEnv, work: RecordingWork, readMs: number | undefined) {
    this.#env = env;
    this.#work = work;
    this.#readMs = readMs;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  start(): void {
    this.#running = this.#work.load().then(() => this.#runCycle());
  }

  /** Brings the next reading forward, to ten seconds from now on most hosts. */
  readEarly(): void {
    this.#isEarlyReadWanted = true;
    if (this.#next !== undefined) this.#schedule(this.#restMs / EARLY_READ_FACTOR);
  }

  /** Stops the loop and saves, unless a cycle is stuck. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#next?.cancel();
    this.#next = undefined;
    const isIdle = await new Promise<boolean>((resolve) => {
      const cancel = this.#env.clock.after(STOP_MS, () => resolve(false));
      void this.#running.then(() => {
        cancel();
        resolve(true);
      });
    });
    if (isIdle) await this.#work.save();
  }

  pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#env.clock.after(delayMs, resolve));
  }

  /** Runs `work` and logs a failure. Returns the error message, or an empty string on success. */
  async try(part: RecordingStep, work: () => Promise<void>, direction?: string): Promise<string> {
    const { count, log, workload } = this.#env;
    const key = `${part} ${direction}`;
    const fields = { workload, part, ...(direction !== undefined && { direction }) };
    try {
      await work();
      if (this.#failing.delete(key)) log("info", "flow recording recovered", fields);
      return "";
    } catch (thrown) {
      const { message: fault } = AgentError.from(thrown, "backend-unavailable");
      count("agent_flow_faults_total", 1, { part });
      if (!this.#failing.has(key)) {
        log("warn", "flow recording failed; flow data may be incomplete", { ...fields, fault });
      }
      this.#failing.add(key);
      return fault;
    }
  }

  async #runCycle(): Promise<void> {
    const { clock } = this.#env;
    const work = this.#work;
    const beganMs = clock.monotonicMs();
    const day = work.day();
    this.#isEarlyReadWanted = false;
    await work.read();
    const tookMs = clock.monotonicMs() - beganMs;
    // All hosts start a new day at the same moment, so sending is deferred by a random delay.
    const isNextDay = day !== undefined && day !== work.day();
    if (!isNextDay) await this.try("page", () => work.send());
    await work.saveIfDue();
    if (this.#isStopped) return;
    this.#restMs =
      this.#readMs ?? Math.min(Math.max(READ_MS, tookMs * READ_INTERVAL_RATIO), SLOWEST_READ_MS);
    const pauseMs = isNextDay ? clock.random() * READ_MS : this.#restMs;
    // Always take a reading at midnight, to close the day.
    const dayLeftMs = DAY_S * 1000 - (clock.wallMs() % (DAY_S * 1000)) + AFTER_MIDNIGHT_MS;
    this.#schedule(Math.min(pauseMs, dayLeftMs));
    if (this.#isEarlyReadWanted) this.readEarly();
  }

  /** Schedules the next cycle, unless one is due sooner. */
  #schedule(delayMs: number): void {
    const { clock } = this.#env;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#next !== undefined && this.#next.atMs <= atMs) return;
    this.#next?.cancel();
    const cancel = clock.after(delayMs, () => {
      this.#next = undefined;
      this.#running = this.#runCycle();
    });
    this.#next = { atMs, cancel };
  }
}
