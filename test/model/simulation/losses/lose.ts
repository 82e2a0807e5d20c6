import type { StreamName } from "@ringwall/streams";
import type { StreamCopy } from "@ringwall/testkit";
import type { EstateFile } from "../schedule/estate.ts";
import { ask, sayings, unsettled } from "../world/settle.ts";
import { World } from "../world/world.ts";
import type { Loss, LossOutcome } from "./losses.ts";

type Copies = ReadonlyMap<StreamName, StreamCopy>;

/** A control plane with some history, plus an older and a current backup of its streams. */
interface Grown {
  readonly world: World;
  readonly older: Copies;
  readonly good: Copies;
}

/** Clock offset of a foreign control plane. Without it, its streams would look like ours. */
const APART_MS = 2 * 60 * 60 * 1000;

const SETTLE_MS = 90_000;

/**
 * Damages streams and keeps making changes for 25 virtual seconds. If the control plane is then
 * held, checks that restoring the good backup recovers it.
 */
export async function lose(seed: number, { streams, how }: Loss): Promise<LossOutcome> {
  const { world, older, good } = await grow(seed);
  const { bus, checker } = world;
  const policies = [...world.members.values()].map(({ host }) => host.kernel.table);
  if (how === "wiped") {
    bus.wipe(streams, 50);
    checker.regressed(streams);
  } else if (how === "older") {
    restore(world, older, streams);
  } else {
    const copies = await anothers(seed, how);
    if (streams.includes("VERSIONS")) {
      // The oracle accepts only records that it has seen being stored.
      checker.versions.regressed([]);
      for (const record of copies.get("VERSIONS")?.records ?? []) checker.versions.take(record);
    }
    restore(world, copies, streams);
  }
  await liveOn(world);
  ask(world);
  if (await settles(world, 15_000)) return "goes on";
  const isQuiet = [...world.members.values()].every(
    ({ host }, at) => host.kernel.table === policies[at],
  );
  if (!isQuiet) throw new Error(`a held control plane installs policies: ${sayings(world)}`);
  if ([...world.services.values()].every(({ readiness }) => readiness.ready)) {
    throw new Error(`nobody says why the control plane stands still: ${unsettled(world)}`);
  }
  restore(world, good, streams);
  ask(world);
  if (await settles(world, SETTLE_MS)) return "held";
  throw new Error(`the good copy does not lift it: ${unsettled(world)}; ${sayings(world)}`);
}

/**
 * Builds a control plane with some history. `skewMs` offsets the keepers' clocks, from which they
 * derive generations and epochs.
 */
async function grow(seed: number, skewMs = 0): Promise<Grown> {
  const world = new World(seed, { instances: 2, hurried: true, moves: [] });
  for (const [name, actor] of world.services) {
    actor.clockSkewMs = name.startsWith("keeper") ? skewMs : 0;
  }
  const settled = async () => {
    if (!(await settles(world, SETTLE_MS))) {
      throw new Error(`a control plane without faults does not settle: ${unsettled(world)}`);
    }
  };
  await settled();
  world.commit(0, [ENFORCED]);
  move(world, "api-1", 1);
  await settled();
  await world.run(4000);
  const older = world.bus.backup();
  for (let turn = 1; turn <= 3; turn += 1) {
    world.commit(0, [rules(turn)]);
    move(world, "api-1", turn + 1);
    move(world, "cache-1", turn);
    await settled();
  }
  await world.run(4000);
  return { world, older, good: world.bus.backup() };
}

/** Keeps changing workloads and policy, as if no stream had been lost. */
async function liveOn(world: World): Promise<void> {
  await world.run(6000);
  for (let turn = 0; turn < 14; turn += 1) {
    move(world, turn % 2 === 0 ? "api-1" : "cache-1", turn);
    await world.run(900);
  }
  world.commit(1, [rules(9)]);
  await world.run(6000);
}

function restore(world: World, copies: Copies, streams: readonly StreamName[]): void {
  const { bus, checker } = world;
  bus.restore(new Map([...copies].filter(([name]) => streams.includes(name))), 50);
  checker.regressed(streams);
}

const known = new Map<string, Copies>();

async function anothers(
  seed: number,
  how: "of a later one" | "of an earlier one",
): Promise<Copies> {
  const key = `${seed} ${how}`;
  const byMs = how === "of a later one" ? APART_MS : -APART_MS;
  const copies = known.get(key) ?? shifted((await grow(seed + 1, byMs)).good, byMs);
  known.set(key, copies);
  return copies;
}

function shifted(copies: Copies, byMs: number): Copies {
  return new Map(
    [...copies].map(([name, { records, lastSequence, createdUnixNs }]) => [
      name,
      {
        records: records.map((record) => ({ ...record, timeUnixMs: record.timeUnixMs + byMs })),
        lastSequence,
        createdUnixNs: createdUnixNs + BigInt(byMs) * 1_000_000n,
      },
    ]),
  );
}

/** Returns true if every host converges on the full render within `limitMs`. */
async function settles(world: World, limitMs: number): Promise<boolean> {
  const { bus } = world;
  const untilMs = bus.nowMs + limitMs;
  while (bus.nowMs < untilMs) {
    await world.run(250);
    if (unsettled(world) === "") return true;
  }
  return false;
}

/** Enforces all workloads, so that the checker notices a host that becomes more open. */
const ENFORCED: EstateFile = {
  layer: "core",
  path: "policy/inventory/baseline/inventory.yaml",
  text: "kind: Inventory\nname: baseline\nselector:\n  env: [prod, dev]\nmode: enforced\n",
};

function rules(port: number): EstateFile {
  const text = `kind: Ruleset
name: db
enabled: true
scope:
  role: [db]
rules:
  - name: r0
    peers:
      - workloads:
          role: [api]
    entries:
      - protocol: tcp
        ports: ["${5000 + port}"]
`;
  return { layer: "core", path: "policy/ruleset/db/ruleset.yaml", text };
}

function move(world: World, workload: string, turn: number): void {
  const role = workload.slice(0, workload.indexOf("-"));
  const addresses = [`10.0.${turn % 3}.${4 + (turn % 2)}`];
  const labels = { role, env: "prod" };
  const declaration = { workload, labels, addresses, services: [`shop/${role}`] };
  world.declare({ kind: "declare", declaration });
}
