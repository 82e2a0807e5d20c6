/** Runs the `peer` benchmark. Its arguments are the hosts' network namespaces. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { api, connectBus } from "@ringwall/bus";
import { inNetns, runTool } from "@ringwall/devenv";
import { accessTo, eventually, startNats } from "@ringwall/testkit";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { ServiceProcess } from "../../support/plane/service-process.ts";
import { childrenCpuMs, cpuBetween, cpuMs } from "../fanout/cpu.ts";
import { profileAll } from "../fanout/processes.ts";
import { type Change, portOf, Ring } from "./estate.ts";
import { HOSTS, SIZE, SWITCH_ADDRESS } from "./network.ts";
import { SessionTap } from "./session-tap.ts";

const ROUNDS = Number(process.env.PEER_ROUNDS ?? 10);
const CHANGES = (process.env.PEER_CHANGES ?? "noop,peer20,peer1000,move,all").split(",");
const IS_SYNCED = process.env.RINGWALL_BENCH_SYNCED === "1";
const NATS_PORT = 4222;
const AGENT_HTTP_PORT = 9464;
/** Pause after all guests have their first policy. */
const REST_MS = 5000;
const DEADLINE_MS = 180_000;

process.setMaxListeners(0);
const namespaces = process.argv.slice(2);
const ring = new Ring(SIZE, HOSTS);
const directory = await mkdtemp(join(tmpdir(), "ringwall-bench-"));
const server = await startNats({
  port: NATS_PORT,
  // All addresses of the switch's namespace.
  config: `listen: "0.0.0.0:${NATS_PORT}"`,
  jetstream: IS_SYNCED ? "sync_interval: always" : "",
});
const plane = await ControlPlane.start({ nats: server, separate: DELIVERY_SERVICES });
const services = new Map(DELIVERY_SERVICES.map((name) => [name, plane.process(name)]));
const agents = ring.hosts().map(({ id }, index) => agentOf(id, namespaces[index] ?? ""));
const sessions = await connectBus({ ...(await accessTo(server.url, "agents")), name: "tap" });
const tap = new SessionTap(sessions);
try {
  await prepare();
  const profiled = new Map([...services, ...agents.map((each) => [each.name, each] as const)]);
  await profileAll(profiled, "start");
  for (const name of CHANGES) await runRounds(name);
  await profileAll(profiled, "stop");
} finally {
  await Promise.all([...agents.map((agent) => agent.kill()), sessions.close(), plane.close()]);
  await server.stop();
  await rm(directory, { recursive: true, force: true });
}

function agentOf(id: string, netns: string): ServiceProcess {
  return new ServiceProcess({
    service: "agent",
    name: id,
    wrapper: inNetns(netns, []),
    httpPort: AGENT_HTTP_PORT,
    logFile: join(directory, `${id}.log`),
    args: [
      ["--workload", id],
      ["--state-dir", join(directory, id)],
      ["--backend", "nftables"],
      ["--pods", "registry"],
      ["--nats-url", `nats://${SWITCH_ADDRESS}:${NATS_PORT}`],
      ["--keys", server.keysOf("everything")],
    ].flat(),
  });
}

async function prepare(): Promise<void> {
  await plane.operator.commit(ring.tree(), "the tree");
  await plane.operator.reportAll(ring.hosts());
  await plane.operator.reportAll(ring.workloads());
  await plane.ready();
  for (const agent of agents) agent.start();
  const isDone = ({ converged, acked }: Convergence) => converged && acked === SIZE + HOSTS;
  await eventually("every workload has its policy", () => convergence(0n), isDone, DEADLINE_MS);
  await setTimeout(REST_MS);
}

interface Convergence {
  readonly converged: boolean;
  readonly acked: number;
}

function convergence(configSequence: bigint): Promise<Convergence> {
  return api(plane.bus).call("status.convergence", { configSequence });
}

async function runRounds(name: string): Promise<void> {
  const change = ring.changes().get(name);
  if (change === undefined) throw new Error(`there is no change ${name}`);
  for (let round = 0; round < ROUNDS; round += 1) {
    const figures = await measure(change, round);
    if (name === "all") await checkKernel(portOf(round));
    const line = { bench: "peer", case: name, n: SIZE, hosts: HOSTS, round, ...figures };
    process.stdout.write(`${JSON.stringify(line, toHundredths)}\n`);
  }
}

async function measure({ affected, make }: Change, round: number) {
  const nextCommit = ((await plane.operator.head())?.inputs?.configSequence ?? 0n) + 1n;
  tap.clear();
  const before = cpuByProcess();
  const sinceMs = performance.now();
  await make(plane.operator, round);
  const commit = performance.now() - sinceMs;
  while (affected === 0 && !(await convergence(nextCommit)).converged) await setTimeout(1);
  const convergedMs = performance.now();
  const { pushedMs, ackedMs, pushes } = await tap.delivery(affected);
  const times =
    affected === 0
      ? { hv: convergedMs - sinceMs }
      : { pushed: pushedMs - sinceMs, hv: ackedMs - sinceMs };
  const cpu = cpuBetween(before, cpuByProcess());
  return { unit: "ms", affected, pushes, commit, ...times, cpu };
}

/** "agents" sums the agents, and "nft" their child processes. */
function cpuByProcess(): ReadonlyMap<string, number> {
  const pidsOf = (processes: Iterable<readonly [string, ServiceProcess]>) =>
    new Map([...processes].map(([name, { pid }]) => [name, pid]));
  const sum = (times: Iterable<number>) => [...times].reduce((total, ms) => total + ms, 0);
  return new Map([
    ...cpuMs(pidsOf(services).set("nats-server", server.pid)),
    ["agents", sum(cpuMs(pidsOf(agents.map((each) => [each.name, each]))).values())],
    ["nft", sum(agents.map(({ pid }) => childrenCpuMs(pid)))],
  ]);
}

/** Checks that the measured change reached the first host's kernel. */
async function checkKernel(port: number): Promise<void> {
  const list = ["nft", "list", "table", "inet", "ringwall_guests"];
  const [command = "ip", ...args] = inNetns(namespaces[0] ?? "", list);
  if (!(await runTool(command, args)).includes(`dport ${port} `)) {
    throw new Error(`port ${port} is not in the first host's kernel`);
  }
}

function toHundredths(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toFixed(2)) : value;
}
