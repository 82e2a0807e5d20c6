/** Interval between the probes of one address. */
export const PROBE_INTERVAL_MS = 2000;

const FAILURES_TO_FAIL = 3;
/** Successes in a row that make a failing address pass, unless it flaps. */
export const SUCCESSES_TO_PASS = 2;
/** Five minutes of probes. */
const MAX_SUCCESSES_TO_PASS = 150;
/** An address flaps if it fails again within this many probes, which take ten minutes. */
const STABLE_PROBES = 300;
/** Each new reason is stored in the registry, so one lasts for a minute of probes. */
const REASON_PROBES = 30;

/**
 * Decides from a series of probes whether one address passes its check. It starts as failing. Each time it
 * fails again soon, it needs twice as many successes. That bounds the versions that flapping causes.
 */
export class CheckState {
  #failure: string | undefined = "not checked yet";
  #needed = SUCCESSES_TO_PASS;
  /** Probes in a row that contradict the state. */
  #streak = 0;
  /** Probes since the state or its reason changed. */
  #age = REASON_PROBES;
  #hasFailed = false;

  /** Why the address fails. Undefined while it passes. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Takes a probe's failure, or undefined for a success. Returns true if `failure` changed. */
  record(failure: string | undefined): boolean {
    const isPassing = this.#failure === undefined;
    this.#streak = (failure === undefined) === isPassing ? 0 : this.#streak + 1;
    this.#age += 1;
    if (failure === undefined) return this.#streak >= this.#needed && this.#change(undefined);
    if (!isPassing) return this.#age > REASON_PROBES && this.#change(failure);
    if (this.#streak < FAILURES_TO_FAIL) return false;
    const flaps = this.#hasFailed && this.#age < STABLE_PROBES;
    this.#needed = flaps ? Math.min(2 * this.#needed, MAX_SUCCESSES_TO_PASS) : SUCCESSES_TO_PASS;
    this.#hasFailed = true;
    return this.#change(failure);
  }

  #change(cause: string | undefined): boolean {
    const seconds = (this.#needed * PROBE_INTERVAL_MS) / 1000;
    const note =
      this.#needed > SUCCESSES_TO_PASS ? `; it flaps, so it must pass for ${seconds} s` : "";
    const failure = cause && `${cause}${note}`;
    if (failure === this.#failure) return false;
    this.#failure = failure;
    this.#streak = this.#age = 0;
    return true;
  }
}
