import { join } from "node:path";
import { type FindingLine, OperatorError } from "@ringwall/basics";
import type { Operator, TestedTree } from "@ringwall/client";
import {
  type Content,
  type LiveTrees,
  type Manifest,
  type Profile,
  type Rendered,
  RINGWALL,
  render,
  type Target,
  type Tree,
  withTypeRules,
} from "@ringwall/declared";
import { readRepo, readRepoTarget } from "@ringwall/declared/fs";
import {
  admitTree,
  documentCostFinding,
  downgradeUnlessWritten,
  type Finding,
  hasErrors,
  isDocumentPath,
  type ParsedTree,
  PolicyTree,
  readDocument,
  type TreeFile,
} from "@ringwall/policy";
import type { ChangeContext } from "../context.ts";
import { formatFindingCounts } from "../finding-counts.ts";
import { readOtherOwnersFiles } from "../owners/applied-repos.ts";
import { asOperatorError } from "./failure.ts";
import { missingTargetError } from "./missing-target.ts";
import { overlayWarnings } from "./overlay-warnings.ts";

/** Location of a declared repo and of the target that serves the chosen environment. */
export interface RepoLocation {
  readonly root: string;
  readonly target: Target;
  /** Path of the gateway's folder as shown in findings, with a trailing slash. */
  readonly folder: string;
}

/** A declared repo that was read and rendered without errors. */
export interface DeclaredRepo extends RepoLocation {
  readonly profile: Profile;
  readonly manifest: Manifest;
  readonly tree: Tree;
  readonly rendered: Rendered;
  /** The parsed policy documents. Empty unless the profile is `ringwall`. */
  readonly policy: PolicyTree;
  readonly documents: ParsedTree;
  /** The files of other owners that `policy` and `documents` include. */
  readonly otherFiles: readonly TreeFile[];
  /** The documents' findings, with the severity that they have in new files. */
  readonly findings: readonly Finding[];
  /** Non-fatal validation findings. */
  readonly warnings: readonly FindingLine[];
}

const UNKNOWN_NAMES: ReadonlySet<string> = new Set(["service-unknown", "address-group-unknown"]);

/** Returns the environment given with `--env`. Throws OperatorError `usage` if there is none. */
export function requireEnvironment(context: ChangeContext): string {
  const { environment } = context.globals;
  if (environment !== undefined) return environment;
  throw new OperatorError("usage", "no environment was given", {
    hint: "add --env, for example --env prod",
  });
}

/** Finds the gateway that serves an environment. Undefined if the repo has no such target. */
export async function locateTarget(
  root: string,
  environment: string,
  gateway: string | undefined,
): Promise<RepoLocation | undefined> {
  const target = await asOperatorError("", () => readRepoTarget(root, environment));
  if (target === undefined) return undefined;
  if (gateway !== undefined && gateway !== target.gateway) {
    throw new OperatorError(
      "usage",
      `targets/${environment}.yaml names gateway "${target.gateway}", --gateway is "${gateway}"`,
    );
  }
  return { root, target, folder: folderOf(root, target.gateway) };
}

/** Returns the path of a gateway's folder for display, with a trailing slash. */
export function folderOf(root: string, gateway: string): string {
  return `${join(root, "gateways", gateway)}/`;
}

/**
 * Reads, renders and validates a declared repo. Throws OperatorError `invalid` with all findings.
 * Checks that apply only to new files yield warnings here; see `checkNewFiles`. With `others`, the
 * live documents of other owners count too: `all` of them, or only if the repo `references` one.
 */
export async function readDeclaredRepo(
  context: ChangeContext,
  profile: Profile,
  options: { readonly repo: string; readonly gateway?: string },
  others?: "references" | "all",
): Promise<DeclaredRepo> {
  const environment = requireEnvironment(context);
  const place = await locateTarget(options.repo, environment, options.gateway);
  if (place === undefined) {
    const hint = "select the repo with --repo, or create one with `ringwall init` or `pull`";
    throw await missingTargetError(options.repo, environment, hint);
  }
  const progress = context.progress();
  const { root, target, folder } = place;
  const { manifest, tree } = await asOperatorError(folder, () =>
    readRepo(root, target, (files) => progress.show("reading the repo", files), profile),
  );
  progress.clear();
  if (manifest === undefined) {
    throw new OperatorError("invalid", `${folder}manifest.yaml does not exist`, {
      hint: "write one, or generate it with `ringwall pull`",
    });
  }
  const rendered = await asOperatorError(folder, () =>
    render({ ...target, profile, manifest, environment, tree }),
  );
  const policy = new PolicyTree();
  for (const { layer, path, text } of profile === RINGWALL ? treeFiles(rendered.layers) : []) {
    policy.put(layer, path, text);
  }
  let documents = policy.effective();
  let findings = admitTree(documents, Date.now());
  const needsOthers = others === "all" || findings.some(({ rule }) => UNKNOWN_NAMES.has(rule));
  let otherFiles: readonly TreeFile[] = [];
  const operator =
    others !== undefined && needsOthers ? await connectIfConfigured(context) : undefined;
  if (operator !== undefined) {
    otherFiles = await readOtherOwnersFiles(operator, target.gateway, rendered.layers);
    for (const { layer, path, text } of otherFiles) policy.put(layer, path, text);
    documents = policy.effective();
    // Findings in other repos' files are for their owners.
    findings = admitTree(documents, Date.now()).filter(
      ({ file }) => !file || rendered.sources.has(file),
    );
  }
  const downgraded = downgradeUnlessWritten(findings);
  if (hasErrors(downgraded)) throw invalidRepoError(locateFindings(findings, rendered, folder));
  return {
    ...place,
    profile: withTypeRules(profile, manifest),
    manifest,
    tree,
    rendered,
    policy,
    documents,
    otherFiles,
    findings,
    warnings: [
      ...(await overlayWarnings(root, target.gateway)),
      ...locateFindings(downgraded, rendered, folder),
    ],
  };
}

