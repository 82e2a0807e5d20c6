import { type Command, Option } from "commander";
import { addHiddenNames, commandPath } from "./command-tree.ts";
import { readPositive } from "./read-number.ts";

/** A released name of an option or subcommand. It still works, but the CLI never shows it. */
export interface OldSpelling {
  /** The command that has the option or subcommand. */
  readonly command: string;
  readonly old: string;
  readonly current: string;
  /** Parses the old option's value, if the current option reads its value differently. */
  readonly parse?: (text: string) => unknown;
}

const DAY_MS = 86_400_000;

/** Every option and subcommand that has been renamed. */
export const OLD_SPELLINGS: readonly OldSpelling[] = [
  { command: "matrix", old: "--by", current: "--group-by", parse: String },
  { command: "flows", old: "--group", current: "--group-by" },
  { command: "explain", old: "--expect", current: "--expect-verdict" },
  { command: "rollback", old: "--expect", current: "--expect-unenforced" },
  { command: "accept-state", old: "--expect", current: "--expect-commits" },
  {
    command: "operator add",
    old: "--days",
    current: "--expires",
    parse: (text) => readPositive(text) * DAY_MS,
  },
  { command: "get", old: "service", current: "ports" },
  { command: "get", old: "groups", current: "address-groups" },
  { command: "get", old: "routes", current: "traffic-routes" },
];

/** Makes a command accept its old spellings. Its action sees only the current ones. */
export function acceptOldSpellings(command: Command): void {
  const path = commandPath(command);
  for (const spelling of OLD_SPELLINGS.filter((each) => each.command === path)) {
    const option = command.options.find(({ long }) => long === spelling.current);
    if (option !== undefined) addOldOption(command, option, spelling);
    addHiddenNames(command, spelling.current, [spelling.old]);
  }
}

function addOldOption(command: Command, option: Option, spelling: OldSpelling): void {
  const { old, current, parse = option.parseArg } = spelling;
  const alias = new Option(`${old} <value>`).hideHelp();
  if (option.argChoices !== undefined) alias.choices(option.argChoices);
  if (parse !== undefined) alias.argParser<unknown>(parse);
  command.addOption(alias);
  const given = new Map<Option, unknown>();
  for (const each of [option, alias]) {
    // Runs after commander has parsed the value, and before it checks for missing or conflicting options.
    command.on(`option:${each.name()}`, () => {
      const value: unknown = command.getOptionValue(each.attributeName());
      if (new Set(given.set(each, value).values()).size > 1) {
        command.error(
          `error: ${old} is an old name of ${current}, and their values differ; give only ${current}`,
        );
      }
      command.setOptionValueWithSource(option.attributeName(), value, "cli");
    });
  }
}
