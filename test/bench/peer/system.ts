import type { Edit } from "../../support/ring.ts";
import { childrenCpuMs, cpuMs } from "../fanout/cpu.ts";

/** CPU milliseconds of the control plane with its store, and of all hosts together. */
export interface Cpu {
  readonly central: number;
  readonly hosts: number;
}

/** One of the compared systems, with the fleet loaded. */
export interface System {
  readonly name: string;
  /** Makes an edit for `hosts` hosts. Returns the milliseconds until the last acknowledged it. */
  make(edit: Edit, hosts: number): Promise<number>;
  /** Returns the CPU time used so far. */
  cpu(): Cpu;
  /** Lists the rules that the first host has installed. */
  listRules(): Promise<string>;
  /** Begins or ends CPU profiles, if the user asked for them. */
  profile?(what: "start" | "stop"): Promise<void>;
}

/** Returns the CPU time of processes and their children. */
export function totalCpuMs(pids: readonly (number | undefined)[]): number {
  const own = cpuMs(new Map(pids.map((pid) => [`${pid}`, pid])));
  return [...own.values(), ...pids.map(childrenCpuMs)].reduce((sum, ms) => sum + ms, 0);
}
