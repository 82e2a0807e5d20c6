import { splitShellWords } from "@ringwall/text-formats/shell-words";
import type { Command } from "commander";
import { allCommands } from "../command-tree.ts";
import { buildProgram } from "../program.ts";

/** Builds the whole command tree, without output and with actions that do nothing. */
export async function idleProgram(): Promise<Command> {
  const sink = { write: () => true };
  const interrupted = new AbortController().signal;
  const program = await buildProgram(
    { stdout: sink, stderr: sink, environment: {}, interrupted },
    sink,
  );
  for (const command of allCommands(program)) command.action(() => undefined);
  return program;
}

/** Parses the text after `ringwall`, and returns the selected command. Throws on a usage error. */
export async function parseCli(line: string): Promise<Command> {
  const program = await idleProgram();
  let selected = program;
  program.hook("preAction", (_program, command) => {
    selected = command;
  });
  await program.parseAsync(splitShellWords(line).words, { from: "user" });
  return selected;
}
