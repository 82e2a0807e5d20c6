import { spawn } from "node:child_process";

const GIT_TIMEOUT_MS = 60_000;
/** Stands in for the exit code if Git did not start, timed out or was killed. */
export const NO_EXIT = -1;

/** Result of a Git command: exit code, stdout (`text`) and stderr, both trimmed. */
export interface GitResult {
  readonly code: number;
  readonly text: string;
  readonly stderr: string;
}

/** Runs Git. If Git is not installed, the code is `NO_EXIT` and stderr is empty. */
export function git(
  folder: string,
  args: readonly string[],
  stdin?: Uint8Array,
): Promise<GitResult> {
  return new Promise((done) => {
    const child = spawn("git", ["-C", folder, ...args], {
      env: { ...process.env, LC_ALL: "C" },
      // The `timeout` option would keep this process alive when Git is not installed.
      signal: AbortSignal.timeout(GIT_TIMEOUT_MS),
    });
    let text = "";
    let stderr = "";
    child.stdout.setEncoding("utf8").on("data", (part: string) => {
      text += part;
    });
    child.stderr.setEncoding("utf8").on("data", (part: string) => {
      stderr += part;
    });
    const fail = (reason: string) => done({ code: NO_EXIT, text: "", stderr: reason });
    child.once("error", ({ name }) =>
      fail(name === "AbortError" ? `git did not finish within ${GIT_TIMEOUT_MS / 1000} s` : ""),
    );
    child.once("close", (code, signal) => {
      if (code === null) fail(`git was killed by ${signal}`);
      else done({ code, text: text.trimEnd(), stderr: stderr.trim() });
    });
    child.stdin.on("error", () => undefined).end(stdin);
  });
}
