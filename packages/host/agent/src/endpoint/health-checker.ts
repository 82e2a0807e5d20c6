import { Semaphore } from "@ringwall/basics";
import {
  type Annotations,
  EndpointError,
  healthCheck,
  MAX_CHECKED_ADDRESSES,
  port,
} from "@ringwall/endpointmeta";
import { socketText } from "@ringwall/routes";
import type { CheckOutcome } from "../inventory.ts";
import { CheckState, PROBE_INTERVAL_MS, SUCCESSES_TO_PASS } from "./check-state.ts";
import { type ProbeTarget, probe } from "./probe.ts";

/** What to probe at each address. */
type Target = Omit<ProbeTarget, "address">;

/** Probes that one process runs at a time, for all its workloads. Further ones wait. */
const MAX_OPEN_PROBES = 512;
const openProbes = new Semaphore(MAX_OPEN_PROBES);

/** Runs one health check at each of a workload's addresses. Without the annotation it does nothing. */
export class HealthChecker {
  readonly #changed: () => void;
  readonly #isGuest: boolean;
  #target: Target | "invalid" | undefined;
  #states = new Map<string, CheckState>();
  #hasUnchecked = false;
  #firstProbes: Promise<unknown> = Promise.resolve();
  /** The addresses whose probe runs or waits. They skip a round, which bounds the queue. */
  readonly #busy = new Set<CheckState>();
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
    const states = [...this.#states];
    const [failure = this.#hasUnchecked ? `over ${MAX_CHECKED_ADDRESSES} addresses` : ""] =
      states.flatMap(([address, state]) =>
        state.failure ? `${socketText({ address, port: target.port })}: ${state.failure}` : [],
      );
    const passing = states.flatMap(([address, state]) => (state.failure ? [] : address));
    return { passing, failure };
  }

  /**
   * Takes the current annotations and addresses. For a new check, it waits for the first probes,
   * so that an agent's restart does not report a working service as failing.
   */
  async follow(annotations: Annotations, all: readonly string[]): Promise<void> {
    const target = targetOf(annotations);
    const isNew = JSON.stringify(target) !== JSON.stringify(this.#target);
    if (isNew) this.reset();
    this.#target = target;
    if (typeof target !== "object") return;
    this.#hasUnchecked = all.length > MAX_CHECKED_ADDRESSES;
    this.#states = new Map(
      all
        .slice(0, MAX_CHECKED_ADDRESSES)
        .map((address) => [address, this.#states.get(address) ?? new CheckState()]),
    );
    if (isNew) {
      this.#firstProbes = this.#probeAll(target, SUCCESSES_TO_PASS);
      this.#timer = setInterval(() => void this.#probeRound(target), PROBE_INTERVAL_MS).unref();
    }
    await this.#firstProbes;
  }

  /** Stops probing and forgets all results. The next `follow` starts afresh. */
  reset(): void {
    clearInterval(this.#timer);
    this.#target = undefined;
    this.#states = new Map();
  }

  async #probeRound(target: Target): Promise<void> {
    if ((await this.#probeAll(target, 1)).includes(true)) this.#changed();
  }

  /** Probes each address up to `times` times, or until it fails. Returns whether each state changed. */
  #probeAll(target: Target, times: number): Promise<boolean[]> {
    const probeOne = async ([address, state]: [string, CheckState]) => {
      for (let left = times; ; left -= 1) {
        const isWanted = () => this.#states.get(address) === state;
        this.#busy.add(state);
        const failure = await openProbes.run(async () =>
          isWanted() ? probe({ ...target, address, isGuest: this.#isGuest }) : undefined,
        );
        this.#busy.delete(state);
        if (!isWanted()) return false;
        const hasChanged = state.record(failure);
        if (failure !== undefined || left === 1) return hasChanged;
      }
    };
    return Promise.all(
      [...this.#states].filter(([, state]) => !this.#busy.has(state)).map(probeOne),
    );
  }
}

function targetOf(annotations: Annotations): Target | "invalid" | undefined {
  try {
    const check = healthCheck(annotations);
    return check && { check, port: check.port ?? port(annotations) };
  } catch (thrown) {
    if (thrown instanceof EndpointError) return "invalid";
    throw thrown;
  }
}
