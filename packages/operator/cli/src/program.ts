import { abbreviateMessage } from "@ringwall/basics/abbreviate";
import { Command } from "commander";
import { COMMAND_GROUPS, COMMANDS, type CommandEntry } from "./command-list.ts";
import { allCommands } from "./command-tree.ts";
import { addGlobalOptions } from "./globals.ts";
import { answerGuesses } from "./guesses/answers.ts";
import { acceptSynonyms } from "./guesses/synonyms.ts";
import { formatHelp, formatShortHelp } from "./help/format-help.ts";
import { columnsOf, foldLine } from "./output/fold-line.ts";
import type { TextSink } from "./output/out.ts";
import type { CommandContext } from "./session.ts";

/**
 * Builds the CLI's command tree. Commander writes usage errors to `usageOutput`. Only the commands in
 * `needed` are loaded. The others appear in help and suggestions, but cannot run.
 */
export async function buildProgram(
  context: CommandContext,
  usageOutput: TextSink,
  needed: readonly CommandEntry[] = COMMANDS,
): Promise<Command> {
  const program = new Command("ringwall").description(
    "Label-based network segmentation and routing for mixed fleets.",
  );
  addGlobalOptions(program);
  for (const [heading, entries] of Object.entries(COMMAND_GROUPS)) {
    for (const entry of entries) {
      const command = needed.includes(entry) ? (await entry.load())(context) : new Command();
      program.addCommand(describe(command, entry).helpGroup(heading));
    }
  }
  program.helpCommand("help [command]", "show help for a command");
  for (const command of allCommands(program)) {
    acceptSynonyms(command);
    answerGuesses(command);
    configureCommand(command, context, usageOutput);
  }
  return program.configureHelp({ formatHelp: formatShortHelp });
}

function describe(command: Command, { name, summary, description }: CommandEntry): Command {
  if (summary !== undefined) command.summary(summary);
  if (description !== undefined) command.description(description);
  return command.name(name);
}

function configureCommand(command: Command, context: CommandContext, usageOutput: TextSink): void {
  command
    .exitOverride()
    .showHelpAfterError("(add --help for usage)")
    .showSuggestionAfterError(true)
    .configureOutput({
      writeOut: (text) => context.stdout.write(text),
      getOutHelpWidth: () => context.stdout.columns || 80,
      outputError: (text, write) =>
        write(
          text.replace(/.+/g, (line) =>
            foldLine(abbreviateMessage(line), columnsOf(usageOutput), 2).join("\n"),
          ),
        ),
      writeErr: (text) => usageOutput.write(text),
    })
    .configureHelp({ formatHelp });
}
