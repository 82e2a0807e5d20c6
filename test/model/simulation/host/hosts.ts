import type { Host } from "./host.ts";

/** The hosts and the clock of one simulated world. */
export interface Site {
  readonly hosts: ReadonlyMap<string, Host>;
  readonly nowMs: () => number;
}

/**
 * Root of all simulated hosts' paths. A call's path is the only way to tell which host it is for.
 */
const ROOT = "/simulated/";

let present: Site = { hosts: new Map(), nowMs: () => 0 };

/** Makes `site` the target of the agent's file, process and clock calls. */
export function enter(site: Site): void {
  present = site;
}

/** Returns the current world's virtual time in milliseconds. */
export function nowMs(): number {
  return present.nowMs();
}

/** Returns the root directory of a workload's host. */
export function directoryOf(workload: string): string {
  return `${ROOT}${workload}`;
}

/** Returns the host that owns a path. Throws RangeError for a path outside the simulation. */
export function hostOf(path: string): Host {
  const [name = ""] = path.startsWith(ROOT) ? path.slice(ROOT.length).split("/") : [];
  const host = present.hosts.get(name);
  if (host === undefined) {
    throw new RangeError(`the agent reaches out of the simulation, for "${path}"`);
  }
  return host;
}
