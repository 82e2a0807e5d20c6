import { AgentError } from "@ringwall/basics";
import { type ProgramRun, runProgram } from "@ringwall/basics/run-program";

/** The result of running nft once. */
export type NftRun = Omit<ProgramRun, "signal">;

export const TIMEOUT_MS = 120_000;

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

/** The kernel also says "busy" to the deletion of an object in use. nft prints the command on the next line. */
const OBJECT_IN_USE = /resource busy(?=\n.*\bdelete (?:set|map|chain) )/gi;

/**
 * Runs nft once. Rejects with `backend-unavailable` if nft is missing, lacks permission, or does
 * not exit in time.
 */
export async function runNft(
  command: readonly string[],
  args: readonly string[],
  input = "",
  timeoutMs = TIMEOUT_MS,
): Promise<NftRun> {
  const [binary = "nft", ...rest] = command;
  const running = runProgram(binary, [...rest, ...args], input, timeoutMs);
  const { signal, ...run } = await running.catch((error: Error) => {
    throw detectHostError(command, error.message) ?? AgentError.from(error, "backend-unavailable");
  });
  const fault = run.ok ? undefined : detectHostError(command, run.errorText);
  if (fault !== undefined) throw fault;
  if (signal === null) return run;
  throw new AgentError("backend-unavailable", `${binary} was killed by ${signal}`);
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
  const trouble = errorText
    .replace(OBJECT_IN_USE, "")
    .split("\n")
    .find((line) => HOST_ERROR_PATTERN.test(line));
  return trouble === undefined
    ? undefined
    : new AgentError(
        "backend-unavailable",
        `${binary} failed with a system error: ${trouble.trim()}`,
      );
}
