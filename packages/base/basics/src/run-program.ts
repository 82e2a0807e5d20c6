import { spawn } from "node:child_process";

/** The result of running a program once. */
export interface ProgramRun {
  readonly ok: boolean;
  readonly output: string;
  /** Empty if there was no error output. */
  readonly errorText: string;
  /** The signal that ended the program, which is SIGKILL after a timeout. */
  readonly signal: NodeJS.Signals | null;
}

const STDERR_LIMIT = 64 * 1024;

/** Runs a program to its end. Rejects only if it cannot be started. */
export function runProgram(
  binary: string,
  args: readonly string[],
  input: string,
  timeoutMs: number,
): Promise<ProgramRun> {
  return new Promise((resolve, reject) => {
    const child = spawn(binary, args);
    const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
    const parts: Buffer[] = [];
    let errorText = "";
    child.once("error", (error) => {
      clearTimeout(timer);
      reject(error);
    });
    child.stdout.on("data", (part: Buffer) => parts.push(part));
    child.stderr.setEncoding("utf8").on("data", (part: string) => {
      errorText = errorText.length < STDERR_LIMIT ? errorText + part : errorText;
    });
    child.once("close", (code, signal) => {
      clearTimeout(timer);
      const output = Buffer.concat(parts).toString("utf8");
      resolve({ ok: code === 0, output, errorText: errorText.trim(), signal });
    });
    // Ignore write errors: a child that exits early reports the failure through its exit code.
    child.stdin.on("error", () => undefined);
    child.stdin.end(input);
  });
}
