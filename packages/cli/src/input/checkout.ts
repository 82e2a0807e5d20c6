import { spawn } from "node:child_process";
import { stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { OperatorError } from "@ringwall/basics";

const DIRTY = "-dirty";
const GIT_TIMEOUT_MS = 60_000;
/** Stands in for the exit code if Git did not start, timed out or was killed. */
const NO_EXIT = -1;

/** Result of a Git command: exit code, stdout (`text`) and stderr, both trimmed. */
interface GitResult {
  readonly code: number;
  readonly text: string;
  readonly stderr: string;
}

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
    const state = ["status", "--porcelain", "--ignored", "--untracked-files=all", "--", ...files];
    const status = await git(root, state);
    // If `git status` fails, nothing shows that the documents match the commit.
    const isDirty = status.code !== 0 || status.text !== "";
    return new Checkout(root, `${head.text}${isDirty ? DIRTY : ""}`);
  }

  /**
   * True if `revision` is an ancestor of HEAD. Uncommitted changes cannot be compared, so a
   * `-dirty` revision counts as its base commit.
   */
  contains(revision: string): Promise<boolean> {
    const commit = revision.endsWith(DIRTY) ? revision.slice(0, -DIRTY.length) : revision;
    if (!/^[0-9a-f]{40,64}$/.test(commit)) return Promise.resolve(false);
    const known = this.#contained.get(commit) ?? this.#isAncestor(commit);
    this.#contained.set(commit, known);
    return known;
  }

  async #isAncestor(commit: string): Promise<boolean> {
    return (await git(this.#root, ["merge-base", "--is-ancestor", commit, "HEAD"])).code === 0;
  }

  /** True if any commit in HEAD's history contains a file with exactly these bytes. */
  async hasContentInHistory(bytes: Uint8Array): Promise<boolean> {
    const { text: id } = await git(this.#root, ["hash-object", "--stdin"], bytes);
    const found = await git(this.#root, ["log", "-1", "--format=%H", `--find-object=${id}`]);
    return found.code === 0 && found.text !== "";
  }

  /** True for a shallow clone, which may lack older revisions. */
  async isShallow(): Promise<boolean> {
    return (await git(this.#root, ["rev-parse", "--is-shallow-repository"])).text === "true";
  }
}

/** Runs Git. If Git is not installed, the result is treated as "not a checkout". */
function git(folder: string, args: readonly string[], stdin?: Uint8Array): Promise<GitResult> {
  return new Promise((done) => {
    const child = spawn("git", ["-C", folder, ...args], {
      env: { ...process.env, LC_ALL: "C" },
      // The `timeout` option would keep this process alive when Git is not installed.
      signal: AbortSignal.timeout(GIT_TIMEOUT_MS),
    });
    let text = "";
    let stderr = "";
    child.stdout.setEncoding("utf8").on("data", (part: string) => {
      text += part;
    });
    child.stderr.setEncoding("utf8").on("data", (part: string) => {
      stderr += part;
    });
    const fail = (reason: string) => done({ code: NO_EXIT, text: "", stderr: reason });
    child.once("error", ({ name }) =>
      fail(name === "AbortError" ? `git did not finish within ${GIT_TIMEOUT_MS / 1000} s` : ""),
    );
    child.once("close", (code, signal) => {
      if (code === null) fail(`git was killed by ${signal}`);
      else done({ code, text: text.trimEnd(), stderr: stderr.trim() });
    });
    child.stdin.on("error", () => undefined).end(stdin);
  });
}
