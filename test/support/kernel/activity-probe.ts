// Preloaded into an agent with `node --import`. Prints each timer that fires, Node's own included, and
// each program that starts. `idle-hosts.ts` reads the lines.
import { createHook, executionAsyncResource } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import { basename } from "node:path";

function print(kind: "timer" | "program", what: string): void {
  process.stderr.write(`activity ${Math.round(performance.now())} ${kind} ${what}\n`);
}

createHook({
  before() {
    const delayMs: unknown = Reflect.get(executionAsyncResource(), "_idleTimeout");
    if (typeof delayMs === "number") print("timer", `${delayMs}`);
  },
}).enable();

subscribe("child_process", (event) => {
  // The arguments are set after this event.
  process.nextTick(() => {
    const { spawnargs } = (event as { process: { spawnargs: string[] } }).process;
    print("program", `${basename(spawnargs[0] ?? "")} ${spawnargs.at(-1)?.split("\n")[0]}`);
  });
});
