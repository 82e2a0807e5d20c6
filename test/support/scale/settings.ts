/** The steps that can be chosen. They run in this order, after the fleet has converged. */
export const STEPS = ["idle", "churn", "status", "wide", "restart", "backup", "rollout"] as const;

/** The settings of a run. test/README.md describes their variables. */
export interface Settings {
  readonly sizes: readonly number[];
  readonly steps: readonly (typeof STEPS)[number][];
  /** The cores that each service may use from the restart on; undefined for no limit. */
  readonly cpuLimit: number | undefined;
  /** Another checkout to compare this one with. */
  readonly baseline: string | undefined;
  readonly profileDirectory: string | undefined;
  readonly heapDirectory: string | undefined;
  readonly replacementsPerSecond: number;
  readonly churnSeconds: number;
}

/** Reads the settings from environment variables. Throws for a value that is not allowed. */
export function readSettings(environment: NodeJS.ProcessEnv): Settings {
  const numbers = (name: string): number[] | undefined =>
    environment[name]?.split(",").map((text) => {
      if (Number(text) > 0) return Number(text);
      throw new Error(`${name} has "${text}", but takes only numbers above 0`);
    });
  const wanted = new Set(environment.RINGWALL_BENCH_STEPS?.split(",") ?? STEPS);
  const steps = STEPS.filter((step) => wanted.delete(step));
  if (wanted.size > 0) {
    throw new Error(`RINGWALL_BENCH_STEPS has "${[...wanted]}", but takes only ${STEPS}`);
  }
  return {
    sizes: numbers("RINGWALL_BENCH_SIZES") ?? [10_000, 100_000],
    steps,
    cpuLimit: numbers("RINGWALL_BENCH_CPU_LIMIT")?.[0],
    baseline: environment.RINGWALL_BENCH_BASELINE || undefined,
    profileDirectory: environment.RINGWALL_BENCH_PROFILE,
    heapDirectory: environment.RINGWALL_BENCH_HEAP,
    replacementsPerSecond: numbers("RINGWALL_BENCH_CHURN")?.[0] ?? 10,
    churnSeconds: numbers("RINGWALL_BENCH_SECONDS")?.[0] ?? 30,
  };
}