/** Without a control plane, an unknown name is reported as the repo's own error. */
function connectIfConfigured(context: ChangeContext): Promise<Operator | undefined> {
  return context.operator().catch((error: unknown) => {
    if (error instanceof OperatorError && error.code === "usage") return undefined;
    throw error;
  });
}

/**
 * Applies the stricter checks for new and changed files, as the version-keeper does. `live` has the
 * stored files, which are exempt. Throws OperatorError `invalid`.
 */
export function checkNewFiles({ findings, rendered, folder }: DeclaredRepo, live: LiveTrees): void {
  const written = new Set<string>();
  const refusals: Finding[] = [];
  for (const layer of ["core", "environment"] as const) {
    for (const [path, content] of rendered.layers[layer]) {
      if (!isDocumentPath(path) || live[layer].get(path)?.sha256 === content.sha256) continue;
      written.add(`${layer}/${path}`);
      const finding = documentCostFinding(content.text() ?? "", `${layer}/${path}`);
      if (finding !== undefined) refusals.push(finding);
      else if (layer === "core" && rendered.layers.environment.has(path)) {
        refusals.push(...secretFindings(content.text() ?? "", `${layer}/${path}`));
      }
    }
  }
  const all = [...refusals, ...downgradeUnlessWritten(findings, written)];
  if (hasErrors(all)) throw invalidRepoError(locateFindings(all, rendered, folder));
}

/** An overridden file need not be valid, but it is uploaded, so it must not hold a sink's secret. */
function secretFindings(text: string, file: string): Finding[] {
  return readDocument(text, file).findings.filter(({ rule }) => rule === "url");
}

/**
 * Applies the stricter checks for commands that do not read the live tree, and so cannot tell which
 * files are new. `ports: []` stays a warning, because these commands have always accepted it.
 * Throws OperatorError `invalid`.
 */
export function checkAllFiles(repo: DeclaredRepo): DeclaredRepo {
  const { findings, rendered, folder } = repo;
  if (hasErrors(findings.filter(({ rule }) => rule !== "ports-empty"))) {
    throw invalidRepoError(locateFindings(findings, rendered, folder));
  }
  return repo;
}

function invalidRepoError(findings: readonly FindingLine[]): OperatorError {
  const message = `the configuration is invalid: ${formatFindingCounts(findings)}`;
  return new OperatorError("invalid", message, { findings });
}

/** Adapts a declared repo as input for running its connection tests. */
export function testedRepo({ documents, rendered, folder }: DeclaredRepo): TestedTree {
  return { documents, locate: (findings) => locateFindings(findings, rendered, folder) };
}

/** Lists the files of both layers with their text. */
export function treeFiles(trees: LiveTrees): TreeFile[] {
  return (["core", "environment"] as const).flatMap((layer) =>
    Array.from(trees[layer], ([path, content]) => ({ layer, path, text: content.text() ?? "" })),
  );
}

/** Maps findings from rendered paths back to the repo's source files. */
function locateFindings(
  findings: readonly Finding[],
  rendered: Rendered,
  folder: string,
): FindingLine[] {
  return findings.map(({ file, line, path, rule, message, warning }) => {
    const source = file === undefined ? undefined : rendered.sources.get(file);
    return {
      file: source === undefined ? (file ?? "") : `${folder}${source}`,
      line: line ?? 0,
      path,
      rule,
      message,
      warning: warning === true,
    };
  });
}

/** Indexes file contents by digest, so that identical live files need not be downloaded. */
export function contentsByDigest(...trees: readonly Tree[]): Map<string, Content> {
  const contents = new Map<string, Content>();
  for (const tree of trees) {
    for (const content of tree.values()) contents.set(content.sha256, content);
  }
  return contents;
}
