/**
 * Measures four changes that comparable systems also support:
 *
 * - `peer20`, `peer1000`: a peer joins a set that 20 or 1,000 workloads allow
 * - `move`: a workload moves to another application
 * - `all`: a rule changes for all workloads
 *
 * Each round prints `commit` (milliseconds until the change is stored), `hv` (milliseconds until
 * the last host has it in force) and the CPU time of each process.
 *
 * PEER_N sets the number of workloads (default 1,000). The first PEER_NFT of them (default 0) use
 * real nftables in their own network namespaces, which needs root. Each case in PEER_CHANGES runs
 * PEER_ROUNDS times. RINGWALL_BENCH_PROFILE names a directory for CPU profiles.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { startNats } from "@ringwall/testkit";
import { ReplicatedControlPlane } from "../support/chaos/control-plane.ts";
import { cpuBetween, cpuMs } from "./fanout/cpu.ts";
import { Fleet } from "./fanout/fleet.ts";
import { type Processes, pids, profile } from "./fanout/processes.ts";
import { unixMs } from "./fanout/protocol.ts";
import { reportMachine } from "./harness.ts";
import { type Change, Ring } from "./peer/estate.ts";

const SIZE = Number(process.env.PEER_N ?? 1000);
const KERNELS = Number(process.env.PEER_NFT ?? 0);
const ROUNDS = Number(process.env.PEER_ROUNDS ?? 10);
const CHANGES = (process.env.PEER_CHANGES ?? "peer20,peer1000,move,all").split(",");
/** Pauses after all agents have their first policy, and after each round. */
const REST_MS = 5000;
const SETTLE_MS = 100;

/** Runs the benchmark and prints a line for each round. */
export async function bench(): Promise<void> {
  process.setMaxListeners(0);
  reportMachine("peer");
  const ring = new Ring(SIZE);
  const spaces = Array.from({ length: KERNELS }, (_, index) => `rwpeer${process.pid}x${index}`);
  const directory = await mkdtemp(join(tmpdir(), "ringwall-bench-"));
  const server = await startNats();
  const plane = await ReplicatedControlPlane.start({ url: server.url, instances: 1 });
  const stage = { server, plane, fleet: new Fleet() };
  try {
    for (const space of spaces) execFileSync("ip", ["netns", "add", space]);
    await prepare(stage, ring, { spaces, directory });
    await profile(stage, "start");
    for (const name of CHANGES) {
      const change = ring.changes().get(name);
      if (change === undefined) throw new Error(`there is no change ${name}`);
      for (let round = 0; round < ROUNDS; round += 1) {
        const line = { bench: "peer", case: name, n: SIZE, nft: KERNELS, round };
        const figures = await measure(stage, change, round);
        if (name === "peer20") checkKernel(spaces[0], ring.clientAddress, round % 2 === 0);
        process.stdout.write(`${JSON.stringify({ ...line, ...figures })}\n`);
      }
    }
    await profile(stage, "stop");
  } finally {
    stage.fleet.stop();
    await plane.stop();
    await server.stop();
    await rm(directory, { recursive: true, force: true });
    for (const space of spaces) removeSpace(space);
  }
}

/**
 * Deletes a namespace and its processes. A killed agent's nft monitor would exit only at the next
 * rule change, which never comes.
 */
function removeSpace(space: string): void {
  const left = execFileSync("ip", ["netns", "pids", space], { encoding: "utf8" }).match(/\d+/g);
  // Ignore errors: a process may have just exited.
  if (left !== null) spawnSync("kill", left);
  execFileSync("ip", ["netns", "del", space]);
}

async function prepare(
  { server, plane, fleet }: Processes,
  ring: Ring,
  kernels: { readonly spaces: readonly string[]; readonly directory: string },
): Promise<void> {
  await plane.operator.commit(ring.tree(), "the tree");
  await plane.operator.reportAll(ring.workloads());
  await plane.ready();
  const connections = Math.min(200, Math.ceil(SIZE / 50));
  await fleet.order({ kind: "start", url: server.url, agents: SIZE, connections, kernels });
  const { times } = await fleet.expect({ kind: "expect-acks", count: SIZE });
  await fleet.order({ kind: "open" });
  await times;
  await setTimeout(REST_MS);
}

async function measure(stage: Processes, { affected, make }: Change, round: number) {
  const { times } = await stage.fleet.expect({ kind: "expect-acks", count: affected });
  // Exclude this process, whose CPU time is mostly spent measuring the others.
  const others = new Map([...pids(stage)].filter(([name]) => name !== "operator"));
  const before = cpuMs(others);
  const sinceMs = unixMs();
  await make(stage.plane.operator, round);
  const commit = hundredths(unixMs() - sinceMs);
  const hv = hundredths(Math.max(...(await times)) - sinceMs);
  await setTimeout(SETTLE_MS);
  const used = Object.entries(cpuBetween(before, cpuMs(others)));
  const cpu = Object.fromEntries(used.map(([name, ms]) => [name, hundredths(ms)]));
  return { unit: "ms", affected, commit, hv, cpu };
}

/** Checks that the measured change reached the kernel. */
function checkKernel(space: string | undefined, address: string, isPeer: boolean): void {
  if (space === undefined) return;
  const list = ["netns", "exec", space, "nft", "list", "table", "inet", "ringwall"];
  const words = execFileSync("ip", list, { encoding: "utf8" }).split(/[\s,]+/);
  if (words.includes(address) !== isPeer) {
    throw new Error(`${address} is ${isPeer ? "not" : "still"} a peer in the kernel of ${space}`);
  }
}

function hundredths(ms: number): number {
  return Number(ms.toFixed(2));
}
