import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { NatsServer } from "@ringwall/testkit";
import { type ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import type { Fleet } from "./fleet.ts";

const PROFILES = process.env.RINGWALL_BENCH_PROFILE;

/** Everything that a change passes through. */
export interface Processes {
  readonly server: NatsServer;
  readonly plane: ControlPlane;
  readonly fleet: Fleet;
}

/** Returns the id of every process in the benchmark, by name. */
export function pids({ plane, server, fleet }: Processes): ReadonlyMap<string, number | undefined> {
  const services = DELIVERY_SERVICES.map((name) => [name, plane.process(name).pid] as const);
  const others = { "nats-server": server.pid, agents: fleet.pid, operator: process.pid };
  return new Map([...services, ...Object.entries(others)]);
}

interface Profiled {
  profile(what: "start" | "stop"): Promise<string>;
}

/** Begins or ends CPU profiles of the services and the agents. See `profileAll`. */
export function profile({ plane, fleet }: Processes, what: "start" | "stop"): Promise<void> {
  const services = DELIVERY_SERVICES.map((name) => [name, plane.process(name)] as const);
  return profileAll(new Map<string, Profiled>([["agents", fleet], ...services]), what);
}

/** Begins or ends CPU profiles, if RINGWALL_BENCH_PROFILE names a directory for them. */
export async function profileAll(
  processes: ReadonlyMap<string, Profiled>,
  what: "start" | "stop",
): Promise<void> {
  if (PROFILES === undefined) return;
  await mkdir(PROFILES, { recursive: true });
  for (const [name, each] of processes) {
    const text = await each.profile(what);
    if (what === "stop") await writeFile(join(PROFILES, `${name}.cpuprofile`), text);
  }
}
