import { CommanderError } from "commander";
import { commandsNamedIn } from "./command-list.ts";
import { formatHelp } from "./help/format-help.ts";
import { loadFailureReport } from "./load-failure-report.ts";
import { buildProgram } from "./program.ts";
import type { CommandContext } from "./session.ts";

/** Runs the CLI with the given arguments and returns the exit code. Never throws. */
export async function run(argv: readonly string[], context: CommandContext): Promise<number> {
  const normalized = normalizeArguments(argv);
  // With --json an error is a document on stdout, so suppress commander's own messages.
  const usageOutput = normalized.includes("--json") ? { write: () => true } : context.stderr;
  try {
    const program = await buildProgram(context, usageOutput, commandsNamedIn(normalized));
    if (asksForAllHelp(argv)) program.configureHelp({ formatHelp }).help();
    await program.parseAsync(normalized, { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return 0;
    const { reportFailure } = await loadFailureReport();
    return reportFailure(error, normalized, context);
  }
}

function asksForAllHelp(argv: readonly string[]): boolean {
  const [other, ...more] = argv.filter((word) => word !== "--all");
  return (
    argv.includes("--all") && more.length === 0 && ["help", "--help", "-h"].includes(other ?? "")
  );
}

/** Rewrites common invocations that commander does not support into ones that it does. */
function normalizeArguments(argv: readonly string[]): string[] {
  const [first, ...rest] = argv;
  // `--version` cannot be a global option, because `get policy` has an option of that name.
  if (first === "--version") return ["version", ...rest];
  // Commander's `help` command accepts only one command name.
  if (first === "help" && rest.length > 1) return [...rest, "--help"];
  // As in kubectl. `--json` must be known before the arguments are parsed.
  const output = argv.findIndex(
    (word, at) => /^(-o|--output)$/.test(word) && argv[at + 1] === "json",
  );
  if (output >= 0 && argv.includes("get")) return argv.toSpliced(output, 2, "--json");
  return [...argv];
}
