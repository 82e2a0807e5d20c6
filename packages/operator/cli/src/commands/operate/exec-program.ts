import { pathToFileURL } from "node:url";
import { withCompileCache } from "@ringwall/installation/compile-cache";

/** A Node program and how to start it. */
export interface Invocation {
  readonly file: string;
  readonly args: readonly string[];
  /** Tuning options for Node. They apply only where `process.execve` exists. */
  readonly nodeOptions: readonly string[];
}

/**
 * Replaces the CLI with a program under the same process id, so a supervisor's signals reach the program
 * and no child outlives it. Node before 22.15 has no `process.execve`; there the program is imported into
 * this process, which exits when the program's top-level code has finished.
 */
export async function execProgram({ file, args, nodeOptions }: Invocation): Promise<never> {
  process.execve?.(
    process.execPath,
    [process.execPath, ...nodeOptions, file, ...args],
    withCompileCache(process.env),
  );
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.removeAllListeners(signal);
  process.argv = [process.execPath, file, ...args];
  await import(pathToFileURL(file).href);
  // Writes to a pipe can be asynchronous, and process.exit() would discard them.
  for (const stream of [process.stdout, process.stderr]) {
    await new Promise((resolve) => stream.write("", resolve));
  }
  return process.exit();
}
