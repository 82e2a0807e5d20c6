import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import {
  type Down,
  DownSchema,
  EnforcementMode,
  InputsSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { applyPolicy } from "./apply.ts";
import { boot } from "./boot.ts";
import type { PolicyRecord } from "./record.ts";
import { HostInstaller } from "./session/host-installer.ts";
import { FileStore } from "./store/file-store.ts";
import { MemoryBackend } from "./testing/memory-backend.ts";
import { MemoryStore } from "./testing/memory-store.ts";

function record(version: bigint, mode: EnforcementMode): PolicyRecord {
  const policy = canonical(create(WorkloadPolicySchema, { version, mode }));
  return { workload: "web-1", epoch: 1n, digest: bodyDigest(policy), inputs: undefined, policy };
}

const STORED = record(1n, EnforcementMode.VISIBILITY);
const TIGHTER = record(2n, EnforcementMode.ENFORCED);
const LOOSER = record(3n, EnforcementMode.SIMULATION);

function pushOf({ digest, policy }: PolicyRecord): Down {
  return create(DownSchema, {
    workloadId: "web-1",
    epoch: 1n,
    headVersion: policy.version,
    digest: Buffer.from(digest, "hex"),
    body: { case: "snapshot", value: policy },
  });
}

/** Boots a host whose previous agent installed a stricter policy but could not store it. */
async function restarted() {
  const [backend, store] = [new MemoryBackend(), new MemoryStore()];
  await store.save(STORED);
  await backend.install(TIGHTER.policy);
  return { backend, state: await boot(store, backend) };
}

describe("boot", () => {
  it("does not revert an installed policy that was never stored", async () => {
    const { backend, state } = await restarted();
    expect(backend.policy).toBe(TIGHTER.policy);
    expect(state).toMatchObject({ record: STORED, outcome: { kind: "overtaken" } });
  });

  it("reports the live ruleset's mode even if no stored policy has that mode", async () => {
    const { backend, state } = await restarted();
    const bare = await boot(new MemoryStore(), backend);
    const modes = [new HostInstaller(state).mode, new HostInstaller(bare).mode];
    expect(modes).toEqual([EnforcementMode.ENFORCED, EnforcementMode.ENFORCED]);
  });

  it("reports the inputs of a policy whose process ended before it was stored", async () => {
    const directory = await mkdtemp(join(tmpdir(), "ringwall-boot-"));
    onTestFinished(() => rm(directory, { recursive: true }));
    const open = () => new FileStore("web-1", join(directory, "state"), join(directory, "run"));
    const [older, newer] = [1n, 2n].map((configSequence) =>
      create(InputsSchema, { configSequence }),
    );
    const backend = new MemoryBackend();
    await open().save({ ...STORED, inputs: older });
    const ended = Promise.withResolvers<void>();
    const store = Object.assign(open(), {
      prepare: () => new Promise<void>(() => ended.resolve()),
    });
    const record = { ...TIGHTER, inputs: newer };
    void applyPolicy(backend, store, { record, previous: undefined, installed: false });
    await ended.promise;
    expect(new HostInstaller(await boot(open(), backend)).inputs).toEqual(newer);
    // After a reboot, the stored policy is in force again.
    expect(new HostInstaller(await boot(open(), new MemoryBackend())).inputs).toEqual(older);
  });

  it("reports the mode of a policy applied after boot", async () => {
    const installer = new HostInstaller((await restarted()).state);
    installer.push(pushOf(LOOSER));
    installer.onApplied({ kind: "applied" });
    expect(installer.mode).toBe(EnforcementMode.SIMULATION);
  });

  it("reports ENFORCED while an enforcing policy is still being applied", () => {
    const installer = new HostInstaller({
      record: STORED,
      outcome: { kind: "applied" },
      faults: [],
    });
    installer.push(pushOf(TIGHTER));
    expect(installer.isBusy).toBe(true);
    expect(installer.mode).toBe(EnforcementMode.ENFORCED);
  });

  it("keeps retrying the stored policy, without overriding a newer live ruleset", async () => {
    const { state } = await restarted();
    const order = new HostInstaller(state).retry();
    expect(order).toMatchObject({ record: STORED, installed: false, keepsEnforcedTable: true });
  });

  it("claims an unstored policy when a push has the same version with a different body", () => {
    const installer = new HostInstaller({
      record: STORED,
      outcome: { kind: "applied" },
      faults: [],
    });
    installer.push(pushOf(TIGHTER));
    installer.onApplied({ kind: "unstored", detail: "disk full" });
    expect(installer.claimed).toEqual({ record: STORED, installed: false });
    installer.push(pushOf(record(2n, EnforcementMode.SIMULATION)));
    expect(installer.claimed).toMatchObject({
      record: { digest: TIGHTER.digest },
      installed: true,
    });
  });

  it("lets a push replace the live ruleset, also on a retry", async () => {
    const installer = new HostInstaller((await restarted()).state);
    const { policy } = TIGHTER;
    const first = installer.push(pushOf(TIGHTER));
    installer.onApplied({ kind: "failed", detail: "no memory", mayBeInForce: false });
    const orders = [first, installer.retry()];
    expect(orders).toMatchObject([{ record: { policy } }, { record: { policy } }]);
    expect(orders.map((order) => "keepsEnforcedTable" in (order ?? {}))).toEqual([false, false]);
  });

  it("does not let a push loosen the ruleset before the agent knows that the host enforces", async () => {
    const [backend, store] = [new MemoryBackend(), new MemoryStore()];
    await store.save(STORED);
    await backend.install(TIGHTER.policy);
    const { current } = backend;
    backend.current = () => Promise.reject(new Error("nft is busy"));
    const installer = new HostInstaller(await boot(store, backend));
    backend.current = current;
    const order = installer.push(pushOf(LOOSER));
    if (order?.kind !== "apply") throw new Error("nothing is applied");
    const outcome = await applyPolicy(backend, store, order);
    installer.onApplied(outcome);
    expect(outcome.kind).toBe("overtaken");
    expect([backend.policy, installer.mode]).toEqual([TIGHTER.policy, EnforcementMode.ENFORCED]);
    expect("keepsEnforcedTable" in (installer.push(pushOf(LOOSER)) ?? {})).toBe(false);
  });
});
