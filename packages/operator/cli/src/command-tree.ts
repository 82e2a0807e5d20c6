import type { Command } from "commander";

/** Returns the words that select a command, such as `get workloads`. Empty for the program itself. */
export function commandPath(command: Command): string {
  return command.parent === null ? "" : `${commandPath(command.parent)} ${command.name()}`.trim();
}

/** Returns a command and all commands below it, parents first. */
export function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(allCommands)];
}

/** Gives a subcommand further names, which help, suggestions and completion leave out. */
export function addHiddenNames(parent: Command, name: string, others: readonly string[]): void {
  const command = parent.commands.find((each) => each.name() === name);
  // Commander shows a command's first alias, unless it is empty.
  command?.aliases(command.aliases().length === 0 ? ["", ...others] : others);
}
