import type { Command } from "commander";

/** Returns the words that select a command, such as `get workloads`. Empty for the program itself. */
export function commandPath(command: Command): string {
  return command.parent === null ? "" : `${commandPath(command.parent)} ${command.name()}`.trim();
}

/** Returns a command and all commands below it, parents first. */
export function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(allCommands)];
}
