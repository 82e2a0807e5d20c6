import { type ParseArgsOptionsConfig, parseArgs } from "node:util";

/**
 * Parses a script's flags. Prints `usage` and exits with 0 for `--help`, or with 2 for an invalid
 * flag.
 */
export function readFlags<T extends ParseArgsOptionsConfig>(usage: string, options: T) {
  if (process.argv.includes("--help")) {
    process.stdout.write(usage);
    process.exit(0);
  }
  try {
    return parseArgs<{ options: T }>({ options }).values;
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n${usage}`);
    process.exit(2);
  }
}
