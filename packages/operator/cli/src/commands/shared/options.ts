import { parseDuration, readSelector } from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import { type Command, InvalidArgumentError, Option } from "commander";
import { readCount } from "../../read-number.ts";

export { readCount, readPositive } from "../../read-number.ts";

/** Parses a port number from `least` to 65535. */
export function readPort(text: string, least: 0 | 1): number {
  const port = Number(text);
  if (!/^\d{1,5}$/.test(text) || port < least || port > 65_535) {
    throw new InvalidArgumentError(`Write a port from ${least} to 65535.`);
  }
  return port;
}

/** Parses a positive number of seconds, at most 86400. */
export function readSeconds(text: string): number {
  const seconds = Number(text);
  if (!/^\d+(\.\d+)?$/.test(text) || seconds <= 0 || seconds > 86_400) {
    throw new InvalidArgumentError("Write seconds, more than 0 and at most 86400.");
  }
  return seconds;
}

/** Parses a duration such as 90s, 30m, 24h or 7d into milliseconds. */
export function readDuration(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs === undefined)
    throw new InvalidArgumentError("Write a time: 90s, 30m, 24h or 7d.");
  return durationMs;
}

/** `--author`: a name to record next to the identity that signs the change. */
export function authorOption(): Option {
  return new Option(
    "--author <name>",
    "on whose behalf you act; recorded next to your own name, and not verified",
  ).env("RINGWALL_AUTHOR");
}

/** `--expect-closed`: confirms how many workloads become enforced with no inbound rule. */
function expectClosedOption(): Option {
  return new Option(
    "--expect-closed <count>",
    "number of workloads that become enforced with no inbound rule; required if there are any",
  ).argParser(readCount);
}

/** `--expect-frozen`: confirms how many agents do not support a change. */
function expectFrozenOption(): Option {
  return new Option(
    "--expect-frozen <count>",
    "number of agents that do not support this change, and then get no updates; required if there are any",
  ).argParser(readCount);
}

/** `--confirm-within`: rolls the commit back automatically unless it is confirmed in time. */
function confirmWithinOption(): Option {
  return new Option(
    "--confirm-within <time>",
    "roll back after this time, for example 10m, unless you run `ringwall confirm`",
  ).argParser(readDuration);
}

/** `--estate`: reads an exported fleet snapshot instead of the control plane. */
export function estateOption(): Option {
  return new Option(
    "--estate <file>",
    "use a file from `ringwall get workloads --export` instead of the control plane",
  );
}

/** `--override`: commits despite failed connection tests or denied observed flows. */
function overrideOption(): Option {
  return new Option(
    "--override <why>",
    "commit even if connection tests fail or observed flows may be denied; the reason is recorded in the history",
  );
}

/** `--owner`: names the repos and scopes whose documents a command may change besides its own. */
export function ownerOption(
  description = "another repo or scope whose documents this may change or take over; repeatable",
): Option {
  return new Option("--owner <name>", description).argParser(
    (text, earlier: readonly string[] | undefined) => [
      ...(earlier ?? []),
      // A scope is known by its selector in canonical form.
      text.includes("=") ? formatSelector(readSelector(text)) : text,
    ],
  );
}

/** `--wait [seconds]`: how long to wait for the hosts. */
export function waitOption(): Option {
  return new Option(
    "--wait [seconds]",
    "how long to wait until the change is in force, before listing the hosts that lack it and " +
      "exiting with 7 (default: 30)",
  ).argParser((text) => {
    if (/^[\d.-]+[a-z]?$/.test(text)) return readSeconds(text);
    throw new InvalidArgumentError("Write seconds, or put --wait after the other arguments.");
  });
}

/** `--wait` and `--no-wait`: the seconds, true or undefined for the default time, or false. */
export interface WaitOptions {
  readonly wait?: number | boolean;
}

/** Adds `--wait [seconds]` and `--no-wait` to a command that changes what hosts enforce. */
export function addWaitOptions(command: Command): Command {
  return command
    .addOption(waitOption())
    .option("--no-wait", "exit as soon as the change is stored, even if no host has it");
}

/** `--message`: the message of a commit. */
export function messageOption(description = "commit message"): Option {
  return new Option("-m, --message <text>", description);
}

interface CommitOptionChoice {
  /** What `--dry-run` does in this command. */
  readonly dryRun?: string;
  /** What `--message` means in this command. */
  readonly message?: string;
  /** Options that would do nothing in this command. */
  readonly without?: readonly (
    | "--expect-closed"
    | "--expect-frozen"
    | "--confirm-within"
    | "--owner"
  )[];
}

/** Adds the options that the commands which commit have in common. */
export function addCommitOptions(
  command: Command,
  {
    dryRun = "validate and preview the connection changes",
    message,
    without = [],
  }: CommitOptionChoice = {},
): Command {
  const options = [
    messageOption(message),
    new Option("--dry-run", dryRun),
    expectClosedOption(),
    expectFrozenOption(),
    authorOption(),
    ownerOption(),
    overrideOption(),
    confirmWithinOption(),
  ];
  for (const option of options)
    if (!without.some((flag) => flag === option.long)) command.addOption(option);
  return addWaitOptions(command);
}

/** The options of a command that writes to the registry. */
export interface RegistryOptions extends WaitOptions {
  readonly override?: string;
}

/** Adds `--override`, `--wait` and `--no-wait` to a command that writes to the registry. */
export function addRegistryOptions(command: Command): Command {
  const help =
    "go ahead even if a connection test fails or recorded traffic is cut; the reason is audited";
  return addWaitOptions(command.option("--override <reason>", help));
}
