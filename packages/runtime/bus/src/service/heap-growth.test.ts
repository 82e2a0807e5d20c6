import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const MAIN = fileURLToPath(new URL("../testing/large-heap-main.ts", import.meta.url));
const FLAGS = ["--expose-gc", "--max-semi-space-size=4", "--trace-gc", "--trace-gc-verbose"];

// The heap's real peak depends on how threads are scheduled, so this reads V8's decision instead.
it.each([
  ["1.5", []],
  ["3.0", ["--heap-growing-percent=200"]],
])("lets a service's large heap grow %s times with the flags %j", async (factor, flags) => {
  const args = [...FLAGS, ...flags, MAIN, "--keys", "unused"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { maxBuffer: Infinity });
  expect([...stdout.matchAll(/\[HeapController\] factor (\S+)/g)].at(-1)?.[1]).toBe(factor);
});
