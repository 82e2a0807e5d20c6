import { withCompileCache } from "@ringwall/installation/compile-cache";

/** A Node program and how to start it. */
export interface Invocation {
  readonly file: string;
  readonly args: readonly string[];
  /** Tuning options for Node. */
  readonly nodeOptions: readonly string[];
}

/**
 * Replaces the CLI with a program under the same process id, so a supervisor's signals reach the program
 * and no child outlives it.
 */
export function execProgram({ file, args, nodeOptions }: Invocation): never {
  if (process.execve === undefined) throw new Error(`${file} cannot run on ${process.platform}`);
  return process.execve(
    process.execPath,
    [process.execPath, ...nodeOptions, file, ...args],
    withCompileCache(process.env),
  );
}
