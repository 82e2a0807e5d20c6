// Keeps the logs and results of one tier on one commit.
//
// Each step has a log, NAME.log, and a record, NAME.jsonl, and each run appends to both. The record has
// a line for the start and the end of a run. Between them, test/support/vitest/result-reporter.ts adds
// the time of each test file.
import { spawnSync } from "node:child_process";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { join } from "node:path";

const FOLDER = ".ci/results";
const KEPT_FOLDERS_PER_TIER = 5;

/**
 * @typedef {object} Progress
 * @property {boolean} passed The whole step has passed, with no skip.
 * @property {number} [seed] The seed of the step's last run.
 * @property {{ file: string, tookMs: number }[]} times The files of the last run.
 */

/** The folder of results for a tier and the checked-out commit. */
export class ResultFolder {
  #root;
  #tier;

  /**
   * @param {string} root
   * @param {"core" | "full"} tier
   */
  constructor(root, tier) {
    this.#root = root;
    this.#tier = tier;
    /** @type {string | undefined} Undefined if the checkout differs from its commit. */
    this.commit = cleanCommit(root);
    /** Relative to the checkout. */
    this.path = `${FOLDER}/${tier}-${this.commit ?? "uncommitted"}`;
  }

  /** Creates the folder, and removes the oldest others. */
  create() {
    if (this.commit === undefined)
      rmSync(join(this.#root, this.path), { recursive: true, force: true });
    mkdirSync(join(this.#root, this.path), { recursive: true });
    const others = readdirSync(join(this.#root, FOLDER))
      .filter((name) => name.startsWith(this.#tier) && `${FOLDER}/${name}` !== this.path)
      .map((name) => join(this.#root, FOLDER, name))
      .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);
    for (const old of others.slice(KEPT_FOLDERS_PER_TIER - 1)) rmSync(old, { recursive: true });
  }

  /** Returns the absolute path of a step's file with this extension. */
  file(step, extension) {
    return join(this.#root, this.path, `${step}.${extension}`);
  }

  /** Records the start of a run. An earlier run no longer counts. */
  recordStart(step, seed) {
    this.#append(step, { event: "start", seed });
  }

  /** Records the end of a run. If the checkout has changed since its start, nothing of it counts. */
  recordEnd(step, passed) {
    const event = cleanCommit(this.#root) === this.commit ? "end" : "changed";
    this.#append(step, { event, passed });
  }

  /** @returns {Progress} */
  progress(step) {
    const progress = { passed: false, seed: undefined, times: [] };
    for (const { event, file, passed, tookMs, seed } of this.#read(step)) {
      if (event === "start") Object.assign(progress, { passed: false, seed, times: [] });
      if (event === "end") progress.passed = passed;
      if (tookMs !== undefined) progress.times.push({ file, tookMs });
    }
    return progress;
  }

  // The first newline ends a line that a killed process has left unfinished.
  #append(step, record) {
    appendFileSync(this.file(step, "jsonl"), `\n${JSON.stringify(record)}\n`);
  }

  #read(step) {
    const path = this.file(step, "jsonl");
    const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
    return lines.flatMap((line) => {
      try {
        return [JSON.parse(line)];
      } catch {
        return [];
      }
    });
  }
}

function cleanCommit(root) {
  const git = (...args) => spawnSync("git", args, { cwd: root, encoding: "utf8" });
  const head = git("rev-parse", "--short=8", "HEAD");
  const status = git("--no-optional-locks", "status", "--porcelain");
  const isClean = head.status === 0 && status.status === 0 && status.stdout === "";
  return isClean ? head.stdout.trim() : undefined;
}
