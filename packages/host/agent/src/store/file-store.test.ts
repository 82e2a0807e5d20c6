import { mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import {
  DownSchema,
  EnforcementMode,
  fromHex,
  InputsSchema,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { applyPolicy } from "../apply.ts";
import { boot } from "../boot.ts";
import type { PolicyRecord } from "../record.ts";
import { HostInstaller } from "../session/host-installer.ts";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { ANY_WORKLOAD, FileStore } from "./file-store.ts";

let directory: string;
let store: FileStore;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-store-"));
  store = new FileStore("web-1", directory);
});

afterEach(async () => {
  await rm(directory, { recursive: true });
});

function record(version: bigint, workload = "web-1"): PolicyRecord {
  const policy = canonical(
    create(WorkloadPolicySchema, {
      version,
      mode: EnforcementMode.ENFORCED,
      inboundRules: [{ ruleId: `r${version}/tcp`, peerCidrs: ["10.0.0.1/32"], protocol: 1 }],
    }),
  );
  const inputs = create(InputsSchema, { generation: 5n, configSequence: version });
  return { workload, epoch: 2n, digest: bodyDigest(policy), inputs, policy };
}

describe("a host that loses power while it stores a new policy", () => {
  it("rejects the older policy from a restored control plane", async () => {
    const [former, later] = [record(3n), record(4n)];
    await store.save(former);
    const powerLost = Promise.withResolvers<void>();
    const persist = () => new Promise<void>(() => powerLost.resolve());
    const dying = Object.assign(new MemoryBackend(), { persist });
    void applyPolicy(dying, store, { record: later, previous: undefined, installed: false });
    await powerLost.promise;

    const rebooted = new MemoryBackend();
    await rebooted.install(later.policy);
    const installer = new HostInstaller(await boot(new FileStore("web-1", directory), rebooted));

    const { epoch, inputs, digest, policy: value } = former;
    const push = create(DownSchema, {
      workloadId: "web-1",
      epoch,
      inputs,
      headVersion: 3n,
      digest: fromHex(digest),
      body: { case: "snapshot", value },
    });
    expect(installer.push(push)).toEqual({ kind: "out-of-step" });
    expect(installer.record).toEqual(later);
  });

  it("ignores a partially written policy", async () => {
    await store.save(record(3n));
    await store.prepare(record(4n));
    await truncate(join(directory, "policy.tmp"), 50);
    const state = await new FileStore("web-1", directory).load();
    expect(state).toEqual({ record: record(3n), faults: [] });
  });
});

describe("FileStore", () => {
  it("loads the saved policy, epoch and inputs", async () => {
    await store.save(record(3n));
    const state = await new FileStore("web-1", directory).load();
    expect(state.record).toEqual(record(3n));
    expect(state.faults).toEqual([]);
  });

  it("loads any policy for ANY_WORKLOAD, but none for a different workload", async () => {
    await store.save(record(3n));
    expect((await new FileStore(ANY_WORKLOAD, directory).load()).record).toEqual(record(3n));
    const { record: none, faults } = await new FileStore("web-2", directory).load();
    expect([none, faults[0]]).toEqual([undefined, expect.stringContaining('workload "web-1"')]);
  });

  it("loads no policy and no errors from a new directory", async () => {
    expect(await store.load()).toEqual({ record: undefined, faults: [] });
  });

  it("keeps the last policy intact when the next one cannot be written", async () => {
    await store.save(record(1n));
    await mkdir(join(directory, "policy.tmp"));
    await expect(store.save(record(2n))).rejects.toMatchObject({ code: "store-unwritable" });
    expect((await store.load()).record?.policy.version).toBe(1n);
    await rm(join(directory, "policy.tmp"), { recursive: true });
    await store.save(record(2n));
    expect((await store.load()).record?.policy.version).toBe(2n);
  });

  it.each([
    ["truncated", (path: string) => truncate(path, 60)],
    ["empty", (path: string) => truncate(path, 0)],
    [
      "foreign",
      (path: string) => writeFile(path, "something else that is long enough for a header"),
    ],
    [
      "altered",
      async (path: string) => {
        const bytes = await readFile(path);
        bytes[bytes.length - 1] = (bytes[bytes.length - 1] ?? 0) ^ 1;
        await writeFile(path, bytes);
      },
    ],
  ])(
    "falls back to the previous policy and reports it when the latest is %s",
    async (_name, damage) => {
      await store.save(record(1n));
      await store.save(record(2n));
      await damage(join(directory, "policy"));
      const state = await store.load();
      expect(state.record?.policy.version).toBe(1n);
      expect(state.faults.join()).toContain("damaged");
    },
  );

  it("loads no policy when both files are damaged, and reports that the host is left as it is", async () => {
    await store.save(record(1n));
    await store.save(record(2n));
    await truncate(join(directory, "policy"), 3);
    await truncate(join(directory, "policy.before"), 3);
    const state = await store.load();
    expect(state.record).toBeUndefined();
    expect(state.faults.at(-1)).toContain("host is left as it is");
  });

  it("does not overwrite the good backup with a damaged policy", async () => {
    await store.save(record(1n));
    await store.save(record(2n));
    await truncate(join(directory, "policy"), 60);
    expect((await store.load()).record?.policy.version).toBe(1n);
    await store.save(record(3n));
    await truncate(join(directory, "policy"), 60);
    expect((await new FileStore("web-1", directory).load()).record?.policy.version).toBe(1n);
  });

  it("refuses another workload's policy", async () => {
    const other = new FileStore("web-2", directory);
    await other.save(record(1n, "web-2"));
    expect((await store.load()).faults[0]).toContain('belongs to workload "web-2"');
  });

  it("leaves no temporary file behind", async () => {
    await store.probe();
    await store.save(record(1n));
    await store.save(record(2n));
    expect((await readdir(directory)).sort()).toEqual(["policy", "policy.before"]);
  });
});

