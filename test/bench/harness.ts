import { availableParallelism } from "node:os";
import { percentiles } from "../support/timing.ts";

/** Warm-up time for each implementation. */
const WARM_UP_MS = 100;
/** Measuring time for each implementation. */
const MEASURE_MS = 400;
const MIN_SAMPLES = 20;
const MAX_SAMPLES = 5000;
/** Calls are timed in batches of at least this length, so that clock overhead is negligible. */
const MIN_SAMPLE_MS = 0.02;
const MAX_BATCH = 1000;

/** An implementation to measure. `prepare` builds the input of one call and is not timed. */
export interface Subject<Input> {
  /** Called with a counter before each call. Return a new input each time to defeat caches. */
  readonly prepare: (index: number) => Input;
  readonly run: (input: Input) => unknown;
}

/** One case of a benchmark, with a straightforward implementation to compare against. */
export interface BenchCase<Input, BaselineInput> {
  readonly bench: string;
  readonly case: string;
  readonly subject: Subject<Input>;
  readonly baseline: Subject<BaselineInput>;
}

/** Duration of a single call, in milliseconds. */
export interface Timing {
  readonly p50: number;
  readonly p99: number;
  readonly samples: number;
}

/** Keeps the last result alive, so that no call is optimised away. */
const sink: { result: unknown } = { result: undefined };

/**
 * Measures the subject and the baseline and prints one JSON line. Times are in microseconds, and
 * `ratio` is the baseline's median divided by the subject's.
 */
export function measure<Input, BaselineInput>(spec: BenchCase<Input, BaselineInput>): void {
  const subject = time(spec.subject);
  const baseline = time(spec.baseline);
  report({
    bench: spec.bench,
    case: spec.case,
    unit: "us",
    p50: round(subject.p50 * 1000),
    p99: round(subject.p99 * 1000),
    samples: subject.samples,
    baseline: round(baseline.p50 * 1000),
    baselineP99: round(baseline.p99 * 1000),
    ratio: round(baseline.p50 / subject.p50),
  });
}

/** Prints one JSON line. Benchmarks that do not use `measure` call it directly. */
export function report(line: Readonly<Record<string, string | number>>): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

/** Prints the core count and Node version of this run. */
export function reportMachine(bench: string): void {
  report({ bench, case: "machine", cores: availableParallelism(), node: process.versions.node });
}

/** Collects the garbage from building inputs, so that it does not count towards peak memory. */
export function collectGarbage(): void {
  globalThis.gc?.();
}

/** Returns this thread's CPU time in microseconds, which other processes do not affect. */
export function threadCpu(): number {
  const { user, system } = process.threadCpuUsage();
  return user + system;
}

/** Times single calls after a warm-up. */
export function time<Input>(subject: Subject<Input>): Timing {
  const batch = warmUp(subject);
  const samples: number[] = [];
  let index = 0;
  const until = performance.now() + MEASURE_MS;
  while (
    samples.length < MIN_SAMPLES ||
    (samples.length < MAX_SAMPLES && performance.now() < until)
  ) {
    samples.push(timeBatch(subject, batch, index));
    index += batch;
  }
  return { ...percentiles(samples), samples: samples.length };
}

/** Runs the subject to warm up the JIT, and returns the number of calls per sample. */
function warmUp<Input>(subject: Subject<Input>): number {
  const until = performance.now() + WARM_UP_MS;
  let best = Number.POSITIVE_INFINITY;
  let index = 0;
  do {
    best = Math.min(best, timeBatch(subject, 1, index++));
  } while (performance.now() < until);
  return Math.max(1, Math.min(MAX_BATCH, Math.ceil(MIN_SAMPLE_MS / Math.max(best, 1e-6))));
}

function timeBatch<Input>(subject: Subject<Input>, batch: number, index: number): number {
  const inputs = Array.from({ length: batch }, (_, i) => subject.prepare(index + i));
  const start = performance.now();
  for (const input of inputs) sink.result = subject.run(input);
  return (performance.now() - start) / batch;
}

function round(value: number): number {
  return Number(value.toPrecision(3));
}
