import type { Setting } from "./schedule/move.ts";
import { type Outcome, simulate } from "./simulate.ts";

/** A smaller schedule that still breaks the same invariant. */
export interface Shrunk {
  /** Steps whose actions are needed, in order. */
  readonly keep: readonly number[];
  /** Number of simulations that shrinking ran. */
  readonly tries: number;
}

/** Limits on the number of simulations and the time that shrinking may use. */
export interface ShrinkBudget {
  readonly tries: number;
  /** Deadline on the `performance.now()` clock. */
  readonly untilMs: number;
}

/**
 * Shrinks a failing schedule by delta debugging: drops ever smaller groups of actions while the
 * same invariant still breaks. Dropped steps keep their delays, so the remaining actions keep their
 * timing.
 */
export async function shrink(
  seed: number,
  setting: Setting,
  failed: Outcome,
  budget: ShrinkBudget,
): Promise<Shrunk> {
  const steps = setting.moves.length;
  const last = Math.min(failed.atStep, steps - 1);
  let keep = Array.from({ length: last + 1 }, (_, step) => step).filter(
    (step) => setting.moves[step]?.action.kind !== "nothing",
  );
  let tries = 0;
  const breaks = async (candidate: readonly number[]): Promise<boolean> => {
    tries += 1;
    const { violation } = await simulate({ seed, keep: new Set(candidate) }, setting);
    return violation !== undefined && violation.invariant === failed.violation?.invariant;
  };
  for (let size = Math.ceil(keep.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let start = 0; start < keep.length;) {
      if (tries >= budget.tries || performance.now() >= budget.untilMs) return { keep, tries };
      const candidate = [...keep.slice(0, start), ...keep.slice(start + size)];
      if (await breaks(candidate)) {
        keep = candidate;
      } else {
        start += size;
      }
    }
  }
  return { keep, tries };
}

/** Formats step numbers as ranges, such as `3,7-9`. */
export function formatSteps(steps: readonly number[]): string {
  const ranges: string[] = [];
  for (let at = 0; at < steps.length;) {
    const first = steps[at] ?? 0;
    let end = at;
    while (steps[end + 1] === (steps[end] ?? 0) + 1) end += 1;
    ranges.push(end === at ? `${first}` : `${first}-${steps[end]}`);
    at = end + 1;
  }
  return ranges.length === 0 ? "none" : ranges.join(",");
}

/** Reads what `formatSteps` writes; throws RangeError on anything else. */
export function parseSteps(text: string): Set<number> {
  const steps = new Set<number>();
  for (const range of text === "none" ? [] : text.split(",")) {
    const match = /^(\d{1,7})(?:-(\d{1,7}))?$/.exec(range);
    if (match === null) {
      throw new RangeError(`"${range}" is no step and no range of steps such as 3-9`);
    }
    const first = Number(match[1]);
    for (let step = first; step <= Number(match[2] ?? first); step += 1) steps.add(step);
  }
  return steps;
}
