import { execFile } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { commandBlocks } from "../../../../support/docs/commands.ts";

const DEADLINE_MS = 180_000;

/** Returns the folder with the keys and files of the installation. `install` sets it. */
export function workDirectory(): string {
  return process.env.RINGWALL_TEST_DIR ?? "";
}

/** Runs a program in the work directory and returns its output. Rejects unless it exits with 0. */
export function run(program: string, args: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd: workDirectory(), maxBuffer: 256 * 1024 * 1024 };
    const child = execFile(program, args, options, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}${stdout}`));
    });
    // A program that ends without reading its input is reported by its exit code.
    child.stdin?.on("error", () => {}).end(input);
  });
}

/** Returns the commands of a block `kubernetes=NAME` in the documentation, by default the first. */
export function documentedBlock(name: string, index = 0): string {
  const block = commandBlocks().filter((each) => each.name === `kubernetes=${name}`)[index];
  if (block === undefined) throw new Error(`the documentation has no block kubernetes=${name}`);
  return block.text;
}

/** Runs a block `kubernetes=NAME` of the documentation as written. */
export function runDocumented(name: string, index = 0): Promise<string> {
  return run("bash", ["-euo", "pipefail", "-c", documentedBlock(name, index)]);
}

/** Repeats `check` until it does not throw. After three minutes, rejects with its last error. */
export async function retry<T>(check: () => Promise<T>, intervalMs = 200): Promise<T> {
  const deadline = Date.now() + DEADLINE_MS;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await delay(intervalMs);
  }
}
