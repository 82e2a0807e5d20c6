import { type ChildProcess, spawn } from "node:child_process";
import { natsServerBinary } from "@ringwall/testkit";
import { packagePath } from "../../../scripts/workspace.ts";
import { ROOT } from "../plane/paths.ts";
import { program } from "../programs.ts";

/** The CLI's main file. `RINGWALL_E2E_COMMAND` names an installed command to test instead. */
export const MAIN: string = process.env.RINGWALL_E2E_COMMAND ?? program("ringwall");

/** True if the tests run an installed command. */
export const IS_INSTALLED: boolean = process.env.RINGWALL_E2E_COMMAND !== undefined;

/** The Node that runs `MAIN`: `RINGWALL_E2E_NODE`, or else the one that runs the tests. */
export const NODE: string = process.env.RINGWALL_E2E_NODE ?? process.execPath;

/** Exit code and output of a CLI run. */
export interface CommandOutcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Without it, the bundled CLI would download a nats-server into the user's cache. */
const NATS_SERVER = natsServerBinary();

/** Returns this process's environment without the variables that configure Ringwall. */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !/^(RINGWALL|OTEL)_/.test(name));
  return {
    ...Object.fromEntries(kept),
    RINGWALL_NATS_SERVER: NATS_SERVER,
    RINGWALL_BACKEND: "file",
  };
}

/**
 * Runs the CLI and waits for it to exit. If `stdin` is null, standard input stays open. `started`
 * receives the child process. `wrapper` is a command that executes Node in its own place.
 */
export function runCommand(
  args: readonly string[],
  stdin: string | null = "",
  environment: NodeJS.ProcessEnv = {},
  started?: (child: ChildProcess) => void,
  wrapper: readonly string[] = [],
): Promise<CommandOutcome> {
  return run([...wrapper, NODE, MAIN, ...args], stdin, environment, started);
}

/** Runs the CLI of another checkout, or of an unpacked release, from its sources. */
export function runReleasedCommand(
  root: string,
  args: readonly string[],
  stdin: string,
  environment: NodeJS.ProcessEnv,
): Promise<CommandOutcome> {
  return run([process.execPath, packagePath(root, "cli/src/main.ts"), ...args], stdin, environment);
}

function run(
  [command = NODE, ...args]: readonly string[],
  stdin: string | null,
  environment: NodeJS.ProcessEnv,
  started?: (child: ChildProcess) => void,
): Promise<CommandOutcome> {
  const env = { ...cleanEnvironment(), ...environment };
  const child = spawn(command, args, { cwd: ROOT, env });
  started?.(child);
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  // A command may exit without reading its input.
  child.stdin.on("error", () => undefined);
  if (stdin !== null) child.stdin.end(stdin);
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve({ code: code ?? -1, stdout, stderr }));
  });
}
