import { systemClock } from "@ringwall/actor";
import { messageOf } from "@ringwall/basics";
import type { AgentLog } from "../runtime/agent-log.ts";
import { coalesce } from "../runtime/coalesce.ts";
import type { HostTime } from "./deadline-watch.ts";
import { HostClock } from "./host-clock.ts";
import { TimeFile } from "./time-file.ts";

/** Returns the clock of this host, starting from the time that its state directory has. */
export async function loadHostTime(stateDir: string, log: AgentLog): Promise<HostTime> {
  const file = new TimeFile(stateDir);
  const clock = new HostClock(systemClock, await file.load());
  const warn = (thrown: unknown) =>
    log("warn", "cannot store the time", { reason: messageOf(thrown) });
  const write = coalesce<void>(async () => {
    const { knownMs } = clock;
    if (knownMs !== undefined) await file.save(knownMs).catch(warn);
  });
  return { clock, save: () => write() };
}
