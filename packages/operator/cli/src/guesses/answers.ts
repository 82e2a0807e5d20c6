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

type Guesses = readonly (readonly [words: string, guess: Guess])[];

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

function preview([first, second]: readonly string[]): Answer {
  if (/^\d+$/.test(first ?? ""))
    return ["to see what a commit changed", "show", second ?? `${first}`];
  if (isFile(first)) return ["to see what a file would change", "apply", first ?? "", "--dry-run"];
  return ["to see what a repo would change", "plan", ...(first ? ["--repo", first] : []), "--diff"];
}

function connection(purpose: string): Guess {
  return ([from = "FROM", to = "TO", ...port]) => [purpose, "explain", from, to, ...port];
}

function retire([id = "WORKLOAD"]: readonly string[]): Answer {
  return ["to retire a host", "workload", "deregister", id];
}

/** Gets the guessed option and the words after it. */
function sharedToken(words: readonly string[]): Answer {
  const lifetime = /--ttl[= ](\S+)/.exec(words.join(" "))?.[1] ?? "30d";
  const kind = words.includes("--ephemeral") ? ["--disposable"] : [];
  const limits = ["--uses", "100", "--expires", lifetime, ...kind];
  return ["to create a token for many hosts", "token", "create", "--ids", "web-*", ...limits];
}

const always =
  (...answer: Answer): Guess =>
  () =>
    answer;

/** Unknown subcommands, by the command that lacks them. */
const GUESSES: Readonly<Record<string, Guesses>> = {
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
    ["permit open", connection("to get a draft of the rule, which you then apply")],
    [
      "grant",
      ([from = "FROM", to = "TO:PORT"]) => [
        "to preview access for two hours",
        "allow",
        from,
        to,
        "--for",
        "2h",
        "-m",
        "WHY",
        "--dry-run",
      ],
    ],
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
  agent: [
    [
      "uninstall remove disable stop",
      always("to take this host's rules away, after you stop its agent", "agent", "down"),
    ],
    ["leave", retire],
  ],
  workload: [["delete remove rm retire", retire]],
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

/** Unknown options, by their command. */
const OPTION_GUESSES: typeof GUESSES = {
  flows: [
    ["--denied --dropped --blocked", always("to list what rules deny", "flows", "--not-allowed")],
  ],
  "get rulesets": [
    ["--unused", always("to list the rules that no flow has used", "flows", "--unused-rules")],
  ],
  "token create": [["--reusable --ttl --ephemeral", sharedToken]],
};

/** Values that a command's first argument does not take. */
const ARGUMENT_GUESSES: typeof GUESSES = {
  delete: [["host hosts workload workloads agent node", retire]],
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
      const guess = findGuess(guesses, name);
      if (guess === undefined) return reportUnknownCommand(command);
      throw guessError(`there is no command "${`${path} ${name}`.trim()}"`, guess(words));
    });
  }
  answerOptions(command, OPTION_GUESSES[path]);
  answerArgument(command, ARGUMENT_GUESSES[path]);
  const withArgument = WITH_ARGUMENT[path];
  if (withArgument !== undefined) {
    command.allowExcessArguments().hook("preAction", ({ args }) => {
      if (args.length > 0) throw guessError(`${path} takes no argument`, withArgument(args));
    });
  }
}

function findGuess(guesses: Guesses, word: string): Guess | undefined {
  return guesses.find(([words]) => words.split(" ").includes(word))?.[1];
}

/** Commander has no event for an unknown option, and its types leave the method out. */
function answerOptions(command: Command, guesses: Guesses | undefined): void {
  if (guesses === undefined) return;
  const reporter = command as Command & { unknownOption(flag: string): void };
  const report = reporter.unknownOption.bind(command);
  reporter.unknownOption = (text) => {
    const [flag = ""] = text.split("=");
    const guess = findGuess(guesses, flag);
    if (guess === undefined) return report(text);
    throw guessError(`${commandPath(command)} has no option ${flag}`, guess(command.args));
  };
}

function answerArgument(command: Command, guesses: Guesses | undefined): void {
  const [argument] = command.registeredArguments;
  const parse = argument?.parseArg;
  if (guesses === undefined || parse === undefined) return;
  argument?.argParser<unknown>((text, earlier) => {
    const guess = findGuess(guesses, text.toLowerCase());
    if (guess === undefined) return parse(text, earlier);
    throw guessError(`${commandPath(command)} takes no "${text}"`, guess(command.args.slice(1)));
  });
}

function guessError(message: string, [purpose, ...args]: Answer): OperatorError {
  const hint = `${purpose}: ringwall ${args.map(quoteShellWord).join(" ")}`;
  return new OperatorError("usage", message, { hint });
}

/** Commander's own error, with its suggestion for a typo. Its types leave the method out. */
function reportUnknownCommand(command: Command): never {
  return (command as Command & { unknownCommand(): never }).unknownCommand();
}
