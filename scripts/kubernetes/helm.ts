import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { provideCondaProgram } from "../conda-program.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** The folder of Ringwall's chart. */
export const CHART: string = join(ROOT, "deploy", "helm", "ringwall");

/** Returns the path of helm, and installs it if necessary. Throws if that fails. */
export function provideHelm(): string {
  return provideCondaProgram("helm", "kubernetes-helm");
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
