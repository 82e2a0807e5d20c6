/**
 * Measures the latency of small commits in a small fleet, from the write to CONFIG until the last
 * host's acknowledgement. Writes are synced, and each service runs in its own process. Also reports
 * the time until the last policy is rendered and versioned, and the number of records written. Then
 * repeats the measurement with flow reporting alternately on and off.
 *
 * RINGWALL_BENCH_ROUNDS sets the number of rounds (default 60).
 */
import { loadavg } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { startNats } from "@ringwall/testkit";
import { document } from "../support/chaos/estate.ts";
import { ControlPlane, DELIVERY_SERVICES } from "../support/plane/control-plane.ts";
import type { Document, Reported } from "../support/plane/operator.ts";
import type { ServiceProcess } from "../support/plane/service-process.ts";
import { percentiles } from "../support/timing.ts";
import { Fleet } from "./fanout/fleet.ts";
import { agentId } from "./fanout/protocol.ts";
import { report, reportMachine } from "./harness.ts";

const ROUNDS = Number(process.env.RINGWALL_BENCH_ROUNDS ?? 60);
const AGENTS = 18;
/** Hosts per application. A change affects one application. */
const APP = 2;
/** Wait for records written after the last acknowledgement, which also count towards the change. */
const SETTLE_MS = 300;
/** Commits between switching flow reporting on and off. */
const TURN = 10;
const HOPS = ["RENDERED", "VERSIONS"] as const;

interface Times {
  readonly rendered: number;
  readonly versioned: number;
  readonly acked: number;
  readonly records: number;
}

/** Runs the benchmark and prints a line for each kind of change. */
export async function bench(): Promise<void> {
  reportMachine("change");
  const nats = await startNats({ jetstream: "sync_interval: always" });
  const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
  const fleet = new Fleet();
  try {
    await plane.operator.commit(tree(), "the tree");
    await plane.operator.reportAll(Array.from({ length: AGENTS }, (_, index) => workload(index)));
    await plane.ready();
    const size = { agents: AGENTS, connections: AGENTS, records: true };
    await fleet.order({ kind: "start", url: nats.url, ...size });
    const { times } = await fleet.expect({ kind: "expect-acks", count: AGENTS });
    await fleet.order({ kind: "open" });
    await times;
    await pause(SETTLE_MS);
    for (const affected of [APP, 0]) {
      const all: Times[] = [];
      for (let round = 1; round <= ROUNDS; round += 1) {
        all.push(await change(plane, fleet, affected, round));
      }
      print(affected, all);
    }
    const flowKeeper = await plane.add("flow-keeper");
    await plane.ready();
    await compareReports(plane, fleet, flowKeeper);
  } finally {
    fleet.stop();
    await plane.close();
    await nats.stop();
  }
}

/** Compares commit latency while hosts report new callers and while they do not. */
async function compareReports(
  plane: ControlPlane,
  fleet: Fleet,
  flowKeeper: ServiceProcess,
): Promise<void> {
  const times = { quiet: [] as number[], reporting: [] as number[] };
  const pages = () => flowKeeper.metric("ringwall_flow_pages_total");
  let stored = 0;
  for (let commit = 0; commit < ROUNDS * 2; commit += 1) {
    const isReporting = Math.floor(commit / TURN) % 2 === 1;
    if (commit % TURN === 0) {
      await fleet.order({ kind: "callers", areNew: isReporting });
      await pause(SETTLE_MS * TURN);
      stored -= isReporting ? await pages() : 0;
    }
    const { acked } = await change(plane, fleet, APP, ROUNDS + commit + 1);
    times[isReporting ? "reporting" : "quiet"].push(acked);
    if (commit % TURN === TURN - 1) stored += isReporting ? await pages() : 0;
  }
  const [reporting, quiet] = [percentiles(times.reporting), percentiles(times.quiet)];
  report({
    bench: "change",
    case: "the same while hosts report who calls them",
    unit: "ms",
    p50: round(reporting.p50),
    baseline: round(quiet.p50),
    ratio: round(reporting.p50 / quiet.p50),
    pages: stored,
    rounds: ROUNDS,
    load: round(loadavg()[0] ?? 0),
  });
}

async function change(
  { operator, bus }: ControlPlane,
  fleet: Fleet,
  affected: number,
  round: number,
): Promise<Times> {
  const { jsm, names } = bus;
  const read = (stream: string) => jsm.streams.info(names.stream(stream));
  const before = await Promise.all(HOPS.map(read));
  const expected =
    affected === 0 ? undefined : await fleet.expect({ kind: "expect-acks", count: affected });
  await operator.commit([affected === 0 ? unused(round) : rules(0, round)], `${affected} ${round}`);
  const acked = (await expected?.times) ?? [];
  await pause(SETTLE_MS);
  const config = await jsm.streams.info(names.stream("CONFIG"));
  const stored = Date.parse(String(config.state.last_ts));
  let records = 0;
  const hops: number[] = [];
  for (const [index, stream] of HOPS.entries()) {
    const { state } = await read(stream);
    records += state.last_seq - (before[index]?.state.last_seq ?? 0);
    hops.push(Date.parse(String(state.last_ts)) - stored);
  }
  const [rendered = 0, versioned = 0] = hops;
  return { rendered, versioned, acked: Math.max(0, ...acked.map((at) => at - stored)), records };
}

function print(affected: number, all: readonly Times[]): void {
  const of = (what: keyof Times) => percentiles(all.map((times) => times[what]));
  const acked = of("acked");
  report({
    bench: "change",
    case: `a commit that concerns ${affected} hosts`,
    unit: "ms",
    ...(affected === 0
      ? {}
      : { p50: round(acked.p50), p99: round(acked.p99), versionedP50: of("versioned").p50 }),
    renderedP50: of("rendered").p50,
    records: of("records").p50,
    mostRecords: of("records").p99,
    rounds: all.length,
    load: round(loadavg()[0] ?? 0),
  });
}

function workload(index: number): Reported {
  const labels = { fleet: "all", app: `app-${Math.floor(index / APP)}` };
  return { id: agentId(index), labels, addresses: [`10.0.0.${index + 1}`] };
}

function tree(): readonly Document[] {
  const enforced = { kind: "Inventory", selector: { fleet: ["all"] }, mode: "enforced" };
  return [
    document("inventory", "enforced", enforced),
    ...Array.from({ length: AGENTS / APP }, (_, app) => rules(app, 0)),
  ];
}

function rules(app: number, round: number): Document {
  const peers = [{ workloads: { app: [`app-${(app + 1) % (AGENTS / APP)}`] } }];
  const entries = [{ protocol: "tcp", ports: [String(1000 + round)] }];
  const body = { kind: "Ruleset", scope: { app: [`app-${app}`] } };
  return document("ruleset", `app-${app}`, { ...body, rules: [{ name: "in", peers, entries }] });
}

/** Returns an address group that no rule uses. */
function unused(round: number): Document {
  const cidrs = [`10.251.0.${round % 256}/32`];
  return document("address-group", "unused", { kind: "AddressGroup", cidrs });
}

function round(value: number): number {
  return Number(value.toPrecision(3));
}
