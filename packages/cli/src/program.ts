import { Command } from "commander";
import { COMMAND_GROUPS, COMMANDS, type CommandEntry } from "./command-list.ts";
import { allCommands } from "./command-tree.ts";
import { addGlobalOptions } from "./globals.ts";
import { acceptOldSpellings } from "./old-spellings.ts";
import type { TextSink } from "./output/out.ts";
import type { CommandContext } from "./session.ts";

const EXIT_CODES_HELP = `
Exit codes: 0 done, 1 a check failed, 2 usage, 3 configuration invalid,
4 not reachable, 5 not authorised, 6 refused in the current state,
7 not converged in time, 130 interrupted.`;

/**
 * Builds the CLI's command tree. Commander writes usage errors to `usageOutput`. Only the commands in
 * `needed` are loaded. The others appear in help and suggestions, but cannot run.
 */
export async function buildProgram(
  context: CommandContext,
  usageOutput: TextSink,
  needed: readonly CommandEntry[] = COMMANDS,
): Promise<Command> {
  const program = new Command("ringwall")
    .description("Label-based network segmentation and routing for mixed fleets.")
    .addHelpText("after", EXIT_CODES_HELP);
  addGlobalOptions(program);
  for (const [heading, entries] of Object.entries(COMMAND_GROUPS)) {
    for (const entry of entries) {
      const command = needed.includes(entry) ? (await entry.load())(context) : new Command();
      program.addCommand(describe(command, entry).helpGroup(heading));
    }
  }
  program.helpCommand("help [command]", "show help for a command");
  for (const command of allCommands(program)) {
    acceptOldSpellings(command);
    configureCommand(command, context, usageOutput);
  }
  return program;
}

function describe(command: Command, { name, summary, description }: CommandEntry): Command {
  if (summary !== undefined) command.summary(summary);
  if (description !== undefined) command.description(description);
  return command.name(name);
}

/** Converts a description to list style: lower-case first letter and no final full stop. */
function toListStyle(description: string): string {
  return `${description.charAt(0).toLowerCase()}${description.slice(1).replace(/\.$/, "")}`;
}

function configureCommand(command: Command, context: CommandContext, usageOutput: TextSink): void {
  command
    .exitOverride()
    .showHelpAfterError("(add --help for usage)")
    .showSuggestionAfterError(true)
    .configureOutput({
      writeOut: (text) => context.stdout.write(text),
      writeErr: (text) => usageOutput.write(text),
    })
    .configureHelp({
      showGlobalOptions: command.commands.length === 0,
      // List names only. Arguments would crowd out the summaries, and each command's help has them.
      subcommandTerm: (subcommand) => subcommand.name(),
      subcommandDescription: (subcommand) =>
        subcommand.summary() || toListStyle(subcommand.description()),
    });
}
