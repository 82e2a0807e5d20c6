import { existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { OperatorError } from "@ringwall/basics";
import {
  Content,
  DeclaredError,
  DOCUMENT_EXTENSION,
  isSidecarName,
  lineEndForms,
  readTarget,
  type Target,
} from "@ringwall/declared";
import { DocumentHistory } from "./document-history.ts";
import { git, NO_EXIT } from "./git.ts";

const DIRTY = "-dirty";
const MAX_SUBJECT_LENGTH = 200;

/** A Git checkout that documents are applied from. */
export class Checkout {
  readonly #root: string;
  /** The HEAD commit, with the suffix `-dirty` if the documents have uncommitted changes. */
  readonly revision: string;
  readonly #contained = new Map<string, Promise<boolean>>();

  private constructor(root: string, revision: string) {
    this.#root = root;
    this.revision = revision;
  }

  /**
   * Returns the checkout that contains all `paths`, or undefined if there is none or it has no
   * commit. Throws OperatorError `usage` if Git finds a repository but cannot read it, because staleness
   * cannot be checked without its history.
   */
  static async of(paths: readonly string[]): Promise<Checkout | undefined> {
    const roots = new Set<string>();
    for (const path of paths) {
      const isFolder = (await stat(path)).isDirectory();
      const place = resolve(isFolder ? path : dirname(path));
      const { code, text, stderr } = await git(place, ["rev-parse", "--show-toplevel"]);
      if (code !== 0 && !/not a git repository|^$/i.test(stderr)) {
        throw new OperatorError("usage", `the Git checkout of ${path} can't be read: ${stderr}`);
      }
      roots.add(code === 0 ? text : "");
    }
    const [root = ""] = roots;
    if (roots.size !== 1 || root === "") return undefined;
    const head = await git(root, ["rev-parse", "--verify", "--quiet", "HEAD"]);
    if (head.code === NO_EXIT) {
      throw new OperatorError("usage", `the Git checkout of ${root} can't be read: ${head.stderr}`);
    }
    if (head.code !== 0) return undefined;
    const files = paths.map((path) => resolve(path));
    const state = ["--porcelain", "-z", "--no-renames", "--ignored", "--untracked-files=all"];
    const status = await git(root, ["status", ...state, "--", ...files]);
    // If `git status` fails, nothing shows that the documents match the commit.
    const isDirty =
      status.code !== 0 || status.text.split("\0").some((line) => isInput(root, line, files));
    return new Checkout(root, `${head.text}${isDirty ? DIRTY : ""}`);
  }

  /** Like `of`, for the parts of a declared repo that a target uses. */
  static ofRepo(root: string, { gateway }: Target): Promise<Checkout | undefined> {
    const folders = [join(root, "targets"), join(root, "gateways", gateway)].filter(existsSync);
    return Checkout.of(folders);
  }

  /** True if a path is in a checkout that cannot be read, because Git is not installed. */
  static async lacksProgram(path: string): Promise<boolean> {
    let folder = resolve(path);
    while (!existsSync(join(folder, ".git"))) {
      if (folder === dirname(folder)) return false;
      folder = dirname(folder);
    }
    return (await git(folder, ["version"])).code === NO_EXIT;
  }

  /** Returns the subject of HEAD. Undefined if it does not describe the documents, which have changed. */
  async subject(): Promise<string | undefined> {
    if (this.revision.endsWith(DIRTY)) return undefined;
    const format = ["--no-show-signature", "--encoding=UTF-8", "--format=%s"];
    const { code, text } = await git(this.#root, ["log", "-1", ...format]);
    return code === 0 && text !== "" ? [...text].slice(0, MAX_SUBJECT_LENGTH).join("") : undefined;
  }

  /** True if the target of an environment named `gateway` at an ancestor of HEAD. */
  async hadGateway(
    revision: string,
    root: string,
    environment: string,
    gateway: string,
  ): Promise<boolean> {
    if (!(await this.contains(revision))) return false;
    for (const file of [`targets/${environment}.yaml`, `targets/${environment}.yml`]) {
      const { code, text } = await git(root, [
        "cat-file",
        "blob",
        `${commitOf(revision)}:./${file}`,
      ]);
      try {
        if (code === 0) return readTarget(text, file, environment).gateway === gateway;
      } catch (error) {
        if (!(error instanceof DeclaredError)) throw error;
      }
    }
    return false;
  }

  /** Returns what a declared repo's documents were after a revision, or ever if none is given. */
  documentsSince(
    revision: string | undefined,
    root: string,
    target: Target,
  ): DocumentHistory | undefined {
    if (revision === undefined) return new DocumentHistory(root, target, "HEAD");
    const commit = commitOf(revision);
    return commit === undefined ? undefined : new DocumentHistory(root, target, `${commit}..HEAD`);
  }

  /**
   * True if `revision` is an ancestor of HEAD. Uncommitted changes cannot be compared, so a
   * `-dirty` revision counts as its base commit.
   */
  contains(revision: string): Promise<boolean> {
    const commit = commitOf(revision);
    if (commit === undefined) return Promise.resolve(false);
    const known = this.#contained.get(commit) ?? this.#isAncestor(commit);
    this.#contained.set(commit, known);
    return known;
  }

  async #isAncestor(commit: string): Promise<boolean> {
    return (await git(this.#root, ["merge-base", "--is-ancestor", commit, "HEAD"])).code === 0;
  }

  /** True if a commit in HEAD's history, after `since` if given, has these bytes, apart from line ends. */
  async hasContentInHistory(bytes: Uint8Array, since = ""): Promise<boolean> {
    const range = commitOf(since) === undefined ? "HEAD" : `${commitOf(since)}..HEAD`;
    const objects: string[] = [];
    for (const form of lineEndForms(new Content(bytes))) {
      const { text: id } = await git(this.#root, ["hash-object", "--stdin"], form.bytes);
      objects.push(`--find-object=${id}`);
    }
    const found = await git(this.#root, ["log", "-1", "--format=%H", ...objects, range, "--"]);
    return found.code === 0 && found.text !== "";
  }

  /** Returns the first commit of the history. Undefined in a shallow clone, which lacks it. */
  async firstCommit(): Promise<string | undefined> {
    if (await this.isShallow()) return undefined;
    const { text } = await git(this.#root, [
      "rev-list",
      "--first-parent",
      "--max-parents=0",
      "HEAD",
    ]);
    return commitOf(text);
  }

  /** True for a shallow clone, which may lack older revisions. */
  async isShallow(): Promise<boolean> {
    return (await git(this.#root, ["rev-parse", "--is-shallow-repository"])).text === "true";
  }
}

/** True for the revision of documents that were all committed. */
export function isCommitted(revision: string): boolean {
  return commitOf(revision) === revision;
}

/** Returns a revision without `-dirty`; undefined if it is not the id of a Git commit. */
function commitOf(revision: string): string | undefined {
  const commit = revision.endsWith(DIRTY) ? revision.slice(0, -DIRTY.length) : revision;
  return /^[0-9a-f]{40,64}$/.test(commit) ? commit : undefined;
}

/** An editor's swap file or a README beside the documents changes nothing that is applied. */
function isInput(root: string, statusLine: string, given: readonly string[]): boolean {
  const path = statusLine.slice("?? ".length);
  if (path.endsWith("/") || given.includes(join(root, path))) return true;
  return DOCUMENT_EXTENSION.test(path) && !isSidecarName(basename(path));
}
