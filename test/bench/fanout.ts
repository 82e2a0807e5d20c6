/**
 * Runs all services and 10,000 agents with real sessions over up to 200 connections, on one
 * machine. Measures:
 *
 * - the time from a commit until every affected agent has acknowledged it
 * - the time for all agents to reconnect at once
 * - the time until a revoked agent's session ends
 * - a gateway's memory per idle session
 *
 * The baselines, from the same run, are the same number of core NATS messages and replies, with and
 * without the work that a host does per push. CPU time is reported per process; "agents" is the
 * single process that runs all hosts.
 *
 * RINGWALL_BENCH_AGENTS and RINGWALL_BENCH_ROUNDS change the size. RINGWALL_BENCH_PROFILE names a
 * directory for CPU profiles of the services during the changes.
 */
import { loadavg } from "node:os";
import { setTimeout } from "node:timers/promises";
import { api, type Bus, connectBus } from "@ringwall/bus";
import { accessTo, eventually, startNats } from "@ringwall/testkit";
import { ControlPlane, DELIVERY_SERVICES } from "../support/plane/control-plane.ts";
import { unixMs } from "../support/timing.ts";
import { group, reported, tree } from "./fanout/estate.ts";
import { Fleet } from "./fanout/fleet.ts";
import { plainRound } from "./fanout/plain.ts";
import { type Processes, pids, profile } from "./fanout/processes.ts";
import { agentId } from "./fanout/protocol.ts";
import { Rounds } from "./fanout/rounds.ts";
import { type Spread, spreadSince } from "./fanout/spread.ts";
import { report, reportMachine } from "./harness.ts";

const AGENTS = Number(process.env.RINGWALL_BENCH_AGENTS ?? 10_000);
const ROUNDS = Number(process.env.RINGWALL_BENCH_ROUNDS ?? 7);
const CONNECTIONS = Math.max(1, Math.min(200, Math.ceil(AGENTS / 50)));
const POLL_MS = 100;
/** Long enough for a gateway to catch up and to drop its short-lived state about Hellos. */
const REST_MS = 5000;
const DEADLINE_MS = 120_000;

interface Stage extends Processes {
  readonly bus: Bus;
  /** A connection in the agents' NATS account, for the baseline messages. */
  readonly agents: Bus;
}

/** Runs the benchmark and prints a line for each figure. */
export async function bench(): Promise<void> {
  process.setMaxListeners(0);
  reportMachine("fanout");
  const server = await startNats();
  const plane = await ControlPlane.start({ nats: server, separate: DELIVERY_SERVICES });
  const bus = await connectBus({ ...server.access, name: "bench" });
  const agents = await connectBus({ ...(await accessTo(server.url, "agents")), name: "plain" });
  const stage = { server, plane, bus, agents, fleet: new Fleet() };
  try {
    await prepare(stage);
    await sessions(stage);
    await changes(stage);
    await storms(stage);
    await revocations(stage);
  } finally {
    stage.fleet.stop();
    await agents.close();
    await bus.close();
    await plane.close();
    await server.stop();
  }
}

async function prepare({ plane, fleet, server }: Stage): Promise<void> {
  await plane.operator.commit(tree(), "the tree");
  await plane.operator.reportAll(reported(AGENTS));
  await plane.ready();
  const order = { url: server.url, agents: AGENTS, connections: CONNECTIONS };
  await fleet.order({ kind: "start", ...order });
}

/** Measures the delivery of the first policies and a gateway's memory per idle session. */
async function sessions(stage: Stage): Promise<void> {
  const { plane, fleet } = stage;
  const gateway = plane.process("agent-gateway");
  await setTimeout(REST_MS);
  const before = await gateway.memory();
  const { times } = await fleet.expect({ kind: "expect-acks", count: AGENTS });
  const sinceMs = unixMs();
  await fleet.order({ kind: "open" });
  const first = spreadSince(sinceMs, await times);
  await allSynced(stage);
  print("first policies", first);
  await setTimeout(REST_MS);
  const after = await gateway.memory();
  const grown = after.heapUsed + after.external - before.heapUsed - before.external;
  report({
    bench: "fanout",
    case: "idle session",
    unit: "KiB",
    sessions: AGENTS,
    value: round(grown / AGENTS / 1024),
    heap: round((after.heapUsed - before.heapUsed) / AGENTS / 1024),
    rss: round((after.rss - before.rss) / AGENTS / 1024),
    must: 10,
    goal: 4,
  });
}

/**
 * Measures commits that affect all agents or one agent, alternating with two baselines: bare
 * messages, and messages for which each receiver does a host's work. All hosts share one process
 * here, so that work is serial, whereas real hosts do it in parallel.
 */
