import { commandsNamedIn } from "./command-list.ts";
import { run } from "./run.ts";

const FORCED_EXIT_CODE = 130;
const REPEATED_SIGNAL_MS = 1_000;

/** Runs the CLI with this process's arguments and signals, and sets the exit code. */
export async function runProcess(): Promise<void> {
  const argv = process.argv.slice(2);
  // Load before handling signals, so that a signal during the load ends the process. `ringwall serve`
  // replaces this process, and would lose a signal that was handled here.
  await Promise.all(commandsNamedIn(argv).map(({ load }) => load()));
  const interruption = new AbortController();
  let interruptedAt = Number.POSITIVE_INFINITY;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => {
      // A second signal forces an exit. Repeats within a second are ignored, because a wrapper such
      // as npm forwards the Ctrl-C that this process also receives directly.
      if (performance.now() - interruptedAt > REPEATED_SIGNAL_MS) process.exit(FORCED_EXIT_CODE);
      interruptedAt = Math.min(interruptedAt, performance.now());
      interruption.abort();
    });
  }
  // `ringwall get workloads | head` closes the pipe early, which is not an error.
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    process.exit(error.code === "EPIPE" ? 0 : 1);
  });
  process.exitCode = await run(argv, {
    stdout: process.stdout,
    stderr: process.stderr,
    environment: process.env,
    interrupted: interruption.signal,
  });
  // The shell waits for this process, and a connection attempt that completion has abandoned
  // cannot be cancelled.
  if (argv[0] === "completion") process.stdout.write("", () => process.exit());
}
