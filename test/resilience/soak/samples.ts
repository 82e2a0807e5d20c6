import type { ServiceProcess } from "../../support/plane/service-process.ts";
import { cpuMs, statusKiB } from "../../support/process-figures.ts";

const MIB = 2 ** 20;

/** The memory of one process at one time, in MiB. */
export interface ProcessSample {
  readonly process: string;
  /**
   * Live heap after a full garbage collection, including buffers. For nats-server it excludes the
   * pooled buffers that cache stream blocks for a few seconds, which vary with reads.
   */
  readonly heapMiB: number;
  readonly rssMiB: number;
  /** Percentage of one core since the last sample. */
  readonly cpuPercent: number;
}

/** A nats-server with its pprof endpoint enabled. */
interface SampledServer {
  readonly pid: number | undefined;
  readonly profilePort: number;
}

/** Samples the memory and CPU use of the services and the NATS server. */
export class Sampler {
  readonly #services: readonly ServiceProcess[];
  readonly #server: SampledServer;
  readonly #cpu = new Map<string, { readonly atMs: number; readonly usedMs: number }>();

  constructor(services: readonly ServiceProcess[], server: SampledServer) {
    this.#services = services;
    this.#server = server;
  }

  /** Takes one sample of every process. */
  async take(): Promise<readonly ProcessSample[]> {
    const samples: ProcessSample[] = [];
    for (const service of this.#services) {
      const { pid, name } = service;
      if (pid === undefined) throw new Error(`${name} has ended`);
      const rssMiB = round(statusKiB(pid, "VmRSS") / 1024);
      const cpuPercent = this.#load(name, pid);
      const { heapUsed, external } = await service.memory();
      samples.push({
        process: name,
        heapMiB: round((heapUsed + external) / MIB),
        rssMiB,
        cpuPercent,
      });
    }
    const { pid, profilePort } = this.#server;
    if (pid === undefined) throw new Error("nats-server has ended");
    const process = "nats-server";
    const heapMiB = round((await liveBytes(profilePort)) / MIB);
    const rssMiB = round(statusKiB(pid, "VmRSS") / 1024);
    samples.push({ process, heapMiB, rssMiB, cpuPercent: this.#load(process, pid) });
    return samples;
  }

  #load(name: string, pid: number): number {
    const now = { atMs: performance.now(), usedMs: cpuMs(pid) };
    const former = this.#cpu.get(name) ?? { atMs: 0, usedMs: now.usedMs };
    this.#cpu.set(name, now);
    return round(((now.usedMs - former.usedMs) / (now.atMs - former.atMs)) * 100);
  }
}

/** Returns nats-server's live heap after a garbage collection, excluding stream block buffers. */
async function liveBytes(profilePort: number): Promise<number> {
  const profile = `http://127.0.0.1:${profilePort}/debug/pprof/heap?gc=1&debug=1`;
  const text = await (await fetch(profile)).text();
  const bytes = /^# HeapAlloc = (\d+)$/m.exec(text)?.[1];
  if (bytes === undefined)
    throw new Error(`nats-server has no heap profile: ${text.slice(0, 100)}`);
  // The profile has one paragraph per allocation site: "objects: bytes [totals]", then the stack.
  const buffers = text.split("\n\n").filter((place) => place.includes("server.getMsgBlockBuf"));
  const inUse = buffers.map((place) => Number(/^\d+: (\d+) \[/m.exec(place)?.[1] ?? 0));
  return Number(bytes) - inUse.reduce((sum, each) => sum + each, 0);
}

function round(value: number): number {
  return Number(value.toFixed(1));
}
