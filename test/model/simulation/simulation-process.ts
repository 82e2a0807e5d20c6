import { spawn } from "node:child_process";
import { join } from "node:path";
import type { Tally } from "./run-seeds.ts";

/** Output of a simulator process. */
export interface Said {
  readonly text: string;
  /** Undefined if the process ended before printing its tally. */
  readonly tally: Tally | undefined;
}

/**
 * Runs the simulator with `flags` in a child process and waits for it to end. Calls `heard` with
 * each line of output as it arrives.
 */
export function simulateApart(
  flags: readonly string[],
  heard: (line: string) => void = () => undefined,
): Promise<Said> {
  const script = join(import.meta.dirname, "main.ts");
  const child = spawn(process.execPath, [script, ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  // A running simulation would not notice that its parent has exited.
  const end = () => child.kill("SIGKILL");
  process.once("exit", end);
  let text = "";
  let begun = "";
  child.stdout.setEncoding("utf8");
  child.stdout.on("data", (chunk: string) => {
    text += chunk;
    const lines = (begun + chunk).split("\n");
    begun = lines.pop() ?? "";
    for (const line of lines) heard(line);
  });
  return new Promise((resolve) => {
    child.once("close", () => {
      process.removeListener("exit", end);
      resolve({ text, tally: tallyOf(text) });
    });
  });
}

function tallyOf(text: string): Tally | undefined {
  const line = text.split("\n").findLast((each) => each.startsWith("{"));
  // The child prints its `Tally` on this line, so the cast is safe.
  return line === undefined ? undefined : (JSON.parse(line) as Tally);
}
