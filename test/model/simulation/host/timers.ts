// Replaces node:timers/promises in the agent's code.
import { runningProcess } from "./hosts.ts";

export { setImmediate } from "node:timers/promises";

export function setTimeout(delayMs: number): Promise<void> {
  return runningProcess().wait(() => undefined, delayMs);
}
