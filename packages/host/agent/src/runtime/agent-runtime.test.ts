import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { systemClock } from "@ringwall/actor";
import { bodyDigest, canonical } from "@ringwall/rendered";
import {
  AckStatus,
  DownSchema,
  EnforcementMode,
  HelloAckSchema,
  type Up,
  UpSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { digestBytes } from "../digest.ts";
import { FileStore } from "../store/file-store.ts";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { MemoryStore } from "../testing/memory-store.ts";
import { AgentRuntime } from "./agent-runtime.ts";
import type { AgentTransport } from "./transport.ts";

const POLICY = canonical(
  create(WorkloadPolicySchema, { version: 3n, mode: EnforcementMode.ENFORCED }),
);
const RECORD = {
  workload: "web-1",
  epoch: 1n,
  digest: bodyDigest(POLICY),
  inputs: undefined,
  policy: POLICY,
};

/** A fake transport that records what is published. */
class Wire implements AgentTransport {
  readonly ups: { readonly subject: string; readonly up: Up }[] = [];
  readonly listeners = new Map<string, (payload: Uint8Array) => void>();
  readonly reconnects: (() => void)[] = [];
  failing = false;

  publish(
    subject: string,
    payload: Uint8Array,
    _trace: string | undefined,
    failed: (thrown: unknown) => void,
  ): void {
    if (this.failing) failed(new Error("connection is draining"));
    else this.ups.push({ subject, up: fromBinary(UpSchema, payload) });
  }

  flush(): void {}

  subscribe(subject: string, take: (payload: Uint8Array) => void): () => void {
    this.listeners.set(subject, take);
    return () => this.listeners.delete(subject);
  }

  onReconnect(call: () => void): void {
    this.reconnects.push(call);
  }
}

let wire: Wire;
let logged: string[];
let runtime: AgentRuntime;

beforeEach(() => {
  wire = new Wire();
  logged = [];
  runtime = new AgentRuntime({
    agentVersion: "test",
    subjects: (id) => ({ hello: `${id}.hello`, down: `${id}.down`, up: (gw) => `${id}.up.${gw}` }),
    log: (_level, message) => logged.push(message),
  });
});

async function settled(): Promise<void> {
  for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();
}

/** Answers the hello of web-1 and sends it POLICY. */
function pushPolicy(): void {
  const hello = wire.ups[0]?.up.body;
  const down = wire.listeners.get("web-1.down");
  const nonce = hello?.case === "hello" ? hello.value.nonce : 0n;
  const ack = create(HelloAckSchema, { nonce, gateway: "gw1" });
  const frame = { workloadId: "web-1", session: 5n };
  down?.(
    toBinary(
      DownSchema,
      create(DownSchema, { ...frame, seq: 1n, body: { case: "helloAck", value: ack } }),
    ),
  );
  const push = create(DownSchema, {
    ...frame,
    seq: 2n,
    epoch: 1n,
    headVersion: 3n,
    digest: digestBytes(RECORD.digest),
    body: { case: "snapshot", value: POLICY },
  });
  down?.(toBinary(DownSchema, push));
}

describe("AgentRuntime", () => {
  it("installs the stored policy before connecting", async () => {
    const store = new MemoryStore();
    await store.save(RECORD);
    const backend = new MemoryBackend();
    const agent = await runtime.add({ workload: "web-1", store, backend });
    expect(backend.policy).toBe(POLICY);
    expect(wire.ups).toEqual([]);
    runtime.open([wire]);
    expect(wire.ups[0]?.up.body).toMatchObject({ case: "hello", value: { appliedVersion: 3n } });
    expect(agent.status).toMatchObject({ version: 3n, installed: true, phase: "dialling" });
    await runtime.stop();
  });

  it("applies and stores a push, and acknowledges it to its gateway", async () => {
    const store = new MemoryStore();
    const agent = await runtime.add({ workload: "web-1", store, backend: new MemoryBackend() });
    runtime.open([wire]);
    pushPolicy();
    await settled();
    expect(wire.ups.at(-1)).toMatchObject({
      subject: "web-1.up.gw1",
      up: { session: 5n, body: { case: "ack", value: { status: AckStatus.APPLIED } } },
    });
    expect((await store.load()).record?.policy.version).toBe(3n);
    expect(agent.status.version).toBe(3n);
    await runtime.stop();
  });

  it("lists a refused policy for `agent status` until the agent restarts", async () => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-refused-"));
    onTestFinished(() => rm(directory, { recursive: true }));
    const store = new FileStore("web-1", directory);
    const backend = new MemoryBackend();
    backend.refuses.add(RECORD.digest);
    const agent = await runtime.add({ workload: "web-1", store, backend });
    runtime.open([wire]);
    pushPolicy();
    await expect.poll(() => store.loadRefused([]), { timeout: 60_000 }).toEqual([RECORD.digest]);
    await agent.stop();
    const restarted = new AgentRuntime({
      agentVersion: "test",
      subjects: () => ({ hello: "hello", down: "down", up: () => "up" }),
      log: () => undefined,
    });
    await restarted.add({ workload: "web-1", store, backend });
    restarted.open([wire]);
    await restarted.stop();
    expect(await store.loadRefused([])).toEqual([]);
  });

  it("refuses to add the same workload twice", async () => {
    const parts = { store: new MemoryStore(), backend: new MemoryBackend() };
    await runtime.add({ workload: "web-1", ...parts });
    await expect(runtime.add({ workload: "web-1", ...parts })).rejects.toMatchObject({
      code: "estate-invalid",
    });
  });

  it("logs a failed publish and keeps running", async () => {
    await runtime.add({
      workload: "web-1",
      store: new MemoryStore(),
      backend: new MemoryBackend(),
    });
    wire.failing = true;
    runtime.open([wire]);
    expect(logged).toContain("the agent could not send a message to NATS");
    wire.failing = false;
    const agent = runtime.get("web-1");
    expect(agent?.status.phase).toBe("dialling");
    await runtime.stop();
  });

  it("unsubscribes when stopped", async () => {
    await runtime.add({
      workload: "web-1",
      store: new MemoryStore(),
      backend: new MemoryBackend(),
    });
    runtime.open([wire]);
    await runtime.stop();
    expect(wire.listeners.size).toBe(0);
  });
});

