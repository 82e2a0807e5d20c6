/**
 * Measures a commit that changes up to 10,000 workloads' bodies, from the request until its
 * VersionBatch is stored. Uses a real nats-server, with one renderer and one
 * version-keeper as separate processes. The cases show that the message count grows with the number
 * of workload classes, not with the workloads per class. The baseline is one message per workload.
 * With RINGWALL_BENCH_SYNCED=1 the server syncs every write, as in deploy/.
 */
import { setTimeout } from "node:timers/promises";
import { connectBus } from "@ringwall/bus";
import { startNats } from "@ringwall/testkit";
import { RenderPipeline } from "../support/pipeline/render-pipeline.ts";
import { watchVersions } from "../support/pipeline/version-watch.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const CASES = [
  { workloads: 1_000, classes: 1 },
  { workloads: 10_000, classes: 1 },
  { workloads: 10_000, classes: 100 },
] as const;
/** The processes need about ten rounds to warm up. */
const ROUNDS = 20;
/**
 * Pause before each commit, because the renderer debounces changes that arrive in quick succession.
 */
const ALONE_MS = 200;
const IS_SYNCED = process.env.RINGWALL_BENCH_SYNCED === "1";

/** Runs every case on a server of its own. */
export async function bench(): Promise<void> {
  reportMachine("pipeline");
  for (const sizes of CASES) await measureCase(sizes);
}

async function measureCase(sizes: (typeof CASES)[number]): Promise<void> {
  const nats = await startNats(IS_SYNCED ? { jetstream: "sync_interval: always" } : {});
  const bus = await connectBus({ ...nats.access, name: "pipeline" });
  const plane = new RenderPipeline(bus, nats, sizes);
  try {
    await plane.start();
    const versions = await watchVersions(bus);
    await versions.reached(await plane.commit(1));
    const times: number[] = [];
    let stored = { messages: 0, bytes: 0 };
    for (let round = 0; round < ROUNDS; round++) {
      await setTimeout(ALONE_MS);
      const before = await plane.stored();
      const start = performance.now();
      const advanced = await versions.reached(await plane.commit(2 + round));
      times.push(performance.now() - start);
      if (advanced !== sizes.workloads) {
        throw new Error(`${advanced} workloads advanced, not ${sizes.workloads}`);
      }
      const after = await plane.stored();
      stored = {
        messages: after.messages - before.messages,
        bytes: after.bytes - before.bytes,
      };
    }
    report({
      bench: "pipeline",
      case: `commit affecting ${sizes.workloads} workloads in ${sizes.classes} classes`,
      unit: "ms",
      time: Math.round(Math.min(...times)),
      p50: Math.round(percentiles(times).p50),
      worst: Math.round(Math.max(...times)),
      rounds: ROUNDS,
      messages: stored.messages,
      bytes: stored.bytes,
      baseline: sizes.workloads,
    });
  } finally {
    await plane.stop();
    await bus.close();
    await nats.stop();
  }
}