async function changes(stage: Stage): Promise<void> {
  const { fleet, agents } = stage;
  await fleet.order({ kind: "plain" });
  const bare = new Rounds();
  const applied = new Rounds();
  const all = new Rounds();
  const one = new Rounds();
  await profile(stage, "start");
  for (let index = 1; index <= ROUNDS; index += 1) {
    await bare.add(pids(stage), () => plainRound(agents, AGENTS, "bare"));
    await applied.add(pids(stage), () => plainRound(agents, AGENTS, "applied"));
    await all.add(pids(stage), () => change(stage, "everywhere", index, AGENTS));
    await allSynced(stage);
    await one.add(pids(stage), () => change(stage, "alone", index, 1));
    await allSynced(stage);
  }
  await profile(stage, "stop");
  print("plain messages and answers", bare.middle);
  print("plain messages, applied by hosts", applied.middle, {}, bare.middle);
  const toApplied = round(all.middle.max / applied.middle.max);
  const limits = { must: 1000, goal: 300, ratioToApplied: toApplied };
  print("one change, all affected", all.middle, limits, bare.middle);
  print("one change, one affected", one.middle);
  const costs = { "plain messages": bare, "applied messages": applied, "one change": all };
  for (const [name, { cpu }] of Object.entries(costs)) {
    report({ bench: "fanout", case: `cpu of ${name}, all affected`, unit: "ms", ...cpu });
  }
}

/** Commits a change and measures the time until the affected agents have acknowledged it. */
async function change(
  { fleet, plane }: Stage,
  name: "everywhere" | "alone",
  index: number,
  affected: number,
): Promise<Spread> {
  const { times } = await fleet.expect({ kind: "expect-acks", count: affected });
  const sinceMs = unixMs();
  await plane.operator.commit([group(name, index)], `${name} ${index}`);
  return spreadSince(sinceMs, await times);
}

/**
 * Measures reconnect storms: first all agents reconnect at once, then the server is killed and
 * restarted.
 */
async function storms(stage: Stage): Promise<void> {
  const { fleet, server } = stage;
  const limits = { must: 5000, goal: 2000 };
  for (const way of ["agents reconnect", "server restarts"] as const) {
    const { times } = await fleet.expect({ kind: "expect-sessions" });
    if (way === "server restarts") await server.kill();
    if (way === "server restarts") await server.restart();
    const sinceMs = unixMs();
    if (way === "agents reconnect") await fleet.order({ kind: "reconnect" });
    const spread = spreadSince(sinceMs, await times);
    await allSynced(stage);
    print(way, { ...spread, max: unixMs() - sinceMs }, limits);
  }
}

/** Measures the time from revoking an agent until the gateway has ended its session. */
async function revocations({ plane }: Stage): Promise<void> {
  const gateway = plane.process("agent-gateway");
  const ended = () => gateway.metric("ringwall_revoked_sessions_total");
  const times: number[] = [];
  for (let index = 0; index < ROUNDS; index += 1) {
    const before = await ended();
    const sinceMs = unixMs();
    await plane.operator.revoke(agentId(index));
    await eventually("the session's end", ended, (count) => count > before, DEADLINE_MS);
    times.push(unixMs() - sinceMs);
  }
  print("an agent is revoked", spreadSince(0, times), { must: 1000 });
}

/** Waits until the gateway reports that every agent has acknowledged the latest policy. */
async function allSynced({ bus }: Stage): Promise<void> {
  // Each request makes the gateway scan all sessions, so poll at intervals.
  const ask = () =>
    api(bus).call("status.convergence", {
      configSequence: 0n,
    });
  await eventually(
    "everybody has acknowledged the head",
    () =>
      setTimeout(POLL_MS)
        .then(ask)
        .catch(() => undefined),
    (answer) => answer?.converged === true && answer.agents === AGENTS,
    DEADLINE_MS,
  );
}

function print(
  name: string,
  { min, p50, p99, max }: Spread,
  limits: Readonly<Record<string, number>> = {},
  bare?: Spread,
): void {
  report({
    bench: "fanout",
    case: name,
    unit: "ms",
    agents: AGENTS,
    min: round(min),
    p50: round(p50),
    p99: round(p99),
    max: round(max),
    ...(bare === undefined ? {} : { baseline: round(bare.max), ratio: round(max / bare.max) }),
    ...limits,
    load: round(loadavg()[0] ?? 0),
  });
}

function round(value: number): number {
  return Number(value.toPrecision(3));
}
