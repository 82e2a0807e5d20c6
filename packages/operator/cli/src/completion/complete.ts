import { homedir } from "node:os";
import { isLabelKey, isLabelValue } from "@ringwall/labels";
import { splitShellWords } from "@ringwall/text-formats/shell-words";
import { isWorkloadId } from "@ringwall/wire";
import { type Argument, type Command, Option } from "commander";
import { globalsOf } from "../globals.ts";
import type { CommandContext } from "../session.ts";
import { type FleetNames, readFleetNames } from "./fleet-names.ts";

/** A word that can stand at the cursor. */
export interface Candidate {
  readonly word: string;
  readonly description?: string;
}

/** Candidates for the word `current`, or `files` if the shell should complete file names. */
export type Completion =
  "files" | { readonly current: string; readonly candidates: readonly Candidate[] };

type ValueKind = "files" | "ids" | "labels" | "keys";

/** What an argument or option takes, by its placeholder in the help: `<id>`, `--repo <path>`. */
const PLACEHOLDERS: readonly (readonly [RegExp, ValueKind])[] = [
  [/[<[](?:files?|paths?|dir|directory|folders?|binary|context)\W/, "files"],
  [/[<[](?:ids?|from|to|dataplane)\W|^mode <selector>/, "ids"],
  [/[<[](?:selector|filter|labels|changes)\W|^workloads <ids>/, "labels"],
  [/<keys>|--group-by </, "keys"],
];

/** The state of a command line before the word under the cursor. */
interface Position {
  readonly command: Command;
  readonly argumentCount: number;
  /** The option whose value comes next, if any. */
  readonly option: Option | undefined;
}

/**
 * Completes a command line that ends at the cursor. Global options on the line, such as
 * `--context`, are stored in `root`, so that names come from the right control plane.
 */
export async function complete(
  context: CommandContext,
  root: Command,
  line: string,
): Promise<Completion> {
  const { words, endsInWord } = splitShellWords(line);
  const current = endsInWord ? (words.at(-1) ?? "") : "";
  const { command, argumentCount, option } = locate(
    root,
    words.slice(1, endsInWord ? -1 : undefined),
  );
  const offer = (candidates: readonly Candidate[]) => ({
    current,
    candidates: candidates.filter(({ word }) => word.startsWith(current)),
  });
  const [, flag, attachedValue] = /^(--[^=]+)=(.*)$/.exec(current) ?? [];
  if (flag === undefined && current.startsWith("-")) return offer(optionCandidates(root, command));
  const { registeredArguments } = command;
  const last = registeredArguments.at(-1);
  const argument = registeredArguments[argumentCount] ?? (last?.variadic ? last : undefined);
  const slot = flag === undefined ? (option ?? argument) : findOption(root, command, flag);
  const kinds = slot === undefined ? [] : kindsOf(command, slot);
  if (kinds.includes("files")) return "files";
  const values = [...(slot?.argChoices ?? [])];
  if (kinds.length > 0) {
    const needsLabels = kinds.some((kind) => kind !== "ids");
    const names = await readFleetNames(context, globalsOf(root), needsLabels);
    values.push(
      ...new Set(kinds.flatMap((kind) => namesOf(kind, names, attachedValue ?? current))),
    );
  }
  const takesCommand = argumentCount === 0 && !(slot instanceof Option);
  return offer([
    ...(takesCommand ? commandCandidates(command) : []),
    ...values.map((value) => ({ word: flag === undefined ? value : `${flag}=${value}` })),
  ]);
}

function locate(root: Command, words: readonly string[]): Position {
  let command = root;
  let argumentCount = 0;
  let option: Option | undefined;
  const takeValue = (value: string) => {
    if (option !== undefined && root.options.includes(option)) {
      root.setOptionValue(option.attributeName(), value.replace(/^~(?=\/)/, homedir()));
    }
    if (!option?.variadic) option = undefined;
  };
  for (const word of words) {
    const subcommand = command.commands.find((each) =>
      [each.name(), ...each.aliases()].includes(word),
    );
    if (/^-./.test(word)) {
      const [flag = "", ...value] = word.split("=");
      const found = findOption(root, command, flag);
      option = found?.required || found?.optional ? found : undefined;
      if (value.length > 0) takeValue(value.join("="));
    } else if (option !== undefined) {
      takeValue(word);
    } else if (subcommand !== undefined && argumentCount === 0) {
      command = subcommand;
    } else if (command !== root || word !== "help") {
      argumentCount += 1;
    }
  }
  return { command, argumentCount, option };
}

function findOption(root: Command, command: Command, flag: string): Option | undefined {
  return [...command.options, ...root.options].find(({ long, short }) =>
    [long, short].includes(flag),
  );
}

function optionCandidates(root: Command, command: Command): Candidate[] {
  const options = [root, command].flatMap((each) => each.createHelp().visibleOptions(each));
  const descriptions = new Map(options.map(({ long, description }) => [long, description]));
  return [...descriptions].flatMap(([word, description]) => (word ? [{ word, description }] : []));
}

function commandCandidates(command: Command): Candidate[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .map((each) => ({
      word: each.name(),
      description: (each.summary() || each.description()).split("\n")[0] ?? "",
    }));
}

function kindsOf(command: Command, slot: Argument | Option): ValueKind[] {
  const usage = slot instanceof Option ? slot.flags : `${command.name()} <${slot.name()}>`;
  return PLACEHOLDERS.filter(([pattern]) => pattern.test(usage)).map(([, kind]) => kind);
}

/** Returns candidates for `typed`. Only valid names are offered, because a shell inserts them. */
function namesOf(kind: ValueKind, { ids, labels }: FleetNames, typed: string): string[] {
  if (kind === "ids") return ids.filter(isWorkloadId);
  // Complete the last term of a selector or list, and after `key=` or `key=a|` its value.
  const key = /([^\s,=!]+)!?=[^\s,=]*$/.exec(typed)?.[1];
  const head = /^.*[\s,=|]/.exec(typed)?.[0] ?? "";
  const found = labels
    .flatMap((each) => Object.entries(each))
    .filter(([name, value]) => isLabelKey(name) && isLabelValue(value))
    .flatMap(([name, value]) => {
      if (key !== undefined) return name === key ? [value] : [];
      return [kind === "keys" ? name : `${name}=`];
    });
  return [...new Set(found)].sort().map((name) => head + name);
}
