import { Semaphore } from "@ringwall/basics";
import {
  type Annotations,
  type CheckTiming,
  checkTiming,
  EndpointError,
  healthCheck,
  MAX_CHECKED_ADDRESSES,
  port,
} from "@ringwall/endpointmeta";
import { socketText } from "@ringwall/routes";
import type { CheckOutcome } from "../inventory.ts";
import { CheckState, type Verdict } from "./check-state.ts";
import { type ProbeTarget, probe } from "./probe.ts";

/** What to probe at each address, and how. */
type Target = Pick<ProbeTarget, "check" | "port"> & CheckTiming;

/** Probes that one process runs at a time, for all its workloads. Further ones wait. */
const MAX_OPEN_PROBES = 512;
const openProbes = new Semaphore(MAX_OPEN_PROBES);

/** A new check makes so many probes without a pause, unless one fails. */
const FIRST_PROBES = 2;
/** A report waits this long for them. An agent that starts makes its first report before it connects. */
const FIRST_PROBES_MS = 3000;

/** Runs one health check at each of a workload's addresses. Without the annotation it does nothing. */
export class HealthChecker {
  readonly #changed: () => void;
  readonly #isGuest: boolean;
  #target: Target | "invalid" | undefined;
  #states = new Map<string, CheckState>();
  #start: "undecided" | "failing" = "undecided";
  #hasUnchecked = false;
  #firstProbes: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;

  /** `changed` is called when `result` has changed. */
  constructor(changed: () => void, subject: "host" | "guest") {
    this.#isGuest = subject === "guest";
    this.#changed = changed;
  }

  get result(): CheckOutcome | undefined {
    const target = this.#target;
    if (target === undefined) return undefined;
    if (target === "invalid") return { passing: [], failure: "an annotation is invalid" };
    const having = (wanted: Verdict) =>
      new Map([...this.#states].filter(([, { verdict }]) => verdict === wanted));
    const [passing, undecided] = [having("passing"), having("undecided")];
    const flapping = passing.size === 0 ? having("flapping") : new Map<string, CheckState>();
    const decided = [...passing.values(), ...flapping.values()];
    const isDoubted =
      decided.length > 0
        ? decided.every((state) => state.isDoubted)
        : [...undecided.values()].some((state) => state.isDoubted);
    const outcome: CheckOutcome = { passing: [...passing.keys()], failure: this.#failure(target) };
    if (flapping.size > 0) outcome.flapping = [...flapping.keys()];
    if (undecided.size > 0) outcome.undecided = [...undecided.keys()];
    if ([...undecided.values()].some((state) => state.hasSucceeded)) outcome.hasSucceeded = true;
    if (isDoubted) outcome.isDoubted = true;
    return outcome;
  }

  /** Takes the current annotations and addresses. For a new check, it waits for the first probes. */
  async follow(annotations: Annotations, all: readonly string[]): Promise<void> {
    const target = targetOf(annotations);
    const isNew = JSON.stringify(target) !== JSON.stringify(this.#target);
    if (isNew) {
      this.stop();
      this.#target = target;
    }
    if (typeof target !== "object") return;
    this.#hasUnchecked = all.length > MAX_CHECKED_ADDRESSES;
    const stateOf = (address: string) =>
      this.#states.get(address) ?? new CheckState(target, this.#start);
    this.#states = new Map(all.slice(0, MAX_CHECKED_ADDRESSES).map((one) => [one, stateOf(one)]));
    this.#start = "undecided";
    if (isNew) {
      this.#firstProbes = new Promise((resolve) => {
        const timer = setTimeout(resolve, FIRST_PROBES_MS);
        void this.#probeRound(target, FIRST_PROBES).then(() => {
          clearTimeout(timer);
          resolve();
        });
      });
    }
    await this.#firstProbes;
  }

  /** Stops probing. The next `follow` starts afresh, and does not let the former result carry over. */
  restart(): void {
    this.stop();
    this.#start = "failing";
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#target = undefined;
    this.#states = new Map();
  }

  #failure({ port }: Target): string {
    for (const [address, { verdict, reason }] of this.#states) {
      const text = verdict === "flapping" ? "it has failed repeatedly" : reason;
      if (text !== "") return `${socketText({ address, port })}: ${text}`;
    }
    return this.#hasUnchecked ? `over ${MAX_CHECKED_ADDRESSES} addresses` : "";
  }

  /** Probes every address, and plans the next round. Rounds never overlap, which bounds the queue. */
  async #probeRound(target: Target, times: number): Promise<void> {
    const startMs = performance.now();
    const before = JSON.stringify(this.result);
    await Promise.all([...this.#states].map((each) => this.#probeAddress(target, ...each, times)));
    if (this.#target !== target) return;
    const pauseMs = Math.max(0, startMs + target.intervalMs - performance.now());
    this.#timer = setTimeout(() => void this.#probeRound(target, 1), pauseMs).unref();
    if (JSON.stringify(this.result) !== before) this.#changed();
  }

  /** Probes up to `times` times, or until a probe fails. */
  async #probeAddress(
    target: Target,
    address: string,
    state: CheckState,
    times: number,
  ): Promise<void> {
    const isWanted = () => this.#states.get(address) === state;
    for (let left = times; left > 0; left -= 1) {
      const failure = await openProbes.run(async () =>
        isWanted() ? probe({ ...target, address, isGuest: this.#isGuest }) : undefined,
      );
      if (!isWanted()) return;
      state.record(failure, performance.now());
      if (failure !== undefined) return;
    }
  }
}

function targetOf(annotations: Annotations): Target | "invalid" | undefined {
  try {
    const check = healthCheck(annotations);
    return check && { check, port: check.port ?? port(annotations), ...checkTiming(annotations) };
  } catch (thrown) {
    if (thrown instanceof EndpointError) return "invalid";
    throw thrown;
  }
}
