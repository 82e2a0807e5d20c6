// Shared by the subjects of the packages suite: running programs and counting checks.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { OLDEST_NODE } from "../../../scripts/release/bundles.ts";

/** Root of the checkout. */
export const ROOT: string = fileURLToPath(new URL("../../../", import.meta.url));
/** Version of the release. */
export const VERSION: string = JSON.parse(
  readFileSync(join(ROOT, "packages/cli/package.json"), "utf8"),
).version;

/** Results so far. */
export const totals = { passed: 0, failed: 0, skipped: 0 };

/** Runs one check and prints its result. Returns whether it passed. */
export async function check(name: string, body: () => void | Promise<void>): Promise<boolean> {
  const started = performance.now();
  try {
    await body();
    totals.passed += 1;
    const seconds = ((performance.now() - started) / 1000).toFixed(1);
    process.stdout.write(`ok      ${name} (${seconds} s)\n`);
    return true;
  } catch (error) {
    totals.failed += 1;
    const { stdout, stderr } = error as { stdout?: string; stderr?: string }; // set by child_process
    process.stdout.write(`FAILED  ${name}\n${error}\n${stdout ?? ""}${stderr ?? ""}\n`);
    return false;
  }
}

/** Records a check that can't run on this machine. */
export function skip(name: string, reason: string): void {
  totals.skipped += 1;
  process.stdout.write(`skipped ${name}: ${reason}\n`);
}

/** Runs a program and returns its standard output. Throws unless it exits with 0. */
export function run(
  command: string,
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv = process.env,
): string {
  return execFileSync(command, args, { cwd, env, encoding: "utf8", stdio: "pipe" });
}

/** Path of a Node of the oldest supported release line; downloads one if the machine has none. */
export function oldestNode(): string {
  return run(process.execPath, [join(ROOT, "scripts/node.mjs"), `${OLDEST_NODE}`], ROOT).trim();
}
