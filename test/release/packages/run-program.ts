import { execFileSync } from "node:child_process";

/** Runs a program and returns its standard output. Throws unless it exits with 0. */
export function run(
  command: string,
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv = process.env,
): string {
  try {
    return execFileSync(command, args, { cwd, env, encoding: "utf8", stdio: "pipe" });
  } catch (error) {
    // The message has only standard error, but tsc and Vitest report on standard output.
    if (error instanceof Error && "stdout" in error) error.message += `\n${error.stdout ?? ""}`;
    throw error;
  }
}
