/**
 * Benchmarks the incremental render engine. Each case runs in its own process, so that its peak
 * memory (inputs included) is isolated. It runs like the renderer in the container image: as one
 * bundled file, with the options of deploy/.
 *
 * - `build` reports milliseconds and megabytes for (a) 100k workloads and 75k rules in 25k
 *   namespaces, (b) 250k workloads, 200 of them in the scope of 10k selector rules, and (c) 10k
 *   rules that each select all 10k workloads as peers. Case (c) runs once with all rules on every
 *   workload, which exceeds a limit, and once spread out so that none does.
 * - `change` reports microseconds for (d) one change in a fleet of 10k, 100k or 250k workloads,
 *   until every new object is encoded.
 *
 * With RINGWALL_BENCH_ORDERED=1, every ruleset also has outbound rules, and every workload has admin
 * and baseline guardrails.
 *
 * `cpu` is the thread's CPU time, which other load barely affects. It is counted in ticks, so only
 * its mean is meaningful for short changes.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { reportMachine } from "./harness.ts";

const CHILD = fileURLToPath(new URL("./render/child.ts", import.meta.url));
/** Defines `require` in the bundle, for CommonJS libraries. */
const REQUIRE =
  'import{createRequire}from"node:module";const require=createRequire(import.meta.url);';
/**
 * The renderer's environment in deploy/. See ADR 4 and
 * docs/setup/sizing.md.
 */
const ENVIRONMENT = {
  GLIBC_TUNABLES: "glibc.malloc.hugetlb=1",
  NODE_OPTIONS: "--max-semi-space-size=4",
};

const CASES = [
  ["build", "a"],
  ["build", "b"],
  ["build", "c-refused"],
  ["build", "c-shared"],
  ["change", "10000"],
  ["change", "100000"],
  ["change", "250000"],
] as const;

/** Runs every case. */
export async function bench(): Promise<void> {
  reportMachine("render");
  const folder = mkdtempSync(join(tmpdir(), "ringwall-bench-"));
  const child = join(folder, "child.mjs");
  try {
    await build({
      entryPoints: [CHILD],
      outfile: child,
      bundle: true,
      logLevel: "warning",
      platform: "node",
      target: "node26",
      format: "esm",
      banner: { js: REQUIRE },
    });
    for (const [kind, name] of CASES) {
      const { status } = spawnSync(process.execPath, ["--expose-gc", child, kind, name], {
        stdio: "inherit",
        env: { ...process.env, ...ENVIRONMENT },
      });
      if (status !== 0) throw new Error(`render ${kind} ${name} ended with ${status}`);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}
