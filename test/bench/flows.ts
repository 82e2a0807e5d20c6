import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createInterface, type Interface } from "node:readline";
import { fileURLToPath } from "node:url";
import { KernelFlowTable } from "@ringwall/agent";
import { inNetns, Netlab, runTool } from "@ringwall/devenv";
import { EnforcementMode } from "@ringwall/wire";
import { Machine } from "../support/kernel/machine.ts";
import { policyOf } from "../support/kernel/policies.ts";
import { Witness } from "../support/kernel/witness.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const CALLER = fileURLToPath(new URL("flows/caller.ts", import.meta.url));
const SOURCES = 1000;
const PORTS = 16;
const ROUNDS = 15;
/** How long the agent's CPU use is measured. */
const SECONDS = Number(process.env.RINGWALL_BENCH_SECONDS ?? 180);
const LOOKS = 5;
/**
 * Production intervals: agents read the flow table every minute, send a heartbeat every 10 s and
 * list open connections every 10 minutes.
 */
const PACE = { readMs: 60_000, beatMs: 10_000 };
const LOOK_S = 600;
/** Conntrack timeout for unanswered UDP, in seconds. Below the default, so that all entries fit. */
const REMEMBERED_S = 20;
/** Length of a clock tick in /proc. */
const TICK_MS = 10;

/**
 * Measures the cost of recording flows: CPU time per new connection with and without the counting
 * table, and the agent's share of a core at 10,000 new connections a second from 1,000 sources.
 * Each connection is a single datagram, the cheapest possible. Needs root.
 */
export async function bench(): Promise<void> {
  reportMachine("flows");
  await using lab = await Netlab.open("b");
  await using machine = await Machine.add(lab, "server", { addresses: ["10.1.0.1/16"] });
  const server = machine.host;
  const sources = Array.from(
    { length: SOURCES },
    (_, at) => `10.1.${1 + (at >> 8)}.${at & 255}/16`,
  );
  const caller = await lab.addHost("caller", sources);
  const run = (...command: readonly string[]) => {
    const [binary = "ip", ...args] = inNetns(server.netns, command);
    return runTool(binary, args);
  };
  await run("nft", TRACKED);
  const kernel = new KernelFlowTable({
    nft: inNetns(server.netns, ["nft"]),
    localAddresses: () => server.addresses,
  });
  const [binary = "ip", ...args] = inNetns(caller.netns, [process.execPath, CALLER, "10.1.0.1"]);
  const child = spawn(binary, args);
  const lines = createInterface({ input: child.stdout });
  await nextLine(lines);
  const times = { with: [] as number[], without: [] as number[] };
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const kind of ["without", "with"] as const) {
      if (kind === "with") await kernel.recreate(nowS);
      else await kernel.remove();
      // The first round fills the sets, so the measured round has new connections from known
      // sources.
      await send(child, lines);
      await run("conntrack", "-F");
      times[kind].push(await send(child, lines));
      await run("conntrack", "-F");
    }
  }
  const [counted, plain] = [percentiles(times.with), percentiles(times.without)];
  report({
    bench: "flows",
    case: "new connection",
    unit: "us",
    p50: round(counted.p50),
    baseline: round(plain.p50),
    samples: ROUNDS,
    ratio: round(counted.p50 / plain.p50),
  });
  // Dropped packets create no conntrack entry, so each one counts as a new connection.
  await kernel.remove();
  await measureAgent(machine, kernel, 1, () => call(child, lines, 1, SECONDS));
  await run("nft", "delete table inet tracked");
  await run("sysctl", "-qw", `net.netfilter.nf_conntrack_udp_timeout=${REMEMBERED_S}`);
  await measureAgent(machine, kernel, PORTS, () => call(child, lines, PORTS, SECONDS));
  child.kill();
}

/** A chain that matches on conntrack state, as every policy does. */
const TRACKED =
  "add table inet tracked; add chain inet tracked input { type filter hook input priority 0; }; " +
  "add rule inet tracked input ct state established,related accept; " +
  "add rule inet tracked input udp dport 20000-30000 counter drop";

/**
 * Measures a whole agent for a few minutes. Listing open connections happens less often, so it is
 * timed separately. One port models a service with many callers; `PORTS` ports nearly fill the
 * sets.
 */
async function measureAgent(
  machine: Machine,
  kernel: KernelFlowTable,
  ports: number,
  callers: () => Promise<Called>,
): Promise<void> {
  const policy = policyOf(EnforcementMode.SIMULATION, []);
  await using witness = await Witness.start(machine, policy, [], PACE);
  const before = await ticks();
  const { sent } = await callers();
  const usedMs = ((await ticks()) - before) * TICK_MS;
  const beforeLooks = await ticks();
  for (let turn = 0; turn < LOOKS; turn += 1) await kernel.listOpenFlows();
  const lookMs = (((await ticks()) - beforeLooks) * TICK_MS) / LOOKS;
  report({
    bench: "flows",
    case: "agent",
    unit: "% of a core",
    sources: SOURCES,
    ports,
    told: witness.flows.size,
    perSecond: Math.round(sent / SECONDS),
    seconds: SECONDS,
    usedMs,
    lookMs,
    share: round((usedMs / SECONDS + lookMs / LOOK_S) / 10),
  });
}

/** Returns the CPU clock ticks of this process and its finished children. */
async function ticks(): Promise<number> {
  const stat = await readFile("/proc/self/stat", "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  // Sum utime, stime, cutime and cstime.
  return fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
}

/** One result line of caller.ts. */
interface Called {
  /** Microseconds of processor time. */
  readonly us: number;
  readonly sent: number;
}

/** Sends one round of datagrams and returns the CPU microseconds per connection. */
async function send(child: ChildProcessWithoutNullStreams, lines: Interface): Promise<number> {
  const { us, sent } = await call(child, lines, PORTS);
  return us / sent;
}

async function call(
  child: ChildProcessWithoutNullStreams,
  lines: Interface,
  ports: number,
  seconds = 0,
): Promise<Called> {
  const answer = nextLine(lines);
  child.stdin.write(`${seconds} ${ports}\n`);
  return JSON.parse(await answer) as Called; // written by caller.ts
}

function nextLine(lines: Interface): Promise<string> {
  return new Promise((resolve) => lines.once("line", resolve));
}

function nowS(): number {
  return Math.floor(Date.now() / 1000);
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
