import { CommanderError } from "commander";
import { commandsNamedIn } from "./command-list.ts";
import { loadFailureReport } from "./load-failure-report.ts";
import { buildProgram } from "./program.ts";
import type { CommandContext } from "./session.ts";

/** Runs the CLI with the given arguments and returns the exit code. Never throws. */
export async function run(argv: readonly string[], context: CommandContext): Promise<number> {
  // With --json an error is a document on stdout, so suppress commander's own messages.
  const usageOutput = argv.includes("--json") ? { write: () => true } : context.stderr;
  try {
    const normalized = normalizeArguments(argv);
    const program = await buildProgram(context, usageOutput, commandsNamedIn(normalized));
    await program.parseAsync(normalized, { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return 0;
    const { reportFailure } = await loadFailureReport();
    return reportFailure(error, argv, context);
  }
}

/** Rewrites common invocations that commander does not support into ones that it does. */
function normalizeArguments(argv: readonly string[]): string[] {
  const [first, ...rest] = argv;
  // `--version` cannot be a global option, because `get policy` has an option of that name.
  if (first === "--version") return ["version", ...rest];
  // Commander's `help` command accepts only one command name.
  if (first === "help" && rest.length > 1) return [...rest, "--help"];
  return [...argv];
}
