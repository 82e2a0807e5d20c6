/**
 * Times the installed CLI's previews of one changed ruleset, with 10,000 workloads and 2,000 rulesets.
 * RINGWALL_BENCH_BASELINE names another checkout, whose CLI runs in turn against the same control plane.
 * RINGWALL_BENCH_PROFILE names a directory for a CPU profile of each command.
 */
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { NODE } from "../support/cli/command.ts";
import { ControlPlane } from "../support/plane/control-plane.ts";
import type { Reported } from "../support/plane/operator.ts";
import { ROOT } from "../support/plane/paths.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const WORKLOADS = 10_000;
const RULESETS = 2_000;
const ROUNDS = Number(process.env.RINGWALL_BENCH_ROUNDS ?? 5);
const { RINGWALL_BENCH_BASELINE: BASELINE, RINGWALL_BENCH_PROFILE: PROFILE } = process.env;

const REPO = "--repo repo --env prod";
const COMMANDS = [
  "apply changed.yaml --dry-run",
  `apply ${REPO} --dry-run`,
  `plan ${REPO}`,
  `plan ${REPO} --flows`,
  "label host-7 app=app-8 --dry-run",
];

/** Runs the benchmark, and prints a line for each command. */
export async function bench(): Promise<void> {
  reportMachine("previews");
  await using plane = await ControlPlane.start();
  const { directory } = plane;
  const roots = BASELINE === undefined ? [ROOT] : [ROOT, BASELINE];
  for (const [at, root] of roots.entries()) {
    const { buildUnpacked } = await import(resolve(root, "scripts/release/unpacked-package.ts"));
    await buildUnpacked(root, join(directory, `cli-${at}`));
  }
  const time = async (at: number, line: string, nodeArgs: readonly string[] = []) => {
    const beganMs = performance.now();
    const args = [...nodeArgs, join(directory, `cli-${at}/command.cjs`), ...line.split(" ")];
    const env = {
      HOME: directory,
      PATH: process.env.PATH,
      RINGWALL_NATS_URL: plane.nats.url,
      RINGWALL_CONTEXT: plane.nats.keysOf("admin"),
    };
    await promisify(execFile)(NODE, args, { cwd: directory, env, maxBuffer: 2 ** 28 });
    return performance.now() - beganMs;
  };
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  };
  const pathOf = (app: number) =>
    `repo/gateways/shop/resources/policy/ruleset/app-${app}/ruleset.yaml`;

  await plane.operator.reportAll(Array.from({ length: WORKLOADS }, (_, at) => workload(at)));
  await time(0, "init repo --env prod --gateway shop");
  for (let app = 0; app < RULESETS; app += 1) write(pathOf(app), ruleset(app, 8080));
  write(
    "repo/gateways/shop/resources/policy/inventory/all/inventory.yaml",
    "kind: Inventory\nname: all\nselector: env=prod\nmode: enforced\n",
  );
  write(
    "repo/gateways/shop/resources/tests/connection-tests/example-shop/connection-tests.yaml",
    "kind: ConnectionTests\nname: example-shop\ntests: [{ from: app=app-2, to: app=app-1, allowed: [8443/tcp] }]\n",
  );
  await time(0, `apply ${REPO} --no-wait`);
  await plane.ready();
  for (const path of [pathOf(7), "changed.yaml"]) write(path, ruleset(7, 8081));

  for (const line of COMMANDS) {
    const times = roots.map((): number[] => []);
    // The first round fills the compile cache.
    for (let round = 0; round <= ROUNDS; round += 1)
      for (const [at, each] of times.entries()) each.push(await time(at, line));
    const [p50 = 0, baseline] = times.map((each) => Math.round(percentiles(each.slice(1)).p50));
    report({
      bench: "previews",
      case: line,
      unit: "ms",
      samples: ROUNDS,
      p50,
      ...(baseline !== undefined && { baseline, ratio: Number((p50 / baseline).toFixed(2)) }),
    });
    if (PROFILE !== undefined) await time(0, line, ["--cpu-prof", `--cpu-prof-dir=${PROFILE}`]);
  }
}

function workload(at: number): Reported {
  const labels = { env: "prod", app: `app-${at % RULESETS}`, zone: `zone-${at % 3}` };
  return { id: `host-${at}`, labels, addresses: [`10.1.${at >> 8}.${at & 255}`] };
}

/** Every tenth ruleset is in the baseline tier, and has a deny rule. */
function ruleset(app: number, port: number): string {
  const peer = (step: number) => `app=app-${(app + step) % RULESETS}`;
  const deny = app % 10 === 0 ? `  - { action: deny, peers: [${peer(3)}], ports: [9100] }\n` : "";
  return `kind: Ruleset
name: app-${app}
scope: app=app-${app} env=prod
${deny && "tier: baseline\n"}rules:
${deny}  - name: callers
    peers: [${peer(1)}, ${peer(2)}]
    ports: [${port}, 8443]
  - name: metrics
    peers: [10.250.0.0/24]
    ports: [9100]
`;
}
