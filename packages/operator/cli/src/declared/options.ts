import { OperatorError } from "@ringwall/basics";
import type { ChosenProfile } from "@ringwall/changes";
import { IGNITION, PROFILES, type Profile } from "@ringwall/declared";
import { type Command, Option } from "commander";

/** Options of every command that works on a declared repo. */
export interface RepoOptions {
  readonly repo: string;
  readonly gateway?: string;
  readonly profile: string;
  readonly dataDir?: string;
}

/** Adds `--repo`, `--gateway`, `--profile` and `--data-dir`. */
export function addRepoOptions(command: Command): Command {
  return command
    .option("--repo <path>", "declared repo, with targets/ and gateways/", ".")
    .addOption(gatewayOption())
    .addOption(profileOption())
    .addOption(dataDirectoryOption());
}

/** `--gateway`. */
export function gatewayOption(): Option {
  return new Option("--gateway <name>", "folder below gateways/ (default: the target's gateway)");
}

/** Returns why `--gateway` cannot name a new folder, or undefined if it can. */
export function gatewayNameProblem(name: string): string | undefined {
  return /^[A-Za-z0-9_][A-Za-z0-9_.-]*$/.test(name)
    ? undefined
    : `--gateway "${name}" is not a valid folder name: use letters, digits, _ . and -`;
}

/** `--profile`. */
export function profileOption(): Option {
  return new Option(
    "--profile <name>",
    "kind of system to configure: Ringwall or an Ignition gateway",
  )
    .choices([...PROFILES.keys()])
    .default("ringwall");
}

/** `--data-dir`. */
export function dataDirectoryOption(): Option {
  return new Option("--data-dir <path>", "data directory of the gateway (profile ignition)");
}

/** Adds `--plan-sha256`, `--allow-destructive` and `--allow-drift`. */
export function addGateOptions(command: Command): Command {
  return command
    .option(
      "--plan-sha256 <digest>",
      "apply only if the plan still has this digest, which `plan --diff` shows",
    )
    .option("--allow-destructive", "allow deleting files that are no longer declared")
    .option("--allow-drift <reason>", "allow overwriting live changes; the reason is recorded");
}

/** `--prune`. */
export function pruneOption(): Option {
  return new Option(
    "--prune",
    "also delete the live documents that no repo declares and no other team owns",
  );
}

/** `--undo`: names the commits that applying a stale checkout is allowed to revert. */
export function undoOption(): Option {
  return new Option(
    "--undo <commits...>",
    "numbers of live commits that your Git checkout lacks and that may be undone",
  );
}

/** Reads `--profile` and `--data-dir`. Throws OperatorError `usage` for an invalid combination. */
export function chooseProfile(options: Pick<RepoOptions, "profile" | "dataDir">): ChosenProfile {
  const profile = requireProfile(options.profile);
  if (profile !== IGNITION) {
    if (options.dataDir !== undefined) {
      throw new OperatorError("usage", `--data-dir requires --profile ignition`);
    }
    return { kind: "ringwall", profile };
  }
  if (options.dataDir === undefined) {
    throw new OperatorError(
      "usage",
      "--profile ignition needs --data-dir, the gateway's data directory",
    );
  }
  return { kind: "ignition", profile, dataDirectory: options.dataDir.replace(/(.)\/+$/, "$1") };
}

/** Looks up a profile by name. Throws OperatorError `usage` if it is unknown. */
export function requireProfile(name: string): Profile {
  const profile = PROFILES.get(name);
  if (profile !== undefined) return profile;
  throw new OperatorError("usage", `unknown profile "${name}"; use one of ${[...PROFILES.keys()]}`);
}
