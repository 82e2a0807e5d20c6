import type { Command, Help } from "commander";
import { COMMON_COMMANDS } from "../command-list.ts";
import { examplesOf } from "./examples.ts";
import { headingRank } from "./option-groups.ts";

/** The last paragraph of `ringwall help --all`. */
export const EXIT_CODES_HELP = `Exit codes: 0 done, 1 a check failed, 2 usage, 3 configuration invalid,
4 not reachable, 5 not authorised, 6 refused in the current state,
7 not converged in time, 130 interrupted.`;

/** Tells apart the commands that check documents. Each of them shows it. */
const CHECKS_HELP = `Which check to use:
  plan                  a repo: validates it, runs its tests, shows what changes
  apply FILE --dry-run  the same for single files
  lint                  the files alone, without a control plane
  test                  the connection tests alone
  render                the files that a repo would send
  verify                after an apply: that the fleet still matches the repo`;
const CHECKS = ["plan", "lint", "test", "render", "verify"];

const SHORT_HELP_EXAMPLES = 2;

interface HelpItem {
  readonly heading: string;
  readonly term: string;
  readonly text: string;
}

/** Formats `ringwall --help`, which fits a terminal of 24 lines. */
export function formatShortHelp(program: Command, help: Help): string {
  const commands = COMMON_COMMANDS.map((name) => ({
    heading: "Common commands:",
    term: name,
    text: program.commands.find((each) => each.name() === name)?.summary() ?? "",
  }));
  const examples = examplesOf(program).slice(0, SHORT_HELP_EXAMPLES);
  const paragraphs = [
    `Usage: ${help.commandUsage(program)}\n${help.boxWrap(descriptionOf(program), help.helpWidth ?? 80)}`,
    ["Examples:", ...examples].join("\n  "),
    ...formatLists(commands, help),
    "`ringwall help COMMAND` explains one. `ringwall help --all` lists all of them.",
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

/** Formats a command's help: examples and subcommands first, the global options last. */
export function formatHelp(command: Command, help: Help): string {
  const width = help.helpWidth ?? 80;
  const isProgram = command.parent === null;
  const examples = examplesOf(command).map((line) => `  ${line}`);
  // List names only. Arguments would crowd out the summaries, and each command's help has them.
  const commands = help.visibleCommands(command).map((each) => ({
    heading: each.helpGroup() || (isProgram ? "Other:" : "Commands:"),
    term: each.name(),
    text: each.summary() || toListStyle(each.description()),
  }));
  const args = help.visibleArguments(command).map((each) => ({
    heading: "Arguments:",
    term: each.name(),
    text: help.argumentDescription(each),
  }));
  const options = help.visibleOptions(command).map((each) => ({
    heading: each.helpGroupHeading ?? (isProgram ? "Global options:" : "Options:"),
    term: each.flags,
    text: help.optionDescription(each),
  }));
  options.sort((a, b) => headingRank(command, a.heading) - headingRank(command, b.heading));
  const paragraphs = [
    `Usage: ${help.commandUsage(command)}`,
    help.boxWrap(descriptionOf(command), width),
    [examples.length === 1 ? "Example:" : "Examples:", ...examples].join("\n"),
    ...[commands, args, options].flatMap((items) => formatLists(items, help)),
    ...(command.parent?.parent === null && CHECKS.includes(command.name()) ? [CHECKS_HELP] : []),
    isProgram ? EXIT_CODES_HELP : formatGlobalFlags(command, help, width),
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

/** Returns a command's description, or else its summary as a sentence. */
export function descriptionOf(command: Command): string {
  const summary = command.summary();
  return command.description() || `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`;
}

/** Converts a description to list style: lower-case first letter and no final full stop. */
function toListStyle(description: string): string {
  return `${description.charAt(0).toLowerCase()}${description.slice(1).replace(/\.$/, "")}`;
}

/** Returns one paragraph for each heading. */
function formatLists(items: readonly HelpItem[], help: Help): string[] {
  const termWidth = Math.max(...items.map(({ term }) => term.length));
  return [...new Set(items.map(({ heading }) => heading))].map((heading) => {
    const lines = items
      .filter((item) => item.heading === heading)
      .map(({ term, text }) => help.formatItem(term, termWidth, text, help));
    return [heading, ...lines].join("\n");
  });
}

function formatGlobalFlags(command: Command, help: Help, width: number): string {
  if (command.parent !== null) return formatGlobalFlags(command.parent, help, width);
  const flags = help.boxWrap(command.options.map(({ long }) => long).join(", "), width - 2);
  return `Global options (see \`ringwall help --all\`):\n${flags.replace(/^/gm, "  ")}`;
}
