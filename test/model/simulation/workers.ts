import { corpus } from "./corpus.ts";
import type { Options } from "./options.ts";
import type { Tally } from "./run-seeds.ts";
import { FIRST_RETURN_SEED } from "./schedule/returns.ts";
import { simulateApart } from "./simulation-process.ts";

/**
 * Seeds per worker process: few enough to keep its caches small, and enough that most run after JIT
 * warm-up.
 */
const SEEDS_PER_PROCESS = 250;

/** Progress is printed after this many seeds. */
const SEEDS_PER_WORD = 100;

interface Job {
  readonly seeds: readonly number[];
  readonly steps: number;
  readonly partitions: number;
  readonly singleServer: boolean;
}

/** Runs seeds in several processes and sums their results. Returns the exit code. */
export async function runWorkers(options: Options): Promise<number> {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // The exit handlers that kill the children do not run if a signal ends this process.
    process.once(signal, () => process.exit(1));
  }
  const jobs = (options.corpus ? corpusJobs(options.sample) : [options]).flatMap((job) =>
    split(job, options.workers),
  );
  const tallies: Tally[] = [];
  const beganMs = performance.now();
  const progress = new Progress(jobs, beganMs, options.verbose);
  const untilMs = beganMs + options.limitMs;
  let broken = false;
  const work = async () => {
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
      const leftMs = untilMs - performance.now();
      if (leftMs < 1000) return;
      const tally = await runJob(job, options, leftMs, progress);
      if (tally === undefined) {
        broken = true;
      } else {
        tallies.push(tally);
      }
    }
  };
  await Promise.all(Array.from({ length: options.workers }, work));
  return conclude(tallies, progress, broken);
}

/** Counts finished seeds and prints progress periodically. */
class Progress {
  readonly seeds: number;
  readonly #beganMs: number;
  readonly #verbose: boolean;
  #done = 0;
  #failed = 0;

  constructor(jobs: readonly Job[], beganMs: number, verbose: boolean) {
    this.seeds = jobs.reduce((sum, job) => sum + job.seeds.length, 0);
    this.#beganMs = beganMs;
    this.#verbose = verbose;
  }

  get tookS(): number {
    return Math.round((performance.now() - this.#beganMs) / 1000);
  }

  /** Handles one line of a worker's output. */
  hear(line: string): void {
    if (!SEED_ENDED.test(line)) return;
    const passed = SEED_PASSED.test(line);
    this.#done += 1;
    this.#failed += passed ? 0 : 1;
    if (this.#verbose || !passed) say(line);
    if (this.#done % SEEDS_PER_WORD === 0) {
      say(`${this.#done} of ${this.seeds} seeds, ${this.#failed} violations, ${this.tookS} s`);
    }
  }
}

/** Matches the line that a worker prints when a seed finishes. */
const SEED_ENDED = /^seed \d+: /;
const SEED_PASSED = /^seed \d+: ok /;

function conclude(tallies: readonly Tally[], progress: Progress, broken: boolean): number {
  const sum = (of: (tally: Tally) => number) =>
    tallies.reduce((total, each) => total + of(each), 0);
  const [passed, failed] = [sum((each) => each.passed), sum((each) => each.failed)];
  const [actorSteps, cpuS] = [sum((each) => each.actorSteps), sum((each) => each.cpuMs) / 1000];
  for (const { seed, invariant, detail } of tallies.flatMap(({ violations }) => violations)) {
    say(`seed ${seed} breaks ${invariant}: ${detail}`);
  }
  const virtual = Math.round(sum((each) => each.virtualMs) / 3_600_000);
  say(
    `${passed + failed} of ${progress.seeds} seeds, ${sum((each) => each.steps)} steps, ` +
      `${failed} violations, ${progress.tookS} s; ${actorSteps} actor steps, ${virtual} h virtual, ` +
      `${sum((each) => each.rendersChecked)} batches held against full renders, ` +
      `${Math.round(actorSteps / cpuS)} actor steps a CPU second`,
  );
  say(`${passed} passed, ${failed} failed`);
  return failed === 0 && passed > 0 && !broken ? 0 : 1;
}

function split(job: Job, workers: number): Job[] {
  const most = Math.min(SEEDS_PER_PROCESS, Math.ceil(job.seeds.length / workers));
  return Array.from({ length: Math.ceil(job.seeds.length / most) }, (_, index) => ({
    ...job,
    seeds: job.seeds.slice(index * most, (index + 1) * most),
  }));
}

/** Groups the corpus's seeds by their settings. Starting a process takes longer than most seeds. */
function corpusJobs(sample: number): Job[] {
  const groups = Map.groupBy(
    corpus().filter((_, index) => index % sample === 0),
    ({ seed, ...settings }) => JSON.stringify([settings, seed >= FIRST_RETURN_SEED]),
  );
  return [...groups.values()].flatMap((entries) =>
    entries.slice(0, 1).map((first) => ({ ...first, seeds: entries.map(({ seed }) => seed) })),
  );
}

/** Runs a job in one process. Returns undefined if the process printed no tally. */
async function runJob(
  job: Job,
  options: Options,
  leftMs: number,
  progress: Progress,
): Promise<Tally | undefined> {
  const flags = [
    "--verbose",
    "--seed",
    job.seeds.join(),
    "--steps",
    job.steps,
    "--partitions",
    job.partitions,
    "--limit",
    Math.max(1, Math.round(leftMs / 1000)),
    ...(options.mutation === undefined ? [] : ["--mutation", options.mutation.name]),
    ...(job.singleServer ? ["--single-server"] : []),
    ...(options.shrink ? [] : ["--no-shrink"]),
  ];
  const { text, tally } = await simulateApart(flags.map(String), (line) => progress.hear(line));
  if (tally === undefined || tally.failed > 0) {
    say(
      text
        .split("\n")
        .filter((line) => !SEED_ENDED.test(line))
        .join("\n"),
    );
  }
  return tally;
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
