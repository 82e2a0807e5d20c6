import type { Host, HostProcess } from "./host.ts";
import { useClock } from "./now.ts";
import { ROOT } from "./paths.ts";

/** The hosts and the clock of one simulated world. */
export interface Site {
  readonly hosts: ReadonlyMap<string, Host>;
  readonly nowMs: () => number;
}

let present: Site = { hosts: new Map(), nowMs: () => 0 };
let running: HostProcess | undefined;

/** Makes `site` the target of the agent's file, process and clock calls. */
export function enter(site: Site): void {
  present = site;
  useClock(site.nowMs);
}

/** Notes whose promises run next, for the calls that name no path. */
export function resume(process: HostProcess): void {
  running = process;
}

export function runningProcess(): HostProcess {
  if (running === undefined) throw new RangeError("no agent has run yet");
  return running;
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
