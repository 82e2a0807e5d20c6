import { loadavg } from "node:os";
import { setTimeout } from "node:timers/promises";
import type { Edit } from "../../support/ring.ts";
import { report } from "../harness.ts";
import {
  AVERAGES,
  type Measurement,
  mean,
  type Sample,
  type Samples,
  summarize,
} from "./summary.ts";
import type { Cpu, System } from "./system.ts";

/** From a change's last acknowledgement to the next change. The session tap needs as much. */
const GAP_MS = 300;
/** From a batch's last acknowledgement to its end. The gateway writes STATUS within this time. */
const TAIL_MS = 1000;
/** The renderer delays a third wide change within two seconds (services/renderer/src/throttle.ts). */
const MIN_ROUND_MS = 2200;
const MINUTE_MS = 60_000;
const CHANGES_PER_MINUTE = 12;
/** The period of an agent's drift check. */
const IDLE_ROUND_MS = 30_000;
const IDLE_ROUNDS = 2;

/** The repetitions of one change. */
export interface Series {
  readonly name: string;
  /** The number of hosts that each change reaches. */
  readonly hosts: number;
  next(): Edit;
}

/** Measures several systems in the same rounds, so that a noisy machine affects them alike. */
export class Meter {
  readonly #systems: readonly System[];

  constructor(systems: readonly System[]) {
    this.#systems = systems;
  }

  /** In each round, the systems make the same batch of changes in turn. Prints the cost of one change. */
  async measureBatches(series: Series, rounds: number, batch: number): Promise<void> {
    const all = await this.#collect(rounds, async () => {
      const shortest = setTimeout(MIN_ROUND_MS);
      const edits = Array.from({ length: batch }, () => series.next());
      const samples: Sample[] = [];
      for (const system of this.#systems) samples.push(await runBatch(system, edits, series.hosts));
      await shortest;
      return samples;
    });
    publish({ name: series.name, average: "median", all }, "ms/change");
  }

  /** Prints the CPU time of a minute without changes. */
  async measureIdle(): Promise<void> {
    const round = () => this.#measurePerMinute(() => setTimeout(IDLE_ROUND_MS));
    const all = await this.#collect(IDLE_ROUNDS, round);
    publish({ name: "idle", average: "mean", all }, "ms/min");
  }

  /** Prints the CPU time of a minute with evenly spaced changes. The mean includes rare work. */
  async measureMinutes({ hosts, next }: Series, minutes: number): Promise<void> {
    const makeChanges = async () => {
      const sinceMs = performance.now();
      for (let change = 1; change <= CHANGES_PER_MINUTE; change += 1) {
        const edit = next();
        for (const system of this.#systems) await system.make(edit, hosts);
        await waitUntil(sinceMs + (change * MINUTE_MS) / CHANGES_PER_MINUTE);
      }
    };
    const all = await this.#collect(minutes, () => this.#measurePerMinute(makeChanges));
    publish({ name: "minute", average: "mean", all }, "ms/min");
  }

  /** Repeats a round, which returns one sample for each system. */
  async #collect(count: number, round: () => Promise<readonly Sample[]>): Promise<Samples[]> {
    const rounds: (readonly Sample[])[] = [];
    while (rounds.length < count) rounds.push(await round());
    return this.#systems.map(({ name }, index) => ({
      system: name,
      rounds: rounds.map((samples) => samples[index] ?? {}),
    }));
  }

  async #measurePerMinute(run: () => Promise<void>): Promise<Sample[]> {
    const readings = this.#systems.map((system) => ({ system, before: system.cpu() }));
    const sinceMs = performance.now();
    await run();
    const minutes = (performance.now() - sinceMs) / MINUTE_MS;
    return readings.map(({ system, before }) => cpuBetween(before, system.cpu(), minutes));
  }
}

/** Counts all of the system's CPU time from the first request to the end of the tail. */
async function runBatch(system: System, edits: readonly Edit[], hosts: number): Promise<Sample> {
  const before = system.cpu();
  const walls: number[] = [];
  for (const edit of edits) {
    const sinceMs = performance.now();
    const wall = await system.make(edit, hosts);
    walls.push(wall);
    await waitUntil(sinceMs + wall + (walls.length < edits.length ? GAP_MS : TAIL_MS));
  }
  return { wall: mean(walls), ...cpuBetween(before, system.cpu(), edits.length) };
}

function cpuBetween(before: Cpu, after: Cpu, divisor: number): Sample {
  const centralCpu = (after.central - before.central) / divisor;
  const hostsCpu = (after.hosts - before.hosts) / divisor;
  return { cpu: centralCpu + hostsCpu, centralCpu, hostsCpu };
}

function waitUntil(dueMs: number): Promise<void> {
  return setTimeout(Math.max(0, dueMs - performance.now()));
}

/** Prints a measurement, and sends it to the parent process for the final table. */
function publish(measurement: Measurement, unit: string): void {
  process.send?.(measurement);
  const { name, average, all } = measurement;
  const labels = { bench: "peer", case: name };
  const rounds = all[0]?.rounds.length ?? 0;
  const load = Number(loadavg()[0]?.toFixed(1));
  report({ ...labels, unit, average, rounds, load });
  for (const line of summarize(all, AVERAGES[average])) report({ ...labels, ...line });
}
