import { spawn } from "node:child_process";
import { AgentError } from "../errors.ts";

/** The result of running nft once. */
export interface NftRun {
  readonly ok: boolean;
  readonly output: string;
  /** nft's error output. Empty if there was none. */
  readonly errorText: string;
}

export const TIMEOUT_MS = 120_000;
const STDERR_LIMIT = 64 * 1024;

/**
 * Kernel and libc error messages that indicate a host problem, transient or not, rather than a bad
 * script.
 */
const HOST_ERROR_PATTERN = new RegExp(
  [
    "cannot allocate memory|out of memory|no buffer space",
    "no space left|disk quota exceeded|read-only file system|input/output error|i/o error",
    "resource busy|text file busy|temporarily unavailable|interrupted system call|try again",
    "too many open files|no file descriptors|no such device|protocol not supported",
    "timed out|cache initialization failed|shared libraries|exec format error",
    "E(?:NOMEM|AGAIN|MFILE|NFILE|TXTBSY|IO|NOEXEC)\\b",
  ].join("|"),
  "i",
);

/**
 * Runs nft once. Rejects with `backend-unavailable` if nft is missing, lacks permission, or does
 * not exit in time.
 */
export function runNft(
  command: readonly string[],
  args: readonly string[],
  input = "",
  timeoutMs = TIMEOUT_MS,
): Promise<NftRun> {
  const [binary = "nft", ...rest] = command;
  return new Promise((resolve, reject) => {
    const child = spawn(binary, [...rest, ...args]);
    const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
    const output: Buffer[] = [];
    let errorText = "";
    child.stdout.on("data", (part: Buffer) => output.push(part));
    child.stderr.setEncoding("utf8").on("data", (part: string) => {
      errorText = errorText.length < STDERR_LIMIT ? errorText + part : errorText;
    });
    child.once("error", (error) => {
      clearTimeout(timer);
      reject(
        detectHostError(command, error.message) ?? AgentError.from(error, "backend-unavailable"),
      );
    });
    child.once("close", (code, signal) => {
      clearTimeout(timer);
      const fault = code === 0 ? undefined : detectHostError(command, errorText);
      if (fault !== undefined) reject(fault);
      else if (signal !== null) {
        reject(new AgentError("backend-unavailable", `${binary} was killed by ${signal}`));
      } else {
        resolve({
          ok: code === 0,
          output: Buffer.concat(output).toString("utf8"),
          errorText: errorText.trim(),
        });
      }
    });
    // Ignore write errors: a child that exits early reports the failure through its exit code.
    child.stdin.on("error", () => undefined);
    child.stdin.end(input);
  });
}

/**
 * Returns the host failure that nft's error output indicates, or undefined if the error is about
 * the script.
 */
export function detectHostError(
  command: readonly string[],
  errorText: string,
): AgentError | undefined {
  const binary = command[0] ?? "nft";
  if (/ENOENT|EACCES|command not found/.test(errorText)) {
    return new AgentError(
      "backend-unavailable",
      `${binary} was not found on this host: install the nftables package, or use --backend file`,
    );
  }
  if (/operation not permitted|permission denied|must be root/i.test(errorText)) {
    return new AgentError(
      "backend-unavailable",
      `${binary} lacks permission to change the ruleset: run the agent with CAP_NET_ADMIN (as root or from its systemd unit), or use --backend file`,
      { isPermissionDenied: true },
    );
  }
  const trouble = errorText.split("\n").find((line) => HOST_ERROR_PATTERN.test(line));
  return trouble === undefined
    ? undefined
    : new AgentError(
        "backend-unavailable",
        `${binary} failed with a system error: ${trouble.trim()}`,
      );
}