describe("an unwritable store", () => {
  it("does not prevent a policy from being installed", async () => {
    const backend = new MemoryBackend();
    const unwritable = new FileStore("web-1", join(directory, "file-in-the-way"));
    await writeFile(join(directory, "file-in-the-way"), "");
    const order = { record: record(1n), previous: undefined, installed: false };
    const outcome = await applyPolicy(backend, unwritable, order);
    expect(outcome).toMatchObject({
      kind: "unstored",
      detail: expect.stringContaining("can't be written"),
    });
    expect(backend.installs).toBe(1);
  });

  it("keeps the policy in the spare directory for the next agent until the disk is writable", async () => {
    const [spare, backend] = [join(directory, "spare"), new MemoryBackend()];
    const home = join(directory, "home");
    await new FileStore("web-1", home, spare).save(record(1n));
    await mkdir(join(home, "policy.tmp"));
    const order = { record: record(2n), previous: undefined, installed: false };
    await applyPolicy(backend, new FileStore("web-1", home, spare), order);
    const next = await boot(new FileStore("web-1", home, spare), backend);
    expect(next).toMatchObject({
      record: record(1n),
      latest: record(2n),
      outcome: { kind: "unstored" },
    });
    await rm(join(home, "policy.tmp"), { recursive: true });
    expect((await boot(new FileStore("web-1", home, spare), backend)).outcome.kind).toBe("applied");
    expect(await new FileStore("web-1", home, spare).load()).toEqual({
      notedInputs: record(2n).inputs,
      record: record(2n),
      faults: [],
    });
  });

  it("ignores a spare copy that is older than the stored policy", async () => {
    const [spare, home] = [join(directory, "spare"), join(directory, "home")];
    await new FileStore("web-1", home, spare).saveFallback(record(2n));
    await new FileStore("web-1", home).save(record(3n));
    const next = await boot(new FileStore("web-1", home, spare), new MemoryBackend());
    expect(next).toMatchObject({ record: record(3n), latest: record(3n) });
  });

  it("fails the boot of a host that has no policy yet", async () => {
    const backend = new MemoryBackend();
    await writeFile(join(directory, "file-in-the-way"), "");
    const unwritable = new FileStore("web-1", join(directory, "file-in-the-way", "state"));
    await expect(boot(unwritable, backend)).rejects.toMatchObject({ code: "store-unwritable" });
    expect(backend.installs).toBe(0);
  });

  it("still installs the stored policy at boot and reports the error", async () => {
    await store.save(record(4n));
    await mkdir(join(directory, "probe.tmp"));
    const backend = new MemoryBackend();
    const state = await boot(store, backend);
    expect(state).toMatchObject({
      outcome: { kind: "applied" },
      record: { policy: { version: 4n } },
    });
    expect(state.faults.join()).toContain("can't be written");
    expect(backend.policy?.version).toBe(4n);
  });

  it("leaves the ruleset and files unchanged when the body is refused", async () => {
    const backend = new MemoryBackend();
    const first = { record: record(1n), previous: undefined, installed: false };
    await applyPolicy(backend, store, first);
    backend.refuses.add(record(2n).digest);
    const second = { record: record(2n), previous: record(1n).policy, installed: false };
    expect((await applyPolicy(backend, store, second)).kind).toBe("refused");
    expect(backend.policy?.version).toBe(1n);
    expect((await store.load()).record?.policy.version).toBe(1n);
  });

  it("boots the last good policy into the backend", async () => {
    await store.save(record(4n));
    const backend = new MemoryBackend();
    const state = await boot(store, backend);
    expect(state.outcome).toEqual({ kind: "applied" });
    expect(backend.policy?.version).toBe(4n);
  });
});
