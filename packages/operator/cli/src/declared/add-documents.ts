/** Writes generated documents into a repo, so that they are reviewed before they are live. */
import { abbreviateLines, OperatorError } from "@ringwall/basics";
import {
  asOperatorError,
  checkNewFiles,
  type DeclaredRepo,
  readDeclaredRepo,
  treeFiles,
} from "@ringwall/changes";
import { count } from "@ringwall/client";
import { Content, orderedTree, RINGWALL, render, typeOf } from "@ringwall/declared";
import { writeRepoFiles } from "@ringwall/declared/fs";
import { admitTree, documentPath, type RulesetSpec, readTree } from "@ringwall/policy";
import { type Command, Option } from "commander";
import { stopIfInterrupted } from "../connection/interruption.ts";
import type { Session } from "../session.ts";
import { gatewayOption } from "./options.ts";

const PATHS_SHOWN = 20;

/** The options of a command that can write into a repo. */
export interface OutputRepoOptions {
  readonly repo?: string;
  readonly gateway?: string;
}

/** A generated document. */
export interface NewDocument {
  /** Its path in a layer. */
  readonly path: string;
  readonly text: string;
}

/** The files that `addDocuments` wrote, and the number of documents that the repo already had. */
export interface WrittenFiles {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly same: number;
}

/** Adds `--repo` and `--gateway`. `conflicts` names the options that exclude them. */
export function addOutputRepoOptions(command: Command, ...conflicts: string[]): Command {
  const help = "write the documents into this declared repo, for the environment in --env";
  return command
    .addOption(new Option("--repo <path>", help).conflicts(conflicts))
    .addOption(gatewayOption());
}

/** Reads the repo of `--repo`, or returns undefined without that option. Throws OperatorError. */
export async function readOutputRepo(
  session: Session,
  { repo, gateway }: OutputRepoOptions,
): Promise<DeclaredRepo | undefined> {
  if (repo === "") throw new OperatorError("usage", "--repo is empty");
  if (repo !== undefined)
    return readDeclaredRepo(
      session,
      RINGWALL,
      { repo, ...(gateway !== undefined && { gateway }) },
      "references",
    );
  if (gateway !== undefined) throw new OperatorError("usage", "--gateway requires --repo");
  return undefined;
}

/** Makes one document of each ruleset. */
export function rulesetDocuments(
  rulesets: readonly RulesetSpec[],
  textOf: (ruleset: RulesetSpec) => string,
): NewDocument[] {
  return rulesets.map((each) => ({ path: documentPath("Ruleset", each.name), text: textOf(each) }));
}

/**
 * Writes all documents or none. They go into the environment's overlay, because they describe that
 * environment's workloads. Throws OperatorError `refused` if one would hide a file of the base, or
 * change a file without `replace`, and `invalid` if the repo would become invalid. `replace` is
 * undefined for a command without that option.
 */
export async function addDocuments(
  session: Session,
  repo: DeclaredRepo,
  documents: readonly NewDocument[],
  replace?: boolean,
): Promise<WrittenFiles> {
  const { root, folder, target, manifest, tree } = repo;
  const files = placeDocuments(repo, documents, replace);
  const rendered = await asOperatorError(folder, () =>
    render({
      ...target,
      profile: RINGWALL,
      manifest,
      tree: orderedTree(new Map([...tree, ...files])),
    }),
  );
  const findings = admitTree(readTree([...treeFiles(rendered.layers), ...repo.otherFiles]));
  checkNewFiles({ ...repo, rendered, findings }, repo.rendered.layers);
  await stopIfInterrupted(session.interrupted);
  if (files.size > 0)
    await asOperatorError(folder, () => writeRepoFiles(root, target.gateway, files));
  const sources = [...files.keys()];
  return {
    added: sources.filter((source) => !tree.has(source)).map((source) => `${folder}${source}`),
    changed: sources.filter((source) => tree.has(source)).map((source) => `${folder}${source}`),
    same: documents.length - files.size,
  };
}

/** Returns the files to write, by their path in the gateway's folder. */
function placeDocuments(
  { folder, target, manifest, rendered }: DeclaredRepo,
  documents: readonly NewDocument[],
  replace: boolean | undefined,
): Map<string, Content> {
  const files = new Map<string, Content>();
  const fixed: string[] = [];
  const differing: string[] = [];
  for (const { path, text } of documents) {
    const type = typeOf(path) ?? "";
    if (!manifest.types.includes(type)) {
      throw new OperatorError("refused", `the repo does not manage ${type}; nothing was written`, {
        hint: `add it to the types in ${folder}manifest.yaml`,
      });
    }
    if (rendered.tree.get(path)?.text()?.replaceAll("\r\n", "\n") === text.replaceAll("\r\n", "\n"))
      continue;
    const own = rendered.sources.get(`environment/${path}`);
    const source = own ?? rendered.sources.get(`core/${path}`);
    // Other environments share the base, and a JSON file cannot hold the new YAML.
    if (source !== undefined && (own === undefined || /\.json$/i.test(own))) fixed.push(source);
    else if (own !== undefined && replace !== true) differing.push(own);
    else files.set(own ?? `modes/${target.environment}/resources/${path}`, Content.ofText(text));
  }
  const conflicts = fixed.length > 0 ? fixed : differing;
  if (conflicts.length === 0) return files;
  const message = `the repo has another version of ${count(conflicts.length, "document")}; nothing was written`;
  throw new OperatorError("refused", message, {
    lines: firstPaths(conflicts.map((source) => `${folder}${source}`)),
    hint:
      fixed.length === 0 && replace === false
        ? "add --replace to change those files"
        : "remove those files, or omit --repo and merge the output by hand",
  });
}

/** Formats the result of `addDocuments`. */
export function writtenLines({ added, changed, same }: WrittenFiles): string[] {
  return [
    ...firstPaths(added.map((path) => `+ ${path}`)),
    ...firstPaths(changed.map((path) => `~ ${path}`)),
    `${added.length} added, ${changed.length} changed, ${same} the same`,
    "nothing was committed; review the files, then run `ringwall plan --flows`",
  ];
}

function firstPaths(lines: readonly string[]): string[] {
  return abbreviateLines(lines, PATHS_SHOWN);
}
