import { setImmediate } from "node:timers/promises";
import {
  type CheckedCluster,
  checkBackends,
  type Failure,
  isSameVerdict,
  type ParentVerdict,
  type RouteVerdict,
} from "@ringwall/kubernetes/routes";
import { pause } from "./pause.ts";

/** How long a check runs before the registrar handles its messages again. */
const SLICE_MS = 10;

/** A route's check is given up after this much work, so that it delays no other route for longer. */
const CHECK_MAX_MS = 2_000;

/** After repeating a check, the checker rests this many times as long. */
const REST_FACTOR = 9;

/** A changed route ends a rest within this time. */
const REST_STEP_MS = 20;

const GIVEN_UP: Failure = {
  reason: "NotChecked",
  message: "there are too many kinds of pods to check them against the cluster's policies",
};

/**
 * Adds what `checkBackends` finds to the verdicts of stored routes. A changed route is checked at once,
 * and has no verdict until then. The others are checked again after each change of the cluster.
 */
export class RouteChecker {
  readonly #readCluster: () => CheckedCluster | undefined;
  readonly #onChange: () => void;
  readonly #signal: AbortSignal;
  /** By title. */
  #routes = new Map<string, { readonly stored: RouteVerdict; checked: RouteVerdict | undefined }>();
  /** The titles of the routes that need a check. A tenant can have any number of the others. */
  #checkable: readonly string[] = [];
  readonly #changed = new Set<string>();
  readonly #due = new Set<string>();
  #isRunning = false;

  /** `readCluster` returns undefined while the cluster is being listed. `onChange` is for `verdicts`. */
  constructor(
    readCluster: () => CheckedCluster | undefined,
    onChange: () => void,
    signal: AbortSignal,
  ) {
    this.#readCluster = readCluster;
    this.#onChange = onChange;
    this.#signal = signal;
  }

  get verdicts(): RouteVerdict[] {
    return [...this.#routes.values()].flatMap(({ checked }) => checked ?? []);
  }

  /** Replaces each verdict that has been checked with the result. */
  withFindings(verdicts: readonly RouteVerdict[]): RouteVerdict[] {
    return verdicts.map((verdict) => {
      const { stored, checked = verdict } = this.#routes.get(verdict.route.title) ?? {};
      return isSameVerdict(stored, verdict) ? checked : verdict;
    });
  }

  /** Takes the verdicts of a translation that is stored. */
  replace(verdicts: readonly RouteVerdict[]): void {
    const before = this.#routes;
    this.#routes = new Map();
    for (const stored of verdicts) {
      const { title } = stored.route;
      const former = before.get(title);
      const kept = isSameVerdict(former?.stored, stored) ? former?.checked : undefined;
      const checked = stored.parents.some(needsCheck) ? kept : stored;
      this.#routes.set(title, { stored, checked });
      if (checked === undefined) this.#changed.add(title);
    }
    this.#checkable = verdicts
      .filter(({ parents }) => parents.some(needsCheck))
      .map(({ route }) => route.title);
  }

  /** Checks all routes again. Call it after `replace`, and after each change of a pod, Service or policy. */
  check(): void {
    for (const title of this.#checkable) this.#due.add(title);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    let restEndMs = 0;
    while (!this.#signal.aborted) {
      await setImmediate();
      const [changed] = this.#changed;
      const [title] = changed === undefined ? this.#due : [changed];
      if (title === undefined) break;
      const restMs = changed === undefined ? restEndMs - performance.now() : 0;
      if (restMs >= 1) {
        await pause(Math.min(restMs, REST_STEP_MS), this.#signal);
        continue;
      }
      const startMs = performance.now();
      const cluster = this.#readCluster();
      // The end of the list leads to another call of `check`.
      if (cluster === undefined) break;
      this.#changed.delete(title);
      this.#due.delete(title);
      await this.#checkRoute(title, cluster);
      if (changed === undefined)
        restEndMs = performance.now() + REST_FACTOR * (performance.now() - startMs);
    }
    this.#isRunning = false;
  }

  async #checkRoute(title: string, cluster: CheckedCluster): Promise<void> {
    const stored = this.#routes.get(title)?.stored;
    if (stored === undefined) return;
    const { route } = stored;
    // Every check takes its first step now, while the cluster is complete.
    const checks = stored.parents.map((parent) => {
      const steps =
        parent.target && needsCheck(parent)
          ? checkBackends(route, parent.target, cluster)
          : undefined;
      return { parent, steps, step: steps?.next() };
    });
    const parents: ParentVerdict[] = [];
    let slices = 0;
    let sliceEndMs = performance.now() + SLICE_MS;
    for (let { parent, steps, step } of checks) {
      while (step?.done === false && slices * SLICE_MS < CHECK_MAX_MS) {
        step = steps?.next();
        if (performance.now() < sliceEndMs) continue;
        await setImmediate();
        slices += 1;
        sliceEndMs = performance.now() + SLICE_MS;
      }
      parents.push(
        step === undefined ? parent : { ...parent, fault: step.done ? step.value : GIVEN_UP },
      );
    }
    const entry = this.#routes.get(title);
    const checked = { route, parents };
    if (entry === undefined || !isSameVerdict(entry.stored, stored) || this.#signal.aborted) return;
    if (isSameVerdict(entry.checked, checked)) return;
    entry.checked = checked;
    this.#onChange();
  }
}

function needsCheck({ rejected, unresolved, fault }: ParentVerdict): boolean {
  return (rejected ?? unresolved ?? fault) === undefined;
}
