import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

/** Root of the checkout. */
export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** The CLI's main file. `RINGWALL_E2E_COMMAND` names an installed command to test instead of the sources. */
export const MAIN =
  process.env.RINGWALL_E2E_COMMAND ??
  fileURLToPath(new URL("../../../packages/cli/src/main.ts", import.meta.url));

/** The Node that runs `MAIN`: `RINGWALL_E2E_NODE`, or else the one that runs the tests. */
export const NODE = process.env.RINGWALL_E2E_NODE ?? process.execPath;

/** Exit code and output of a CLI run. */
export interface CommandOutcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Returns this process's environment without the variables that configure the CLI. */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !name.startsWith("RINGWALL_") || name === "RINGWALL_NATS_SERVER",
  );
  return Object.fromEntries(kept);
}

/** Runs the CLI and waits for it to exit. */
export function runCommand(args: readonly string[], stdin = ""): Promise<CommandOutcome> {
  const child = spawn(NODE, [MAIN, ...args], { cwd: ROOT, env: cleanEnvironment() });
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  child.stdin.end(stdin);
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve({ code: code ?? -1, stdout, stderr }));
  });
}
