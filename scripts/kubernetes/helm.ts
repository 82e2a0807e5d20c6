import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const PREFIX = join(ROOT, ".tools", "helm");

/** The folder of Ringwall's chart. */
export const CHART: string = join(ROOT, "deploy", "helm", "ringwall");

/**
 * Returns the path of helm. If it is not on PATH, installs it from conda-forge into `.tools`.
 * Throws if that fails.
 */
export function provideHelm(): string {
  const folders = [...(process.env.PATH ?? "").split(":"), join(PREFIX, "bin")];
  const found = folders.map((folder) => join(folder, "helm")).find(existsSync);
  if (found !== undefined) return found;
  const args = ["create", "-qy", "-p", PREFIX, "-c", "conda-forge", "kubernetes-helm"];
  try {
    execFileSync("micromamba", args, { stdio: ["ignore", "ignore", "inherit"] });
  } catch (cause) {
    throw new Error("helm is not on PATH, and micromamba could not install it", { cause });
  }
  return join(PREFIX, "bin", "helm");
}

/** Renders the chart for the namespace `ringwall`. Throws with helm's message if it refuses. */
export function renderChart(...options: readonly string[]): string {
  return renderChartIn(CHART, options);
}

/** Like `renderChart`, for a copy of the chart. */
export function renderChartIn(folder: string, options: readonly string[]): string {
  const args = ["template", "ringwall", folder, "--namespace", "ringwall", ...options];
  return execFileSync(provideHelm(), args, { encoding: "utf8", stdio: "pipe" });
}
