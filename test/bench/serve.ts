/**
 * Measures a small installation that runs the example: the services' memory in one process and in
 * separate processes, and the time until the single process is ready on an existing store.
 */

import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ALL_IN_ONE_NODE_OPTIONS, provideNatsServer } from "@ringwall/installation";
import { SERVICE_NAMES } from "@ringwall/keys";
import { freePort } from "@ringwall/testkit";
import { cleanEnvironment } from "../support/cli/command.ts";
import { DevProcess } from "../support/cli/dev-process.ts";
import { ROOT } from "../support/plane/paths.ts";
import { cpuMs, statusKiB } from "../support/process-figures.ts";
import { program } from "../support/programs.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const STARTS = 7;
const SETTLE_MS = 5_000;
const POLL_MS = 20;
const COMPILED = join(ROOT, "node_modules/.cache/ringwall/compiled");

/**
 * Measures the memory of both setups on one store, then times repeated starts of the single
 * process.
 */
export async function bench(): Promise<void> {
  reportMachine("serve");
  const stateDir = await mkdtemp(join(tmpdir(), "ringwall-bench-serve-"));
  const port = await freePort();
  try {
    for (const isSeparate of [false, true]) await measureMemory(stateDir, port, isSeparate);
    await measureStarts(stateDir, port);
  } finally {
    await rm(stateDir, { recursive: true });
  }
}

async function measureMemory(stateDir: string, port: number, isSeparate: boolean): Promise<void> {
  const dev = new DevProcess(stateDir, port, isSeparate);
  await dev.synced();
  await delay(SETTLE_MS);
  const names = isSeparate ? SERVICE_NAMES : ["control-plane"];
  const sizes = names.map((name) => statusKiB(dev.pids.get(name) ?? 0, "VmRSS") / 1024);
  const rssMiB = Math.round(sizes.reduce((sum, size) => sum + size, 0));
  report({ bench: "serve", case: "memory", processes: names.length, rssMiB });
  await dev.stop();
}

async function measureStarts(stateDir: string, port: number): Promise<void> {
  const { path } = await provideNatsServer(process.env, (text) =>
    process.stderr.write(`${text}\n`),
  );
  const nats = spawn(path, ["-c", join(stateDir, "nats.conf")], { stdio: "ignore" });
  const times: number[] = [];
  const processor: number[] = [];
  try {
    await delay(1000);
    for (let start = 0; start < STARTS; start += 1) {
      const { readyMs, processorMs } = await startOnce(stateDir, port);
      times.push(readyMs);
      processor.push(processorMs);
    }
  } finally {
    nats.kill();
  }
  const { p50, p99 } = percentiles(times);
  report({
    bench: "serve",
    case: "start until ready",
    unit: "ms",
    samples: STARTS,
    p50: Math.round(p50),
    p99: Math.round(p99),
    processorP50: Math.round(percentiles(processor).p50),
  });
}

async function startOnce(stateDir: string, natsPort: number) {
  const httpPort = await freePort();
  const main = program("control-plane");
  const options = ["--keys", join(stateDir, "keys"), "--http-port", String(httpPort)];
  const began = performance.now();
  const child = spawn(
    process.execPath,
    [...ALL_IN_ONE_NODE_OPTIONS, main, ...options, "--nats-url", `nats://127.0.0.1:${natsPort}`],
    { stdio: "ignore", env: { ...cleanEnvironment(), NODE_COMPILE_CACHE: COMPILED } },
  );
  const ended = new Promise((resolve) => child.once("close", resolve));
  const isReady = () =>
    fetch(`http://127.0.0.1:${httpPort}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  while (!(await isReady())) {
    if (child.exitCode !== null) throw new Error(`it ended with ${child.exitCode}`);
    await delay(POLL_MS);
  }
  const readyMs = performance.now() - began;
  const processorMs = cpuMs(child.pid ?? 0);
  child.kill("SIGTERM");
  await ended;
  return { readyMs, processorMs };
}
