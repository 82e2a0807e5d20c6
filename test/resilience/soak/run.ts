/**
 * `.ci/run soak -- [--minutes 120] [--agents 200] [--every-ms 1000] [--history 8000]` continuously
 * changes labels, rules and addresses on a whole control plane. It checks that no process grows in
 * the second half of the run and that the store stays below its limit. Prints one JSON object per
 * measurement, then the verdict. Exits with 1 if something grew or an agent is behind.
 */
import { eventually, freePort, startNats } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import { AgentProcess } from "../../support/chaos/agent-process.ts";
import { readFlags } from "../../support/flags.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { SoakEstate } from "./estate.ts";
import { Sampler } from "./samples.ts";
import { FEWEST_SAMPLES, trendOf } from "./verdict.ts";

const USAGE = "usage: soak [--minutes 120] [--agents 200] [--every-ms 1000] [--history 8000]\n";
const MIB = 2 ** 20;
/**
 * Warm-up changes, made at full speed before the first sample. nats-server keeps each stream's
 * current block in a 1, 4 or 8 MiB buffer, so its memory grows for hours from an empty store. After
 * the warm-up, no stream needs a larger buffer for two hours.
 */
const HISTORY = 8_000;
/**
 * Garbage-collect unused content after minutes instead of a day. Otherwise CONTENT and the server's
 * index of it would grow throughout the run.
 */
const KEEPER = [
  "--collect-ms",
  "300000",
  "--collect-after-ms",
  "600000",
  "--keep-bodies-ms",
  "1200000",
];
/**
 * Agents store their policies in memory. Real hosts have a disk each, whereas synced writes would
 * queue on a shared one.
 */
const AGENTS_DISK = "/dev/shm";
const STORE_MIB = 1024;
/** Largest share of the store's limit that may be in use at the end. */
const STORE_SHARE = 0.8;
/** Time between samples. Short runs sample more often, to get `SAMPLES` samples. */
const SAMPLE_MS = 60_000;
const SAMPLES = 24;

interface Soak {
  readonly minutes: number;
  readonly agents: number;
  readonly everyMs: number;
  /** Changes before the first sample. */
  readonly history: number;
}

async function main(): Promise<number> {
  const values = readFlags(USAGE, {
    minutes: { type: "string", default: "120" },
    agents: { type: "string", default: "200" },
    "every-ms": { type: "string", default: "1000" },
    history: { type: "string", default: String(HISTORY) },
  });
  const soak = {
    minutes: Number(values.minutes),
    agents: Number(values.agents),
    everyMs: Number(values["every-ms"]),
    history: Number(values.history),
  };
  if (!(soak.minutes > 0 && soak.agents > 0 && soak.everyMs >= 0 && soak.history >= 0)) {
    process.stderr.write(`soak: every value is a number above 0\n${USAGE}`);
    return 2;
  }
  return await run(soak);
}

