/**
 * Measures the flow-keeper when every workload has 50 callers: its memory, and the time to check a
 * change that enforces all workloads at once. Then measures what the flow guard adds to a commit.
 */
import { createHash } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { DAY_S } from "@ringwall/analysis";
import { api, type Bus, connectBus } from "@ringwall/bus";
import { partitionOf, streamSettings } from "@ringwall/streams";
import { eventually, freePort, startNats, testKeys } from "@ringwall/testkit";
import {
  type CommitRequestSchema,
  FlowRecordSchema,
  Layer,
  Presence,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { document } from "../support/chaos/estate.ts";
import { Operator } from "../support/plane/operator.ts";
import { ServiceProcess } from "../support/plane/service-process.ts";
import { cpuMs, statusKiB } from "../support/process-figures.ts";
import { reported, tree } from "./fanout/estate.ts";
import { CALLERS, dailyRecords } from "./flows/records.ts";
import { report, reportMachine } from "./harness.ts";

type Draft = MessageInitShape<typeof CommitRequestSchema>;

const WORKLOADS = Number(process.env.RINGWALL_BENCH_WORKLOADS ?? 10_000);
const DAYS = Number(process.env.RINGWALL_BENCH_DAYS ?? 1);
const CHECKS = 5;
const COMMITS = 9;
/** The Node options that deploy/ uses for the flow-keeper. */
const NODE_ARGS = ["--max-semi-space-size=16"];
const READY_MS = 120_000;
const CHECK_MS = 60_000;
const FLEET = { fleet: ["all"] };
const ENFORCE_ALL = { selector: FLEET, mode: "enforced" };

/** Fills REGISTRY and FLOWS, starts a flow-keeper and runs the checks. */
export async function bench(): Promise<void> {
  reportMachine("flow-check");
  const nats = await startNats();
  const directory = await mkdtemp(join(tmpdir(), "ringwall-flow-check-"));
  const bus = await connectBus({ ...nats.access, name: "flow-check-bench" });
  const started: ServiceProcess[] = [];
  const start = async (service: "version-keeper" | "flow-keeper", ...args: string[]) => {
    const process = new ServiceProcess({
      service,
      name: `${service}-1`,
      isInstance: true,
      nodeArgs: NODE_ARGS,
      httpPort: await freePort(),
      logFile: join(directory, `${service}.log`),
      args: ["--nats-url", nats.url, "--keys", join(await testKeys(), service), ...args],
    });
    started.push(process);
    process.start();
    return process;
  };
  try {
    let versionKeeper = await start("version-keeper");
    const operator = new Operator(bus);
    const documents = tree().filter(({ path }) => !path.includes("/inventory/"));
    await operator.commit(documents, "the tree");
    await fill(bus);
    const keeper = await start("flow-keeper");
    const isServing = (problem: string) => problem === "";
    await eventually("the flow-keeper", () => keeper.problem(), isServing, READY_MS);
    await measure(bus, keeper.pid ?? 0, await draftOf(bus, operator, ENFORCE_ALL));
    const drafts = {
      "closes nothing": await draftOf(bus, operator, { selector: FLEET, mode: "simulation" }),
      "enforces one": await draftOf(bus, operator, {
        workload: reported(1)[0]?.id,
        mode: "enforced",
      }),
      "enforces all": await draftOf(bus, operator, ENFORCE_ALL),
    };
    for (const guard of ["auto", "off"]) {
      await versionKeeper.kill();
      versionKeeper = await start("version-keeper", "--guard", guard);
      await eventually("the version-keeper", () => versionKeeper.problem(), isServing, READY_MS);
      for (const [name, draft] of Object.entries(drafts)) await timeCommit(bus, draft, name, guard);
    }
  } finally {
    await Promise.all(started.map((process) => process.kill()));
    await bus.close();
    await nats.stop();
    await rm(directory, { recursive: true, force: true });
  }
}

/** Writes what a registrar and flow-keepers would have stored. */
async function fill(bus: Bus): Promise<void> {
  const workloads = reported(WORKLOADS);
  for (const [at, { id, labels, addresses }] of workloads.entries()) {
    const partition = partitionOf(id);
    const record = create(WorkloadRecordSchema, {
      id,
      labels: { ...labels },
      addresses: [...addresses],
      presence: Presence.LIVE,
    });
    const subject = bus.names.registryWorkload(partition, id);
    bus.nc.publish(subject, toBinary(WorkloadRecordSchema, record));
    for (const day of dailyRecords(workloads, at, DAYS)) {
      const place = bus.names.flow(partition, id, day.page?.day ?? 0);
      bus.nc.publish(place, toBinary(FlowRecordSchema, day));
    }
    if (at % 200 === 0) await bus.nc.flush();
  }
  const { name } = streamSettings(bus.names).get("FLOWS") ?? { name: "" };
  const stored = async () => (await bus.jsm.streams.info(name)).state.messages;
  await eventually("the pages", stored, (count) => count === WORKLOADS * DAYS, READY_MS);
}

async function measure(bus: Bus, pid: number, draft: Draft): Promise<void> {
  for (let turn = 1; turn <= CHECKS; turn += 1) {
    const [sinceMs, usedMs] = [performance.now(), cpuMs(pid)];
    const { error, brokenCount } = await api(bus).call(
      "flow.check",
      { draft, withinMs: BigInt(DAYS * DAY_S * 1_000) },
      { timeoutMs: CHECK_MS },
    );
    if (error !== undefined) throw new Error(error.message);
    report({
      bench: "flow-check",
      case: "check",
      workloads: WORKLOADS,
      flows: WORKLOADS * CALLERS * DAYS,
      turn,
      broken: brokenCount,
      ms: Math.round(performance.now() - sinceMs),
      processorMs: Math.round(cpuMs(pid) - usedMs),
      rssMiB: Math.round(statusKiB(pid, "VmRSS") / 1024),
      peakMiB: Math.round(statusKiB(pid, "VmHWM") / 1024),
    });
  }
}

/** Reports the median time of a dry run, which passes the same checks as the commit. */
async function timeCommit(bus: Bus, draft: Draft, name: string, guard: string): Promise<void> {
  const request = { ...draft, dryRun: true, override: "a benchmark" };
  const times: number[] = [];
  for (let turn = 0; turn < COMMITS; turn += 1) {
    const sinceMs = performance.now();
    const { result } = await api(bus).call("config.commit", request, { timeoutMs: CHECK_MS });
    if (result.case !== "accepted") throw new Error(`${name}: ${result.case}`);
    times.push(performance.now() - sinceMs);
  }
  const ms = Math.round(times.toSorted((a, b) => a - b)[COMMITS >> 1] ?? 0);
  report({ bench: "flow-check", case: `commit that ${name}`, workloads: WORKLOADS, guard, ms });
}

/** Returns a draft commit that adds an Inventory, after uploading its file. */
async function draftOf(bus: Bus, operator: Operator, fields: object): Promise<Draft> {
  const inventory = { kind: "Inventory", ...fields };
  const { path, text } = document("inventory", "enforced", inventory);
  const data = new TextEncoder().encode(text);
  const sha256 = createHash("sha256").update(data).digest();
  await put(bus, sha256, data);
  const head = await operator.head();
  return {
    expectedParent: head?.inputs?.commitId ?? new Uint8Array(),
    environment: "prod",
    puts: [{ layer: Layer.CORE, path, sha256, size: BigInt(data.length) }],
  };
}

async function put(bus: Bus, sha256: Uint8Array, data: Uint8Array): Promise<void> {
  const part = { sha256, index: 0, count: 1, data };
  await api(bus).call("config.blob", part);
}
