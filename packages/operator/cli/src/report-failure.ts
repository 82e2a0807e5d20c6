import { OperatorError } from "@ringwall/basics";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { CommanderError } from "commander";
import { EXIT_CODES, ExitStatus } from "./errors.ts";
import { Out, type OutOptions } from "./output/out.ts";

/** Prints the error that ended a run, unless it is printed already, and returns the exit code. */
export function reportFailure(
  error: unknown,
  argv: readonly string[],
  context: Pick<OutOptions, "stdout" | "stderr" | "environment">,
): number {
  if (error instanceof ExitStatus) return error.exitCode;
  const json = argv.includes("--json");
  const usage = error instanceof CommanderError;
  if (usage && !json) return EXIT_CODES.usage;
  const out = new Out({
    stdout: context.stdout,
    stderr: context.stderr,
    json,
    colour: !argv.includes("--no-color"),
    environment: context.environment,
  });
  return out.failure(
    usage ? new OperatorError("usage", usageMessage(error)) : withCommand(error, argv),
  );
}

/** Spells out the command that goes ahead after a refusal. */
function withCommand(error: unknown, argv: readonly string[]): unknown {
  if (!(error instanceof OperatorError) || error.details.goAhead === undefined) return error;
  const words = argv.filter((word) => word !== "--dry-run").map(quoteShellWord);
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  const command = words.toSpliced(end, 0, error.details.goAhead).join(" ");
  const hint = `if that is intended, run: ringwall ${command}`;
  return new OperatorError(error.code, error.message, { ...error.details, hint });
}

function usageMessage(error: CommanderError): string {
  return error.message.replace(/^error: /, "");
}