it("an agent checks for drift at the configured interval", async () => {
  const timers = [];
  const after = (delayMs, call) => {
    timers.push({ delayMs, call });
    return () => {};
  };
  const quick = new AgentRuntime({
    agentVersion: "test",
    subjects: () => ({ hello: "hello", down: "down", up: () => "up" }),
    clock: { ...systemClock, after },
    driftMs: 500,
  });
  await quick.add({ workload: "web-1", store: new MemoryStore(), backend: new MemoryBackend() });
  timers[0].call();
  expect(timers.map(({ delayMs }) => delayMs)).toEqual([500, 500]);
});

/** Starts an agent with an open policy, whose drift checks do not end until the test says so. */
async function startHeldChecks(on: AgentRuntime) {
  const open = canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.VISIBILITY }));
  const store = new MemoryStore();
  await store.save({ ...RECORD, digest: bodyDigest(open), policy: open });
  const listing = Promise.withResolvers();
  const backend = new MemoryBackend();
  let reportChange = () => {};
  backend.watch = (changed) => {
    reportChange = () => changed(true);
    return () => {};
  };
  backend.findDrift = () => listing.promise;
  const agent = await on.add({ workload: "web-1", store, backend });
  onTestFinished(() => on.stop());
  on.open([wire]);
  return { agent, backend, listing, reportChange };
}

it("installs a policy during a drift check, whose repair then keeps that policy", async () => {
  const { agent, backend, listing, reportChange } = await startHeldChecks(runtime);
  const repairDrift = vi.spyOn(backend, "repairDrift");
  reportChange();
  pushPolicy();
  await new Promise(setImmediate);
  expect(backend.policy.mode).toBe(EnforcementMode.ENFORCED);
  expect(repairDrift).not.toHaveBeenCalled();
  const findings = { differences: [] };
  listing.resolve(findings);
  await new Promise(setImmediate);
  expect(repairDrift).toHaveBeenCalledExactlyOnceWith(backend.policy, findings);
  expect(agent.status).toMatchObject({ version: 3n, installed: true, driftCount: 0 });
});

it("reports the rules as not verified while a check hangs, although updates succeed", async () => {
  const timers = new Map<() => void, number>();
  const after = (delayMs: number, call: () => void) => {
    timers.set(call, delayMs);
    return () => timers.delete(call);
  };
  const { agent, listing, reportChange } = await startHeldChecks(
    new AgentRuntime({
      agentVersion: "test",
      subjects: (id) => ({ hello: "hello", down: `${id}.down`, up: () => "up" }),
      clock: { ...systemClock, after },
    }),
  );
  reportChange();
  pushPolicy();
  await new Promise(setImmediate);
  for (const [call, delayMs] of [...timers]) if (delayMs === 5000) call();
  expect(agent.status).toMatchObject({ version: 3n, unverified: expect.any(String) });
  listing.resolve({ differences: [] });
  await new Promise(setImmediate);
  expect(agent.status.unverified).toBeUndefined();
});

it("a drift check that waited behind an update checks the new policy, and keeps it", async () => {
  const open = canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.VISIBILITY }));
  const store = new MemoryStore();
  await store.save({ ...RECORD, digest: bodyDigest(open), policy: open });
  const [check, install] = [Promise.withResolvers(), Promise.withResolvers()];
  const backend = new MemoryBackend();
  let reportChange = () => {};
  backend.watch = (changed) => {
    reportChange = changed;
    return () => {};
  };
  const agent = await runtime.add({ workload: "web-1", store, backend });
  runtime.open([wire]);
  const checked = [];
  backend.repairDrift = async (policy) => {
    checked.push(policy.mode);
    await check.promise;
    return MemoryBackend.prototype.repairDrift.call(backend, policy);
  };
  backend.install = async (policy) => {
    await install.promise;
    return MemoryBackend.prototype.install.call(backend, policy);
  };

  reportChange();
  await new Promise(setImmediate);
  reportChange();
  pushPolicy();
  for (const { resolve } of [check, install]) {
    resolve();
    await new Promise(setImmediate);
  }
  expect(backend.policy.mode).toBe(EnforcementMode.ENFORCED);
  expect(checked).toEqual([EnforcementMode.VISIBILITY, EnforcementMode.ENFORCED]);
  expect(agent.status).toMatchObject({ version: 3n, installed: true, driftCount: 0 });
  await runtime.stop();
});
