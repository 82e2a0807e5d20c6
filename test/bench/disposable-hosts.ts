/**
 * Times a real disposable host's join and shutdown, and compares the store and the services' heap after
 * 1,000 and 10,000 simulated hosts. Needs root.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { create, toBinary } from "@bufbuild/protobuf";
import { KeyPair, parseJoinToken } from "@ringwall/keys";
import { partitionOf, STREAMS } from "@ringwall/streams";
import { eventually } from "@ringwall/testkit";
import {
  answerOf,
  JoinRequestSchema,
  LeaseBatchSchema,
  requestBytes,
  WorkloadSource,
} from "@ringwall/wire";
import { AutoscaledTier, DATABASE_PORT } from "../support/kernel/autoscaled-tier.ts";
import type { Host } from "../support/lab/host.ts";
import { ControlPlane } from "../support/plane/control-plane.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const BENCH = "disposable-hosts";
const ROUNDS = 9;
const WAVE = 100;
const RULES =
  "{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=web], ports: [1] }] }";

/** Runs the benchmark, and prints a line for each figure. */
export async function bench(): Promise<void> {
  reportMachine(BENCH);
  await timeRealHosts();
  await measureChurn();
}

async function timeRealHosts(): Promise<void> {
  await using tier = await AutoscaledTier.create(1);
  const [slot = tier.host("slot-0")] = tier.slots;
  const times = {
    "agent start to enforced": [] as number[],
    "shutdown to dropped": [] as number[],
  };
  const until = async (holds: () => Promise<boolean>) => {
    const beganMs = performance.now();
    while (!(await holds())) await sleep(10);
    return performance.now() - beganMs;
  };
  // The tables that record flows keep the address.
  const rulesOf = (host: Host) => host.nft("list", "table", "inet", "ringwall").catch(() => "");
  const isListed = async () => (await rulesOf(tier.host("db"))).includes(slot.address());
  for (let round = 0; round < ROUNDS; round += 1) {
    const instance = await tier.launch(`web-${round}`, slot);
    const isEnforced = async () => /\bdrop\b/.test(await rulesOf(slot));
    times["agent start to enforced"].push(await until(isEnforced));
    await tier.untilCall(instance, DATABASE_PORT, true);
    const [, droppedMs] = await Promise.all([
      tier.shutDown(instance),
      until(async () => !(await isListed())),
    ]);
    times["shutdown to dropped"].push(droppedMs);
  }
  for (const [name, samples] of Object.entries(times))
    report({ bench: BENCH, case: name, unit: "ms", p50: Math.round(percentiles(samples).p50) });
}

async function measureChurn(): Promise<void> {
  await using plane = await ControlPlane.start();
  await plane.must(["apply", "-"], RULES);
  await plane.must("mode role=web enforced --expect 0".split(" "));
  await plane.operator.report({ id: "db", labels: { role: "db" }, addresses: ["10.0.0.1"] });
  const terms = "--ids web-* --uses 10000 --disposable --labels role=web";
  const token = parseJoinToken(await plane.must(`token create ${terms}`.split(" "))).login.key;
  for (let gone = 0; gone < 10_000;) {
    const ids: string[] = [];
    for (; ids.length < WAVE; gone += 1) ids.push(await join(plane, token, gone));
    const batch = create(LeaseBatchSchema, { workloads: ids, shuttingDown: ids });
    plane.bus.nc.publish(plane.bus.names.lease, toBinary(LeaseBatchSchema, batch));
    const count = async () => JSON.parse(await plane.must(["leases", "show", "--json"])).leased;
    await eventually("the removals", count, (leased) => leased === 0);
    if (gone === 1000 || gone === 10_000) await reportSizes(plane, gone);
  }
}

/** Sends what a gateway would relay, without its limit on each token's rate. */
async function join({ bus }: ControlPlane, token: KeyPair, number: number): Promise<string> {
  const [id, key] = [`web-${number}`, KeyPair.create("user")];
  const wish = { token: token.publicKey, key: key.publicKey, workloads: [id] };
  const request = toBinary(
    JoinRequestSchema,
    create(JoinRequestSchema, { ...wish, timeUnixMs: BigInt(Date.now()) }),
  );
  const signed = { request, tokenSignature: token.sign(request), keySignature: key.sign(request) };
  const patience = { timeout: 30_000 };
  const joining = requestBytes("agent.join", signed);
  const { data } = await bus.nc.request(bus.names.internal("agent.join"), joining, patience);
  const { error } = answerOf("agent.join", data);
  if (error !== undefined) throw new Error(error.message);
  const addresses = [`10.1.${number >> 8}.${number & 255}`];
  const inventory = { id, addresses, source: WorkloadSource.AGENT, speaker: key.publicKey };
  const subject = bus.names.internal("workload.report", partitionOf(id));
  await bus.nc.request(subject, requestBytes("workload.report", inventory), patience);
  return id;
}

async function reportSizes(plane: ControlPlane, gone: number): Promise<void> {
  await sleep(2000);
  const { heapUsed } = await plane.process("control-plane").memory();
  const sizes: Record<string, number> = { heap: Math.round(heapUsed / 1024) };
  for (const name of STREAMS) {
    const { state } = await plane.bus.jsm.streams.info(plane.bus.names.stream(name));
    sizes[name] = Math.round(state.bytes / 1024);
  }
  report({ bench: BENCH, case: `after ${gone} hosts`, unit: "KiB", ...sizes });
}
