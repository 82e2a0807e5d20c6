import { spawn } from "node:child_process";
import { messageOf, OperatorError } from "@ringwall/basics";

/**
 * Preloaded into the child. The kernel closes the IPC channel however the parent ends, even by SIGKILL,
 * and the child then stops as it does on SIGTERM. Worker threads inherit the preload but have no channel.
 */
const STOP_WITH_PARENT = `
  import { isMainThread } from "node:worker_threads";
  const stop = () => process.kill(process.pid, "SIGTERM");
  if (isMainThread && process.send) {
    if (!process.connected) stop();
    process.once("disconnect", stop);
    process.channel?.unref();
  }`;

/** A child ends with an exit code or is killed by a signal. The other field is null. */
interface ChildEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * Runs Node with `args` as a child that never outlives this process, and sends it SIGTERM when
 * `interrupted` aborts. Returns how the child ended.
 */
export async function runChild(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  interrupted: AbortSignal,
): Promise<ChildEnd> {
  const preload = `data:text/javascript,${encodeURIComponent(STOP_WITH_PARENT)}`;
  const child = spawn(process.execPath, ["--import", preload, ...args], {
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: environment,
    // In its own process group, the child gets one signal from this process and none from Ctrl-C.
    detached: true,
  });
  const stop = () => child.kill("SIGTERM");
  if (interrupted.aborted) stop();
  interrupted.addEventListener("abort", stop);
  try {
    return await new Promise((resolve, reject) => {
      child.once("error", (error) => reject(new OperatorError("refused", messageOf(error))));
      child.once("exit", (code, signal) => resolve({ code, signal }));
    });
  } finally {
    interrupted.removeEventListener("abort", stop);
  }
}
