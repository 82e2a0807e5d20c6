import type { NatsServer } from "@ringwall/testkit";
import type { ControlPlane } from "../plane/control-plane.ts";
import { cpuMs, statusKiB } from "../process-figures.ts";
import type { Nodes } from "./nodes.ts";

const AGENTS = "agents";

/** The figures of one size, by section and row. */
export type Figures = Map<string, Map<string, number>>;

interface MeterDeps {
  readonly nats: NatsServer;
  readonly plane: ControlPlane;
  readonly nodes: Nodes;
}

/** Measures the processes of a run, collects its figures, and prints each at once. */
export class Meter {
  readonly figures: Figures = new Map();
  readonly #deps: MeterDeps;
  readonly #peakMiB = new Map<string, number>();

  constructor(deps: MeterDeps) {
    this.#deps = deps;
  }

  recordMemory(when: string): void {
    const resident = [...this.#pids()].map(([name, pid]) => [name, mibOf(pid, "VmRSS")] as const);
    this.#recordProcesses(`memory ${when} (MiB)`, new Map(resident));
  }

  /** Records the peak memory so far, and the size of the store. */
  async recordTotals(): Promise<void> {
    this.#notePeaks();
    this.#recordProcesses("peak memory (MiB)", this.#peakMiB);
    const bytes = { file: 0, memory: 0 };
    for await (const { config, state } of this.#deps.plane.bus.jsm.streams.list()) {
      bytes[config.storage] += state.bytes;
    }
    this.record("store (MiB)", "on disk", bytes.file / 2 ** 20);
    this.record("store (MiB)", "in memory", bytes.memory / 2 ** 20);
  }

  async measureCpu(when: string, run: () => Promise<void>): Promise<void> {
    const [startMs, before] = [performance.now(), this.cpuMs()];
    await run();
    const elapsedMs = performance.now() - startMs;
    const percents = new Map(
      [...this.cpuMs()].map(([name, ms]) => [
        name,
        (100 * (ms - (before.get(name) ?? 0))) / elapsedMs,
      ]),
    );
    const agents = percents.get(AGENTS) ?? Number.NaN;
    percents.delete(AGENTS);
    const section = `CPU ${when} (% of a core)`;
    this.#recordProcesses(section, percents);
    this.record(section, "all agents, not in the total", agents);
  }

  /** Returns the CPU time so far of each service, of NATS, and of all agents together. */
  cpuMs(): Map<string, number> {
    const agentsMs = this.#deps.nodes.pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
    return new Map([...this.#pids()].map(([name, pid]) => [name, cpuMs(pid)])).set(
      AGENTS,
      agentsMs,
    );
  }

  /** Returns the CPU time so far of all services and NATS together. */
  planeCpuMs(): number {
    return [...this.#pids().values()].reduce((sum, pid) => sum + cpuMs(pid), 0);
  }

  #notePeaks(): void {
    for (const [name, pid] of this.#pids()) {
      this.#peakMiB.set(name, Math.max(this.#peakMiB.get(name) ?? 0, mibOf(pid, "VmHWM")));
    }
  }

  #pids(): Map<string, number> {
    const { plane, nats } = this.#deps;
    return new Map(
      [...plane.all, { name: "nats-server", pid: nats.pid }].map(({ name, pid }) => {
        if (pid === undefined) throw new Error(`${name} has exited`);
        return [name, pid];
      }),
    );
  }

  #recordProcesses(section: string, values: ReadonlyMap<string, number>): void {
    for (const [name, value] of values) this.record(section, name, value);
    const total = [...values.values()].reduce((sum, value) => sum + value, 0);
    this.record(section, "total", total);
  }

  record(section: string, row: string, value: number): void {
    this.figures.set(section, (this.figures.get(section) ?? new Map()).set(row, value));
    process.stderr.write(`  ${section}: ${row}: ${value.toFixed(1)}\n`);
  }
}

function mibOf(pid: number, field: "VmRSS" | "VmHWM"): number {
  return statusKiB(pid, field) / 1024;
}
