import { lstat, mkdir, rm, writeFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { messageOf, OperatorError } from "@ringwall/basics";
import { listTargets, locateTarget } from "@ringwall/changes";
import { count } from "@ringwall/client";
import { environmentProblem, MANIFEST_FILE } from "@ringwall/declared";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { Command } from "commander";
import { gatewayNameProblem } from "../../declared/options.ts";
import {
  DEFAULT_GATEWAY,
  starterGateway,
  starterRepo,
  targetFile,
} from "../../declared/starter-repo.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commandName } from "../try/dev/command-name.ts";

const COLUMNS = 80;

/** The text of each file, by its path in the repo. */
type Files = ReadonlyMap<string, string>;

/** `ringwall init`: writes a minimal declared repo, or adds an environment to one. */
export function initCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Writes a declared repo with one ruleset, one connection test and a schema for editors. " +
        "The repo is for the environment in --env, or for prod. If the folder is a repo " +
        "already, it adds the environment in --env.\nNothing is overwritten, and no " +
        "control plane is needed.",
    )
    .argument("[dir]", "folder to write to; created if it is missing", ".")
    .option(
      "--gateway <name>",
      "folder below gateways/, which names the repo on a shared control plane " +
        "(default: the repo's only one, or the name of dir)",
    )
    .action((root: string, options: { readonly gateway?: string }, command: Command) =>
      withSession(context, command, (session) => init(session, root, options.gateway)),
    );
}

async function init(
  { globals, out }: Session,
  root: string,
  given: string | undefined,
): Promise<void> {
  const { environment = "prod" } = globals;
  const problem = environmentProblem(environment) ?? gatewayNameProblem(given ?? DEFAULT_GATEWAY);
  if (problem !== undefined) throw new OperatorError("usage", problem);
  if (root === "") throw new OperatorError("usage", "the folder's name is empty");
  const targets = await listTargets(root);
  if (targets.length > 0 && (globals.environment === undefined || targets.includes(environment))) {
    throw new OperatorError(
      "usage",
      `${root} is already a repo for ${targets.join(", ")}; nothing was written`,
      {
        hint: "to add an environment, name a new one with --env",
      },
    );
  }
  const gateway = given ?? (await onlyGateway(root, targets));
  const repo = await (targets.length === 0 ? newRepo : newEnvironment)(root, gateway, environment);
  await writeNewFiles(root, repo);
  const files = [...repo.keys()];
  const hasExample = repo.has(`gateways/${gateway}/${MANIFEST_FILE}`);
  out.result({ repo: root, gateway, environment, files }, () => [
    `Created ${count(files.length, "file")}:`,
    ...fileLines(files, `gateways/${gateway}/`),
    "",
    hasExample
      ? "Put your workloads' labels in the ruleset and the test. Then run:"
      : "The environment gets the shared documents, and those in its overlay. Run:",
    ...["plan --flows", "apply", "test --rules-only"].flatMap((each) =>
      commandLines(each, root, environment),
    ),
  ]);
}

/** Returns the gateway that all targets name, or the name of the folder if there are no targets. */
async function onlyGateway(root: string, targets: readonly string[]): Promise<string> {
  const places = await Promise.all(targets.map((name) => locateTarget(root, name, undefined)));
  const names = [...new Set(places.flatMap((place) => place?.target.gateway ?? []))];
  if (names.length <= 1) return names[0] ?? nameOfFolder(root);
  throw new OperatorError("usage", `${root} has the gateways ${names.join(", ")}`, {
    hint: "choose one with --gateway",
  });
}

/** Two repos of one control plane need different names, and their folders usually have them. */
function nameOfFolder(root: string): string {
  const name = basename(resolve(root))
    .replace(/[^A-Za-z0-9_.-]+/g, "-")
    .replace(/^[.-]+|[.-]+$/g, "");
  return name === "" ? DEFAULT_GATEWAY : name;
}

/** Returns the files of a new repo. Refuses if one of their top-level files or folders exists. */
async function newRepo(root: string, gateway: string, environment: string): Promise<Files> {
  const files = starterRepo(gateway, environment);
  for (const entry of [...files.keys()].map((name) => join(root, name.split("/")[0] ?? ""))) {
    if (!(await exists(entry))) continue;
    throw new OperatorError("usage", `${entry} already exists; nothing was written`, {
      hint: "choose another folder: ringwall init DIR",
    });
  }
  return files;
}

/** Returns the files that an existing repo lacks for an environment. The target comes last. */
async function newEnvironment(root: string, gateway: string, environment: string): Promise<Files> {
  const overlay = `gateways/${gateway}/modes/${environment}`;
  const hasGateway = await exists(join(root, "gateways", gateway));
  const files = new Map(hasGateway ? [] : starterGateway(gateway));
  if (!(await exists(join(root, overlay)))) files.set(`${overlay}/resources/.gitkeep`, "");
  return files.set(...targetFile(gateway, environment));
}

/** If the entry cannot be inspected, writing it reports the cause. */
async function exists(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => undefined)) !== undefined;
}

/** Writes all files or none, and overwrites nothing. */
async function writeNewFiles(root: string, files: Files): Promise<void> {
  const created = new Set<string>();
  try {
    await mkdir(root, { recursive: true });
    for (const [name, text] of files) {
      const path = join(root, name);
      // A recursive mkdir that fails halfway would not say what it has created.
      let folder = root;
      for (const part of name.split("/").slice(0, -1)) {
        folder = join(folder, part);
        if (await exists(folder)) continue;
        await mkdir(folder);
        created.add(folder);
      }
      await writeFile(path, "", { flag: "wx" });
      created.add(path);
      await writeFile(path, text);
    }
  } catch (error) {
    for (const path of created) await rm(path, { recursive: true, force: true });
    throw new OperatorError("usage", `cannot write to ${root}: ${messageOf(error)}`, {
      hint: "choose a folder that you can write to",
    });
  }
}

/** Lists the files below `folder` under its name, which keeps their lines short. */
function fileLines(files: readonly string[], folder: string): string[] {
  const inside = files.filter((path) => path.startsWith(folder));
  return [
    ...files.filter((path) => !inside.includes(path)).map((path) => `  ${path}`),
    ...(inside.length === 0 ? [] : [`  ${folder}`]),
    ...inside.map((path) => `    ${path.slice(folder.length)}`),
  ];
}

/** Formats a command for the new repo, with a continuation line if it is too long. */
function commandLines(command: string, root: string, environment: string): string[] {
  const start = `  ${commandName()} ${command} --env ${quoteShellWord(environment)}`;
  const repo = `--repo ${quoteShellWord(root)}`;
  return start.length + repo.length < COLUMNS
    ? [`${start} ${repo}`]
    : [`${start} \\`, `    ${repo}`];
}
