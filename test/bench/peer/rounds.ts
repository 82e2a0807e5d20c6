/** Runs the `peer` benchmark. Its arguments are the builds as JSON, and the hosts' namespaces. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { Ring } from "../../support/ring.ts";
import type { Build } from "./builds.ts";
import { Meter, type Series } from "./measure.ts";
import { HOSTS, IS_WITH_OVN, SIZE } from "./network.ts";
import { startOvn } from "./ovn/system.ts";
import { startRingwall } from "./ringwall.ts";
import type { System } from "./system.ts";

const ALL_NAMES = "noop,peer20,peer1000,move,all,idle,minute,deny,outbound";
const ROUNDS = Number(process.env.PEER_ROUNDS ?? 15);
const BATCH = Number(process.env.PEER_BATCH ?? 2);
const WARM_UP_ROUNDS = Number(process.env.PEER_WARM_UP ?? 30);
const MINUTES = Number(process.env.PEER_MINUTES ?? 5);
const NAMES = (process.env.PEER_CHANGES ?? ALL_NAMES).split(",");
/** Lets the agents finish the drift check that follows their start or a change of rules. */
const SETTLE_MS = 35_000;
/** Lets the work of the warm-up end. */
const REST_MS = 3000;

process.setMaxListeners(0);
const ring = new Ring(SIZE, HOSTS);
const changes = new Map([...ring.changes(), ...ring.extendedChanges()]);
const allSeries = NAMES.filter((name) => name !== "idle" && name !== "minute").map(seriesOf);
const extendedSeries = allSeries.filter(({ name }) => ring.extendedChanges().has(name));
const basicSeries = allSeries.filter((series) => !extendedSeries.includes(series));
await using cleanup = new AsyncDisposableStack();
const directory = await mkdtemp(join(tmpdir(), "ringwall-bench-"));
cleanup.defer(() => rm(directory, { recursive: true, force: true }));
const systems: System[] = [];
const [buildsJson = "[]", ...namespaces] = process.argv.slice(2);
const builds: readonly Build[] = JSON.parse(buildsJson);
for (const build of builds) {
  const own = namespaces.splice(0, HOSTS);
  systems.push(await startRingwall(build, ring, own, join(directory, build.name), cleanup));
}
if (IS_WITH_OVN) systems.push(await startOvn(ring, join(directory, "ovn"), cleanup));
const meter = new Meter(systems);
let isProfiling = false;

if (NAMES.length > extendedSeries.length) await measureBasicFleet();
if (extendedSeries.length > 0) await measureExtendedFleet();
for (const system of systems) await system.profile?.("stop");

/** Measures the cases whose fleet has only inbound allow rules. */
async function measureBasicFleet(): Promise<void> {
  const minuteSeries = NAMES.includes("minute")
    ? (basicSeries.find(({ name }) => name === "peer20") ?? seriesOf("peer20"))
    : undefined;
  const usedSeries = new Set(basicSeries.concat(minuteSeries ?? []));
  await warmUp(usedSeries);
  for (const series of basicSeries) await meter.measureBatches(series, ROUNDS, BATCH);
  const hasLongRounds = NAMES.length > allSeries.length;
  if (hasLongRounds && usedSeries.size > 0) await setTimeout(SETTLE_MS);
  if (NAMES.includes("idle")) await meter.measureIdle();
  if (minuteSeries !== undefined) await meter.measureMinutes(minuteSeries, MINUTES);
  for (const series of usedSeries) await checkRules(series);
}

/** Adds the deny rule and the outbound rule, and measures the changes to them. */
async function measureExtendedFleet(): Promise<void> {
  await makeNext({ name: "extend", hosts: HOSTS, next: () => ring.extend() });
  await warmUp(new Set(extendedSeries));
  for (const series of extendedSeries) await meter.measureBatches(series, ROUNDS, BATCH);
  for (const series of extendedSeries) await checkRules(series);
}

/** Repeats the changes, and lets the systems settle. The profiles begin after the first call. */
async function warmUp(usedSeries: ReadonlySet<Series>): Promise<void> {
  const settled = setTimeout(SETTLE_MS);
  for (let round = 0; round < WARM_UP_ROUNDS; round += 1) {
    for (const series of usedSeries) await makeNext(series);
  }
  await Promise.all([settled, setTimeout(REST_MS)]);
  if (!isProfiling) for (const system of systems) await system.profile?.("start");
  isProfiling = true;
}

function seriesOf(name: string): Series {
  const change = changes.get(name);
  if (change === undefined) throw new Error(`there is no change ${name}`);
  let round = 0;
  return { name, hosts: Math.min(HOSTS, change.affected), next: () => change.edit(round++) };
}

async function makeNext({ hosts, next }: Series): Promise<void> {
  const edit = next();
  await Promise.all(systems.map((system) => system.make(edit, hosts)));
}

/** Checks that one more round changes each system's installed rules, unless it is a `noop`. */
async function checkRules(series: Series): Promise<void> {
  const list = () => Promise.all(systems.map((system) => system.listRules()));
  const before = await list();
  await makeNext(series);
  for (const [index, rules] of (await list()).entries()) {
    const hasChanged = rules !== before[index];
    if (hasChanged === series.hosts > 0) continue;
    const outcome = hasChanged ? "changed" : "did not change";
    throw new Error(`${series.name} ${outcome} the first host's rules in ${systems[index]?.name}`);
  }
}