async function run(soak: Soak): Promise<number> {
  // Use the Node options of the container image. See docs/setup/sizing.md.
  process.env.NODE_OPTIONS = "--max-semi-space-size=8";
  const profilePort = await freePort();
  const nats = await startNats({
    jetstream: `max_file_store: ${STORE_MIB}MB`,
    config: `prof_port: ${profilePort}`,
  });
  const plane = await ControlPlane.start({
    nats,
    separate: DELIVERY_SERVICES,
    settings: { "version-keeper": { args: KEEPER } },
  });
  const estate = new SoakEstate(soak.agents);
  const agents = await AgentProcess.start(nats.url, estate.ids, "no-nft", AGENTS_DISK);
  try {
    await estate.begin(plane.operator);
    await plane.ready();
    await synced(plane, estate);
    const services = DELIVERY_SERVICES.map((service) => plane.process(service));
    const sampler = new Sampler([...services, agents.process], {
      get pid() {
        return nats.pid;
      },
      profilePort,
    });
    const figures = new Map<string, number[]>();
    const note = (name: string, figure: number) => {
      figures.set(name, [...(figures.get(name) ?? []), figure]);
    };
    while (estate.changes < soak.history) await estate.change(plane.operator);
    print({ soak: "history", changes: estate.changes });
    const beganMs = performance.now();
    const untilMs = beganMs + soak.minutes * 60_000;
    const sampleMs = Math.min(SAMPLE_MS, (soak.minutes * 60_000) / SAMPLES);
    let storeMiB = 0;
    while (performance.now() < untilMs) {
      const sampleAtMs = performance.now() + sampleMs;
      await changeUntil(sampleAtMs, soak.everyMs, () => estate.change(plane.operator));
      const minute = Number(((performance.now() - beganMs) / 60_000).toFixed(1));
      for (const sample of await sampler.take()) {
        print({ soak: "process", minute, ...sample });
        note(`${sample.process} rss`, sample.rssMiB);
        note(`${sample.process} heap`, sample.heapMiB);
      }
      storeMiB = await storeSize(plane, minute, estate.changes);
    }
    await synced(plane, estate);
    return judge(figures, storeMiB, estate.changes);
  } finally {
    await agents.stop();
    await plane.close();
    await nats.stop();
  }
}

/** Makes a change every `everyMs` until `untilMs`. */
async function changeUntil(
  untilMs: number,
  everyMs: number,
  change: () => Promise<void>,
): Promise<void> {
  for (let nextMs = performance.now(); nextMs < untilMs;) {
    await change();
    nextMs = Math.max(nextMs + everyMs, performance.now());
    const waitMs = Math.min(nextMs, untilMs) - performance.now();
    await new Promise((resolve) => setTimeout(resolve, Math.max(0, waitMs)));
  }
}

/** Waits until every agent has its newest policy. */
async function synced(plane: ControlPlane, estate: SoakEstate): Promise<void> {
  await eventually(
    "every agent is synced",
    async () => {
      const statuses = await plane.operator.statuses().catch(() => []);
      const behind = statuses.filter(
        ({ state, headVersion }) => state !== AgentState.SYNCED || headVersion === 0n,
      );
      const missing = estate.ids.length - statuses.length;
      return [
        ...(missing > 0 ? [`${missing} not listed`] : []),
        ...behind.map(({ workload, state, detail }) => `${workload}: ${state} ${detail}`),
      ];
    },
    (behind) => behind.length === 0,
    120_000,
  );
}

async function storeSize(plane: ControlPlane, minute: number, changes: number): Promise<number> {
  // Retry, so that one slow response does not end a run of several hours.
  const listed = await eventually(
    "the store tells its sizes",
    () => listStreams(plane).catch(() => []),
    (all) => all.length > 0,
  );
  const streams: Record<string, number> = {};
  let total = 0;
  for (const { config, state } of listed) {
    streams[config.name] = Number((state.bytes / MIB).toFixed(2));
    total += config.storage === "file" ? state.bytes / MIB : 0;
  }
  print({ soak: "store", minute, changes, MiB: Number(total.toFixed(2)), streams });
  return total;
}

async function listStreams(plane: ControlPlane) {
  const listed = [];
  for await (const stream of plane.bus.jsm.streams.list()) listed.push(stream);
  return listed;
}

function judge(
  figures: ReadonlyMap<string, readonly number[]>,
  storeMiB: number,
  changes: number,
): number {
  const growing: string[] = [];
  for (const [name, series] of figures) {
    if (series.length < FEWEST_SAMPLES) continue;
    const trend = trendOf(series);
    print({ soak: "trend", figure: name, ...trend });
    if (trend.grows) growing.push(name);
  }
  const isFull = storeMiB > STORE_MIB * STORE_SHARE;
  const passed = growing.length === 0 && !isFull;
  print({ soak: "verdict", passed, growing, storeMiB: Math.round(storeMiB), changes });
  return passed ? 0 : 1;
}

function print(line: object): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

// Each child process adds an exit listener that kills it.
process.setMaxListeners(0);
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));
process.exitCode = await main();
