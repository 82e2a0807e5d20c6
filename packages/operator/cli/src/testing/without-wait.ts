import { commandsNamedIn } from "../command-list.ts";
import { buildProgram } from "../program.ts";

/**
 * Adds `--no-wait` to a command that has that option, unless the arguments say how to wait, or only list. It suits the
 * setup of a test, whose agents may be stopped or still to start.
 */
export async function withoutWait(args: readonly string[]): Promise<readonly string[]> {
  if (args.some((word) => /^--(wait|no-wait|list)\b/.test(word))) return args;
  const sink = { write: () => true };
  const interrupted = new AbortController().signal;
  const context = { stdout: sink, stderr: sink, environment: {}, interrupted };
  let command = await buildProgram(context, sink, commandsNamedIn(args));
  for (const [index, word] of args.entries()) {
    command = command.commands.find((each) => each.name() === word) ?? command;
    if (command.options.some(({ long }) => long === "--no-wait"))
      return args.toSpliced(index + 1, 0, "--no-wait");
  }
  return args;
}
