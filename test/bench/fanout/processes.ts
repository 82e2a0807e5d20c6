import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { NatsServer } from "@ringwall/testkit";
import { type ReplicatedControlPlane, SERVICES } from "../../support/chaos/control-plane.ts";
import type { Fleet } from "./fleet.ts";

const PROFILES = process.env.RINGWALL_BENCH_PROFILE;

/** Everything that a change passes through. */
export interface Processes {
  readonly server: NatsServer;
  readonly plane: ReplicatedControlPlane;
  readonly fleet: Fleet;
}

/** Returns the id of every process in the benchmark, by name. */
export function pids({ plane, server, fleet }: Processes): ReadonlyMap<string, number | undefined> {
  const services = SERVICES.map((name) => [name, plane.process(`${name}-1`).pid] as const);
  const others = { "nats-server": server.pid, agents: fleet.pid, operator: process.pid };
  return new Map([...services, ...Object.entries(others)]);
}

/** Begins or ends CPU profiles, if RINGWALL_BENCH_PROFILE names a directory for them. */
export async function profile({ plane, fleet }: Processes, what: "start" | "stop"): Promise<void> {
  if (PROFILES === undefined) return;
  const services = SERVICES.map((name) => [name, plane.process(`${name}-1`)] as const);
  for (const [name, each] of [["agents", fleet] as const, ...services]) {
    const text = await each.profile(what);
    if (what === "stop") await writeFile(join(PROFILES, `${name}.cpuprofile`), text);
  }
}
