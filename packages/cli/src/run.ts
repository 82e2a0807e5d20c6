import { OperatorError } from "@ringwall/client";
import { CommanderError } from "commander";
import { EXIT_CODES, ExitStatus, fromLab } from "./errors.ts";
import { Out } from "./output/out.ts";
import { buildProgram } from "./program.ts";
import type { CommandContext } from "./session.ts";

/** Runs the CLI with the given arguments and returns the exit code. Never throws. */
export async function run(argv: readonly string[], context: CommandContext): Promise<number> {
  const json = argv.includes("--json");
  // With --json an error is a document on stdout, so suppress commander's own messages.
  const usageOutput = json ? { write: () => true } : context.stderr;
  try {
    await buildProgram(context, usageOutput).parseAsync(normalizeArguments(argv), { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof ExitStatus) return error.exitCode;
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return 0;
      if (!json) return EXIT_CODES.usage;
    }
    const out = new Out({
      stdout: context.stdout,
      stderr: context.stderr,
      json,
      colour: !argv.includes("--no-color"),
      environment: context.environment,
    });
    const usage = error instanceof CommanderError;
    return out.failure(usage ? new OperatorError("usage", usageMessage(error)) : fromLab(error));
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

function usageMessage(error: CommanderError): string {
  return error.message.replace(/^error: /, "");
}
