import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const MAX_FILE_LIST_BYTES = 64 * 1024 * 1024;

/** A build that turns a checkout into a folder of files. */
export interface Build {
  readonly root: string;
  /** The folder that `run` writes. Git must ignore it and the file `OUT.digest` beside it. */
  readonly out: string;
  /** Inputs that Git does not list, such as tools. */
  readonly otherInputs: readonly string[];
  readonly run: () => void;
}

/**
 * Runs a build, unless its inputs and its output are the same as after the last run. The inputs are
 * all files outside test/ that Git does not ignore. Without Git, always builds. Returns whether it built.
 */
export function buildIfChanged(build: Build): boolean {
  const { out } = build;
  const stamp = `${out}.digest`;
  const inputs = digestInputs(build);
  const state = () => `${inputs} ${digestFiles(readdirSync(out).map((file) => join(out, file)))}\n`;
  if (existsSync(stamp) && existsSync(out) && readFileSync(stamp, "utf8") === state()) return false;
  rmSync(stamp, { force: true });
  build.run();
  // If a file changed during the build, the output may contain either version.
  if (inputs !== undefined && inputs === digestInputs(build)) writeFileSync(stamp, state());
  return true;
}

function digestInputs({ root, otherInputs }: Build): string | undefined {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", ":!test/"];
  const options = { cwd: root, encoding: "utf8", maxBuffer: MAX_FILE_LIST_BYTES } as const;
  const { status, stdout } = spawnSync("git", args, options);
  if (status !== 0 || stdout === "") return undefined;
  return digestFiles([...stdout.split("\0").map((file) => join(root, file)), ...otherInputs]);
}

/** Hashes the names, modes and contents of the files that exist. */
function digestFiles(files: readonly string[]): string {
  const entries = files.toSorted().flatMap((file) => {
    const stats = statSync(file, { throwIfNoEntry: false });
    return stats?.isFile() ? [[file, stats.mode, hash("sha256", readFileSync(file))]] : [];
  });
  return hash("sha256", JSON.stringify(entries));
}
