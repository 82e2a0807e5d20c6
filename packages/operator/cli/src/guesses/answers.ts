/** Commands that people know from other tools. Each is answered with the command that does its job here. */
import { OperatorError } from "@ringwall/basics/operator-error";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import type { Command } from "commander";
import { commandPath } from "../command-tree.ts";
import { GET_SYNONYMS } from "./synonyms.ts";

/** What the right command is for, and its arguments. */
type Answer = readonly [purpose: string, ...args: string[]];

/** Gets the words after the guess, up to the first option. */
type Guess = (words: readonly string[]) => Answer;

const isFile = (word = "") => /\.(ya?ml|json)$/.test(word);
const files = (words: readonly string[]) => (words.length > 0 ? words : ["FILE"]);

const LISTINGS: readonly string[] = ["services", "containers", ...Object.keys(GET_SYNONYMS)];

/** Returns the subcommand of `get` that a word names. */
function listingOf(word = ""): string | undefined {
  const text = word.toLowerCase();
  return LISTINGS.find(
    (name) => [text, `${text}s`].includes(name) || GET_SYNONYMS[name]?.includes(text),
  );
}

function printDocument(words: readonly string[]): Answer {
  const [kind, ...names] = words;
  const listing = listingOf(kind);
  if (listing === undefined || listing === "workloads") {
    const [id = "WORKLOAD"] = listing === undefined ? words : names;
    return ["to see a workload's rules", "get", "policy", id];
  }
  if (listing === "endpoints") return ["to list endpoints", "get", listing, ...names];
  return ["to print documents, which `apply` takes back", "get", listing, ...names, "-o", "yaml"];
}

function preview([first]: readonly string[]): Answer {
  if (isFile(first)) return ["to see what a file would change", "apply", first ?? "", "--dry-run"];
  return ["to see what a repo would change", "plan", ...(first ? ["--repo", first] : []), "--diff"];
}

function connection(purpose: string): Guess {
  return ([from = "FROM", to = "TO", ...port]) => [purpose, "explain", from, to, ...port];
}

const always =
  (...answer: Answer): Guess =>
  () =>
    answer;

/** Unknown subcommands, by the command that lacks them. */
const GUESSES: Readonly<Record<string, readonly (readonly [words: string, guess: Guess])[]>> = {
  "": [
    ["list ls ps", ([kind]) => ["to list them", "get", listingOf(kind) ?? "workloads"]],
    ["hosts workloads", always("to list them", "get", "workloads")],
    ["rules rulesets", always("to list them", "get", "rulesets")],
    ["describe inspect edit cat", printDocument],
    ["diff preview", preview],
    [
      "validate check",
      (words) => ["to check files", "lint", ...(words.length > 0 ? words : ["repo"])],
    ],
    [
      "create add commit push",
      (words) => ["to commit documents", "apply", ...files(words.filter(isFile))],
    ],
    ["can-i why probe ping", connection("to see whether a connection is allowed")],
    ["allow permit open", connection("to get a draft of the rule, which you then apply")],
    [
      "deny block isolate",
      ([id = "WORKLOAD"]) => [
        "to see what cutting a workload off would do",
        "quarantine",
        id,
        "--dry-run",
      ],
    ],
    ["enforce", ([whom = "SELECTOR"]) => ["to enforce workloads", "mode", whom, "enforced"]],
    [
      "simulate",
      ([whom = "SELECTOR"]) => ["to see what workloads would deny", "mode", whom, "simulation"],
    ],
    [
      "revert undo",
      ([commit]) => [
        "to preview undoing a commit",
        "rollback",
        ...(commit ? ["--commit", commit] : []),
        "--dry-run",
      ],
    ],
    ["log commits", always("to list the commits", "history")],
    ["logs traffic connections", always("to list connections (`history` lists commits)", "flows")],
    ["whoami info health", always("to see who you are, and the fleet's state", "status")],
    ["start up run", always("to run the example", "dev")],
    ["ui web dashboard", always("to open the web console", "console")],
  ],
  get: [
    ["flows traffic", always("to list observed connections", "flows")],
    ["commits history", always("to list the commits", "history")],
    ["status", always("to see the fleet's state", "status")],
    [
      "policies",
      always("to list the rules (`get policy` shows one workload's)", "get", "rulesets"),
    ],
    [
      "pods nodes agents labels all",
      always("to list all workloads, with their labels", "get", "workloads"),
    ],
    ["tokens", always("to list the join tokens", "token", "list")],
  ],
};

/** Commands that take no argument, although people give them one. */
const WITH_ARGUMENT: Readonly<Record<string, Guess>> = {
  plan: preview,
  rollback: ([commit = ""]) => [
    "to preview going back to that commit",
    "rollback",
    "--to",
    commit,
    "--dry-run",
  ],
};

/** Makes a command throw OperatorError `usage` for a guess, with the right command as its hint. */
export function answerGuesses(command: Command): void {
  const path = commandPath(command);
  const guesses = GUESSES[path];
  if (guesses !== undefined) {
    command.on("command:*", ([name = "", ...words]: string[]) => {
      const [, guess] = guesses.find(([names]) => names.split(" ").includes(name)) ?? [];
      if (guess === undefined) return reportUnknownCommand(command);
      throw guessError(`there is no command "${`${path} ${name}`.trim()}"`, guess(words));
    });
  }
  const withArgument = WITH_ARGUMENT[path];
  if (withArgument !== undefined) {
    command.allowExcessArguments().hook("preAction", ({ args }) => {
      if (args.length > 0) throw guessError(`${path} takes no argument`, withArgument(args));
    });
  }
}

function guessError(message: string, [purpose, ...args]: Answer): OperatorError {
  const hint = `${purpose}: ringwall ${args.map(quoteShellWord).join(" ")}`;
  return new OperatorError("usage", message, { hint });
}

/** Commander's own error, with its suggestion for a typo. Its types leave the method out. */
function reportUnknownCommand(command: Command): never {
  return (command as Command & { unknownCommand(): never }).unknownCommand();
}
