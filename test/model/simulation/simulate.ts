import { Violation } from "./check/violation.ts";
import type { Setting } from "./schedule/move.ts";
import { Performer } from "./world/perform.ts";
import { settle } from "./world/settle.ts";
import { World } from "./world/world.ts";

/** Selects the seed and the steps to simulate. */
export interface Run {
  readonly seed: number;
  /** Steps whose action is performed. Other steps only advance time. Default: all. */
  readonly keep?: ReadonlySet<number>;
}

/** How a simulation ended. */
export interface Outcome {
  readonly seed: number;
  readonly violation: Violation | undefined;
  /** Step at which the run ended. Equals the step count if it reached the settling phase. */
  readonly atStep: number;
  /** Total number of steps that all actors took. */
  readonly actorSteps: number;
  /** Number of version batches compared with a full render. */
  readonly rendersChecked: number;
  /** How often a workload returned after the version-keeper had forgotten it. */
  readonly returns: number;
  readonly virtualMs: number;
}

/** Runs a seed's schedule, then waits for the world to converge. Deterministic. */
export async function simulate(run: Run, setting: Setting): Promise<Outcome> {
  const world = new World(run.seed, setting);
  const performer = new Performer(world);
  let atStep = 0;
  let violation: Violation | undefined;
  try {
    for (const [step, move] of setting.moves.entries()) {
      atStep = step;
      if (run.keep?.has(step) ?? true) performer.perform(move.action);
      await world.run(move.thenMs);
    }
    atStep = setting.moves.length;
    await settle(world, performer);
  } catch (error) {
    violation = asViolation(error);
  }
  await stillness();
  return {
    seed: run.seed,
    violation,
    atStep,
    actorSteps: world.bus.steps,
    rendersChecked: world.checker.rendersChecked,
    returns: world.checker.versions.returns,
    virtualMs: world.bus.nowMs,
  };
}

/**
 * Lets running agents reach their next wait, which never resolves. Hosts are identified only by
 * path, so these agents would otherwise write to the next world's disks.
 */
function stillness(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

function asViolation(error: unknown): Violation {
  if (error instanceof Violation) return error;
  const words = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return new Violation("crash", words);
}
