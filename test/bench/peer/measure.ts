import { setTimeout } from "node:timers/promises";
import type { Edit } from "../../support/ring.ts";
import { percentiles } from "../../support/timing.ts";
import { report } from "../harness.ts";
import type { Cpu, System } from "./system.ts";

/** The shortest round. It includes work that follows the acknowledgements, such as writing STATUS. */
const ROUND_MS = 1200;
/** Enough rounds to include the hosts' periodic listings. */
const IDLE_ROUNDS = 50;
const MINUTE_MS = 60_000;
const CHANGES_PER_MINUTE = 12;

/** What one round cost one system. */
export interface Sample extends Cpu {
  readonly wall: number;
}

interface Result {
  readonly system: string;
  readonly figures: Readonly<Record<string, number>>;
}

/** Measures several systems in the same rounds, so that a noisy machine affects them alike. */
export class Meter {
  readonly #systems: readonly System[];
  /** Each system's CPU time per millisecond in a typical idle round. */
  readonly #idle = new Map<System, Cpu>();

  constructor(systems: readonly System[]) {
    this.#systems = systems;
  }

  /** Prints the idle cost. Later rounds subtract it. */
  async measureIdle(): Promise<void> {
    const rounds: (readonly Sample[])[] = [];
    while (rounds.length < IDLE_ROUNDS) rounds.push(await this.#round(async () => 0));
    for (const [index, system] of this.#systems.entries()) {
      const rates = (part: keyof Cpu) => rounds.map((all) => (all[index]?.[part] ?? 0) / ROUND_MS);
      const mean = (part: keyof Cpu) =>
        Math.round((1000 * rates(part).reduce((sum, rate) => sum + rate)) / IDLE_ROUNDS);
      const figures = { centralCpu: mean("central"), hostsCpu: mean("hosts") };
      report({ bench: "peer", case: "idle", system: system.name, unit: "ms/s", ...figures });
      this.#idle.set(system, { central: median(rates("central")), hosts: median(rates("hosts")) });
    }
  }

  /** Makes an edit in each system in turn. Returns one sample for each. */
  measure(edit: Edit, hosts: number): Promise<readonly Sample[]> {
    return this.#round((system) => system.make(edit, hosts));
  }

  /** Makes evenly spaced changes, and prints the CPU time per minute with nothing subtracted. */
  async measureMinutes(minutes: number, next: () => Edit, hosts: number): Promise<void> {
    const runs = this.#systems.map((system) => ({ system, before: system.cpu() }));
    const sinceMs = performance.now();
    for (let change = 1; change <= minutes * CHANGES_PER_MINUTE; change += 1) {
      const edit = next();
      for (const system of this.#systems) await system.make(edit, hosts);
      const dueMs = sinceMs + (change * MINUTE_MS) / CHANGES_PER_MINUTE;
      await setTimeout(Math.max(0, dueMs - performance.now()));
    }
    const totals = runs.map(({ system, before }) => {
      const after = system.cpu();
      const used = (part: keyof Cpu) => (after[part] - before[part]) / minutes;
      const [centralCpu, hostsCpu] = [used("central"), used("hosts")];
      return { system: system.name, figures: { cpu: centralCpu + hostsCpu, centralCpu, hostsCpu } };
    });
    printResults({ case: "minute", minutes }, "ms/min", totals);
  }

  /** Prints the medians of some rounds. */
  print(name: string, state: string, rounds: readonly (readonly Sample[])[]): void {
    const medians = this.#systems.map((system, index) => {
      const samples = rounds.flatMap((all) => all[index] ?? []);
      const of = (value: (sample: Sample) => number) => median(samples.map(value));
      const figures = {
        wall: of(({ wall }) => wall),
        cpu: of(({ central, hosts }) => central + hosts),
        centralCpu: of(({ central }) => central),
        hostsCpu: of(({ hosts }) => hosts),
      };
      return { system: system.name, figures };
    });
    printResults({ case: name, state }, "ms", medians);
  }

  async #round(act: (system: System) => Promise<number>): Promise<readonly Sample[]> {
    const runs = this.#systems.map((system) => ({ system, before: system.cpu(), wall: 0 }));
    const sinceMs = performance.now();
    const shortest = setTimeout(ROUND_MS);
    for (const run of runs) run.wall = await act(run.system);
    await shortest;
    const lengthMs = performance.now() - sinceMs;
    return runs.map(({ system, before, wall }) => {
      const after = system.cpu();
      const used = (part: keyof Cpu) =>
        after[part] - before[part] - (this.#idle.get(system)?.[part] ?? 0) * lengthMs;
      return { wall, central: used("central"), hosts: used("hosts") };
    });
  }
}

/** Prints a line for each system, and then one with the ratios of each to each later one. */
function printResults(
  labels: Readonly<Record<string, string | number>>,
  unit: string,
  results: readonly Result[],
): void {
  const print = (what: object, entries: readonly (readonly [string, number])[], digits: number) => {
    const rounded = entries.map(([key, value]) => [key, Number(value.toFixed(digits))] as const);
    report({ bench: "peer", ...labels, ...what, ...Object.fromEntries(rounded) });
  };
  for (const { system, figures } of results) print({ system, unit }, Object.entries(figures), 0);
  for (const [index, own] of results.entries()) {
    for (const other of results.slice(index + 1)) {
      const ratios = Object.entries(own.figures).map(
        ([key, value]) => [key, value / (other.figures[key] ?? Number.NaN)] as const,
      );
      print({ ratio: `${own.system} / ${other.system}` }, ratios, 2);
    }
  }
}

function median(values: readonly number[]): number {
  return percentiles(values).p50;
}
