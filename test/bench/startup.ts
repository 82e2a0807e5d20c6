/** Measures how long the installed CLI takes to start, in turn with a Node that does nothing. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildUnpacked } from "../../scripts/release/unpacked-package.ts";
import { NODE } from "../support/cli/command.ts";
import { ROOT } from "../support/plane/paths.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const ROUNDS = 21;

/** Each of these loads all the code of the real command, and needs no control plane. */
const COMMANDS = ["--help", "status --help", "get --help", "apply --help", "serve -- --help"];

/** Builds the npm package, and times each command with the Node of `RINGWALL_E2E_NODE` or this one. */
export async function bench(): Promise<void> {
  reportMachine("startup");
  const node = execFileSync(NODE, ["-p", "process.versions.node"], { encoding: "utf8" }).trim();
  const home = mkdtempSync(join(tmpdir(), "ringwall-bench-startup-"));
  try {
    await buildUnpacked(ROOT, join(home, "package"));
    const command = join(home, "package/command.cjs");
    const cases = [
      { name: "node -e 0", args: ["-e", "0"] },
      ...COMMANDS.map((line) => ({
        name: `ringwall ${line}`,
        args: [command, ...line.split(" ")],
      })),
    ];
    const runAll = () => cases.map(({ args }) => timeMs(args, home));
    // The first round fills the compile cache.
    runAll();
    const rounds = Array.from({ length: ROUNDS }, runAll);
    const median = (index: number) => percentiles(rounds.map((round) => round[index] ?? 0)).p50;
    for (const [index, { name }] of cases.entries()) {
      report({
        bench: "startup",
        case: name,
        node,
        unit: "ms",
        samples: ROUNDS,
        p50: Math.round(median(index)),
        timesNode: Number((median(index) / median(0)).toFixed(2)),
      });
    }
  } finally {
    rmSync(home, { recursive: true });
  }
}

function timeMs(args: readonly string[], home: string): number {
  const began = performance.now();
  // No inherited variables: NODE_EXTRA_CA_CERTS, for one, slows every start and flatters the ratio.
  const { status, stderr } = spawnSync(NODE, args, { env: { HOME: home, PATH: process.env.PATH } });
  if (status !== 0) throw new Error(`node ${args.join(" ")} exited with ${status}: ${stderr}`);
  return performance.now() - began;
}
