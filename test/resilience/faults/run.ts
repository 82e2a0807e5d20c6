/**
 * `.ci/run faults` injects one fault at a time into real hosts and a real control plane, and prints
 * whether denied traffic got through to each kind of host, and to a guest. With `--write` it updates
 * this folder's README, keeping the rows of faults that were not run. Exits with 1 if a change never
 * took effect, or if a denied packet got through, unless the fault is known to open hosts.
 *
 * It then injects two faults at a time, and checks that no command reports success for an open host.
 */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import { readFlags } from "../../support/flags.ts";
import { kernelObstacle } from "../../support/kernel/obstacle.ts";
import { FAULTS, type Fault } from "./faults.ts";
import { faultsPage, type Row } from "./faults-page.ts";
import { endsDeniedConnections } from "./flushed-connections.ts";
import { GuardedEstate, type Probe, TARGETS } from "./guarded-estate.ts";
import { PacketWatch } from "./packet-watch.ts";
import { nameOf, openEstate, pairs, tellsTheTruth } from "./truth.ts";

const USAGE = "usage: faults [--only TEXT]... [--write]\n";
const PAGE = join(import.meta.dirname, "README.md");
/** How long a fault lasts after the change is submitted, unless the change takes effect sooner. */
const HOLD_MS = 10_000;
/** Allowed before the change, denied after it. */
const CLOSING: readonly Probe[] = [
  { state: "tightening", from: "stranger", port: 81 },
  { state: "guest", from: "stranger", port: 81 },
];

async function rowOf(estate: GuardedEstate, fault: Fault): Promise<Row> {
  await estate.declare("before");
  await estate.settled("before");
  const watch = new PacketWatch(estate);
  try {
    await fault.begin(estate, watch);
    const declared = estate.declare("after");
    const closes = await eventually(
      "the change in force meanwhile",
      () => estate.passes(CLOSING),
      (passed) => !passed.includes(true),
      HOLD_MS,
    ).then(
      () => "meanwhile" as const,
      () => "afterwards" as const,
    );
    await fault.end(estate, watch);
    await declared;
    await estate.settled("after");
    return { fault, closes, seen: watch.seen };
  } finally {
    await watch.stop();
  }
}

const { only = [], write = false } = readFlags(USAGE, {
  only: { type: "string", multiple: true },
  write: { type: "boolean" },
});
// Each child process adds an exit listener that kills it.
process.setMaxListeners(0);
const obstacle = kernelObstacle();
if (obstacle !== undefined) {
  process.stdout.write(`skipped: ${obstacle}\n0 passed, 0 failed, 1 skipped\n`);
  process.exit(0);
}
const isChosen = (name: string) => only.length === 0 || only.some((text) => name.includes(text));
const faults = FAULTS.filter(({ part, what }) => isChosen(`${part} ${what}`));
const checks = [
  { name: "truth: a connection that begins during a flush", run: endsDeniedConnections },
  ...pairs().map((pair) => ({
    name: `truth: ${nameOf(pair)}`,
    run: (estate: GuardedEstate) => tellsTheTruth(estate, pair),
  })),
].filter(({ name }) => !write && isChosen(name));
const rows: Row[] = [];
let passed = 0;
if (faults.length > 0) {
  await using estate = await GuardedEstate.open(TARGETS);
  for (const fault of faults) {
    const sinceMs = performance.now();
    const row = await rowOf(estate, fault).catch((error: unknown) => {
      process.stdout.write(`FAILED ${fault.part} ${fault.what}: ${String(error)}\n`);
    });
    if (row === undefined) continue;
    rows.push(row);
    const seconds = ((performance.now() - sinceMs) / 1000).toFixed(0);
    const opened = [...row.seen].filter(([state, seen]) => state !== "never" && seen.opened > 0);
    const words = opened.map(([state, seen]) => `${state} OPEN ${seen.opened} of ${seen.tried}`);
    const cell = `${words.join(", ") || "closed"}; closes ${row.closes}`;
    process.stdout.write(`${fault.part} ${fault.what}: ${cell} (${seconds} s)\n`);
    if (opened.length > 0 === (fault.opens ?? false)) passed += 1;
  }
}
if (checks.length > 0) {
  await using estate = await openEstate();
  for (const { name, run } of checks) {
    try {
      process.stdout.write(`${name}: ${await run(estate)}\n`);
      passed += 1;
    } catch (error) {
      process.stdout.write(`FAILED ${name}: ${String(error)}\n`);
    }
  }
}
const total = faults.length + checks.length;
if (write) await writeFile(PAGE, faultsPage(rows, await readFile(PAGE, "utf8").catch(() => "")));
process.stdout.write(`${passed} passed, ${total - passed} failed\n`);
process.exitCode = passed === total && passed > 0 ? 0 : 1;
