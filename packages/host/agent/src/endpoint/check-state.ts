import type { CheckTiming } from "@ringwall/endpointmeta";
import type { ProbeFailure } from "./probe.ts";

/** An address flaps if it has begun to fail more than once within this time. */
export const FLAP_WINDOW_MS = 600_000;
/** How long it must then pass to be healthy. Each further failure in the window doubles that. */
const FIRST_DELAY_MS = 4000;
export const MAX_DELAY_MS = 300_000;
/** So many failures reach the longest delay. */
const MAX_REMEMBERED = 9;
/** However patient a check is, so many failures in a row raise a doubt. */
const FAILURES_TO_DOUBT = 3;
/** Each new reason is stored in the registry, so one lasts this long. */
const REASON_MS = 60_000;

/**
 * - `undecided`: the check is new, and has reached neither count. The registrar keeps the former result.
 * - `passing`, `failing`: it has reached that count last.
 * - `flapping`: it passes, but routes prefer other endpoints. That bounds the versions that it causes.
 */
export type Verdict = "undecided" | "passing" | "flapping" | "failing";

/** Decides from a series of probes whether one address passes its check. */
export class CheckState {
  readonly #counts: Pick<CheckTiming, "failures" | "successes">;
  #verdict: Verdict;
  #reason = { text: "not checked yet", sinceMs: -Infinity };
  #failures = 0;
  #successes = 0;
  /** When the successes in a row reached their count. */
  #passedMs = 0;
  /** When the address began to fail, the latest last. */
  #failedMs: readonly number[] = [];
  #isDoubted = false;
  #hasSucceeded = false;

  constructor(counts: Pick<CheckTiming, "failures" | "successes">, start: "undecided" | "failing") {
    this.#counts = counts;
    this.#verdict = start;
  }

  get verdict(): Verdict {
    return this.#verdict;
  }

  /** Why the address does not pass. Empty if it does, flapping or not. */
  get reason(): string {
    return this.#isPassing ? "" : this.#reason.text;
  }

  /**
   * True from a wrong answer, such as a demoted primary gives, or from a few missing ones, until the
   * successes reach their count. A route that expects one endpoint then prefers another that passes.
   */
  get isDoubted(): boolean {
    return this.#isDoubted;
  }

  get hasSucceeded(): boolean {
    return this.#hasSucceeded;
  }

  get #isPassing(): boolean {
    return this.#verdict === "passing" || this.#verdict === "flapping";
  }

  /** Takes a probe's failure, or undefined for a success. */
  record(failure: ProbeFailure | undefined, nowMs: number): void {
    if (failure === undefined) this.#recordSuccess(nowMs);
    else this.#recordFailure(failure, nowMs);
  }

  #recordSuccess(nowMs: number): void {
    this.#hasSucceeded = true;
    this.#failures = 0;
    this.#successes += 1;
    if (this.#successes < this.#counts.successes) return;
    if (this.#successes === this.#counts.successes) this.#passedMs = nowMs;
    this.#isDoubted = false;
    if (this.#verdict === "passing") return;
    this.#verdict = nowMs - this.#passedMs < this.#delayMs(nowMs) ? "flapping" : "passing";
  }

  #recordFailure({ reason, isAnswer }: ProbeFailure, nowMs: number): void {
    this.#successes = 0;
    this.#failures += 1;
    this.#isDoubted ||= isAnswer || this.#failures >= FAILURES_TO_DOUBT;
    if (this.#isPassing || nowMs - this.#reason.sinceMs >= REASON_MS)
      this.#reason = { text: reason, sinceMs: nowMs };
    if (this.#failures < this.#counts.failures) return;
    if (this.#isPassing) this.#failedMs = [...this.#failedMs, nowMs].slice(-MAX_REMEMBERED);
    this.#verdict = "failing";
  }

  #delayMs(nowMs: number): number {
    const recent = this.#failedMs.filter((failedMs) => nowMs - failedMs < FLAP_WINDOW_MS).length;
    return recent < 2 ? 0 : Math.min(FIRST_DELAY_MS * 2 ** (recent - 2), MAX_DELAY_MS);
  }
}
