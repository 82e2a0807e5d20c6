import { lstat, mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf, OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { environmentProblem } from "@ringwall/declared";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { Command } from "commander";
import { gatewayNameProblem } from "../declared/options.ts";
import { starterRepo } from "../declared/starter-repo.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { commandName } from "./dev/command-name.ts";

const COLUMNS = 80;

/** `ringwall init`: writes a minimal declared repo. */
export function initCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Writes a declared repo with one ruleset, one connection test and a schema for editors. " +
        "The repo is for the environment in --env, or for prod.\nNothing is overwritten, and no " +
        "control plane is needed.",
    )
    .argument("[dir]", "folder to write to; created if it is missing", ".")
    .option("--gateway <name>", "folder to create below gateways/", "main")
    .action((root: string, options: { readonly gateway: string }, command: Command) =>
      withSession(context, command, (session) => init(session, root, options.gateway)),
    );
}

async function init({ globals, out }: Session, root: string, gateway: string): Promise<void> {
  const { environment = "prod" } = globals;
  const problem = environmentProblem(environment) ?? gatewayNameProblem(gateway);
  if (problem !== undefined) throw new OperatorError("usage", problem);
  if (root === "") throw new OperatorError("usage", "the folder's name is empty");
  const repo = starterRepo(gateway, environment);
  await writeNewFiles(root, repo);
  const files = [...repo.keys()];
  out.result({ repo: root, gateway, environment, files }, () => [
    `Created ${count(files.length, "file")}:`,
    ...files.map((path) => `  ${path}`),
    "",
    "Put your workloads' labels in the ruleset and the test. Then run:",
    ...["plan --flows", "apply", "test"].flatMap((each) => commandLines(each, root, environment)),
  ]);
}

/** Writes all files or none. Refuses if one of their top-level files or folders exists. */
async function writeNewFiles(root: string, files: ReadonlyMap<string, string>): Promise<void> {
  const entryOf = (name: string) => join(root, name.split("/")[0] ?? "");
  for (const entry of [...files.keys()].map(entryOf)) {
    // If the entry cannot be inspected, the write below reports the cause.
    if ((await lstat(entry).catch(() => undefined)) === undefined) continue;
    throw new OperatorError("usage", `${entry} already exists; nothing was written`, {
      hint: "choose another folder: ringwall init DIR",
    });
  }
  const created = new Set<string>();
  try {
    await mkdir(root, { recursive: true });
    for (const [name, text] of files) {
      const path = join(root, name);
      const entry = entryOf(name);
      if (!created.has(entry)) {
        // Both calls fail if the entry has appeared since the check.
        await (entry === path ? writeFile(entry, "", { flag: "wx" }) : mkdir(entry));
        created.add(entry);
      }
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, text);
    }
  } catch (error) {
    for (const path of created) await rm(path, { recursive: true, force: true });
    throw new OperatorError("usage", `cannot create a repo in ${root}: ${messageOf(error)}`, {
      hint: "choose a folder that you can write to",
    });
  }
}

/** Formats a command for the new repo, with a continuation line if it is too long. */
function commandLines(command: string, root: string, environment: string): string[] {
  const start = `  ${commandName()} ${command} --env ${quoteShellWord(environment)}`;
  const repo = `--repo ${quoteShellWord(root)}`;
  return start.length + repo.length < COLUMNS
    ? [`${start} ${repo}`]
    : [`${start} \\`, `    ${repo}`];
}
