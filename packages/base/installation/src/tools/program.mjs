// Finds or downloads a program. Plain JavaScript, because it runs before any dependency is
// installed.
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { download } from "./download.mjs";

/** Version of a program as [major, minor, patch], or undefined if it can't be run. */
export function versionOf(binary) {
  const run = spawnSync(binary, ["--version"], { encoding: "utf8" });
  return /v(\d+)\.(\d+)\.(\d+)/
    .exec(run.stdout ?? "")
    ?.slice(1)
    .map(Number);
}

/** Absolute paths of the files with this name in the folders of a PATH variable. */
export function onPath(name, path = "") {
  const folders = path.split(delimiter).filter((folder) => folder !== "");
  return folders.map((folder) => resolve(folder, name)).filter(existsSync);
}

export function isAtLeast([major, minor], oldest) {
  return major > oldest[0] || (major === oldest[0] && minor >= oldest[1]);
}

/**
 * Returns the path of a program whose version `suits` accepts. Tries each of `places`, then
 * `target` from an earlier run, then downloads to `target` from each of `sources`. Throws an Error
 * that lists the attempts and the manual steps in `byHand`.
 */
export async function provide({ wanted, suits, places, target, sources, byHand }, say) {
  const tried = [];
  const isFine = (version) => version !== undefined && suits(version);
  for (const place of places) {
    const version = versionOf(place);
    if (isFine(version)) return place;
    tried.push(`${place}: ${version ? `is ${version.join(".")}` : "missing, or does not run"}`);
  }
  if (existsSync(target) && isFine(versionOf(target))) return target;
  mkdirSync(dirname(target), { recursive: true });
  for (const source of sources) {
    const scratch = mkdtempSync(join(dirname(target), "fetch-"));
    try {
      say(`downloading a private copy of ${basename(target)} (${source.label})`);
      const binary = await source(scratch, say);
      if (!isFine(versionOf(binary)))
        throw new Error("the download has the wrong version or does not run");
      renameSync(binary, target);
      return target;
    } catch (error) {
      tried.push(`${source.label}: ${error.message.split("\n")[0]}`);
    } finally {
      rmSync(scratch, { recursive: true, force: true });
    }
  }
  throw new Error(
    `could not find or download ${wanted}:\n${tried.map((line) => `  - ${line}\n`).join("")}${byHand}`,
  );
}

/**
 * Returns a download source for an upstream Linux release, verified by a SHA-256 per architecture.
 */
export function release({ version, url, sha256, program }) {
  const source = async (scratch) => {
    const wanted = process.platform === "linux" ? sha256[process.arch] : undefined;
    if (wanted === undefined) {
      throw new Error(`no pinned checksum for ${process.platform}/${process.arch}`);
    }
    const bytes = await download(url);
    const actual = createHash("sha256").update(bytes).digest("hex");
    if (actual !== wanted) throw new Error(`checksum is ${actual}, must be ${wanted}`);
    const path = join(basename(url, ".tar.gz"), program);
    execFileSync("tar", ["-xzf", "-", "-C", scratch, path], { input: bytes });
    return join(scratch, path);
  };
  source.label = `release ${version}`;
  return source;
}

/** Runs a package manager. On failure, throws an Error with the last line of its stderr. */
export function run(command, args, cwd) {
  const { status, stderr, error } = spawnSync(command, args, { cwd, encoding: "utf8" });
  if (error) throw new Error(`no ${command} on PATH (${error.code})`);
  if (status !== 0) throw new Error(`${command} failed: ${stderr.trim().split("\n").at(-1)}`);
}
