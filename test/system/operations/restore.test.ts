import { mkdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { api, connectBus, joinHost } from "@ringwall/bus/client";
import { KeyPair, parseJoinToken } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ADMITTED, ROLES, rules, settle, WORKLOADS } from "../../support/plane/estate.ts";

let plane: ControlPlane;
let journal = "";

interface Line {
  readonly id: string;
  readonly version: number;
  readonly acked: number;
  readonly state: string;
  readonly addresses: readonly string[];
}

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true, workloads: WORKLOADS });
  journal = join(plane.directory, "journals");
  await settle(plane);
}, 240_000);

afterAll(() => plane?.close(), 60_000);

async function workloads(): Promise<readonly Line[]> {
  const { code, stdout } = await plane.ringwall(["get", "workloads", "--json"]);
  // The CLI's documented JSON output.
  return code === 0 ? (JSON.parse(stdout) as { workloads: Line[] }).workloads : [];
}

async function db(): Promise<Line | undefined> {
  return (await workloads()).find(({ id }) => id === "db-1");
}

/** Returns the port on which db-1's installed rules admit the web hosts. */
async function enforced(): Promise<string> {
  const script = join(plane.directory, "agents", "db-1", "ringwall.nft");
  return /tcp dport (?:\{ )?(\d+)/.exec(await readFile(script, "utf8"))?.[1] ?? "none";
}

async function restartNats(): Promise<void> {
  await plane.nats.restart();
  await plane.answering();
}

async function backUp(): Promise<string> {
  await plane.nats.kill();
  const copy = await plane.nats.backup();
  await restartNats();
  return copy;
}

// test/release/install runs the commands of docs/operations/restore.md, which also restart the services.
describe("a store that changes while the services keep running", () => {
  it("holds hosts that are ahead of a restored backup, and continues after accept-state", {
    tags: "core",
    timeout: 240_000,
  }, async () => {
    const copy = await backUp();
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5433));
    const before = await db();
    expect(await enforced()).toBe("5433");

    await plane.nats.kill();
    await plane.nats.restore(copy);
    await restartNats();
    await eventually("db-1 is held", db, (line) => line?.state === "HELD");
    expect(await enforced()).toBe("5433");

    await plane.must(["accept-state", "--expect-commits", "1", "--wait=120"]);
    expect(await enforced()).toBe("5432");
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5434));
    await plane.synced(WORKLOADS.length);
    await plane.must(["doctor"]);
    expect(await enforced()).toBe("5434");
    expect((await db())?.acked).toBeGreaterThan(before?.acked ?? Number.POSITIVE_INFINITY);
  });

  it("keeps every host's policy when the store is lost, and rebuilds the store from the tree", {
    tags: "core",
    timeout: 240_000,
  }, async () => {
    await plane.nats.kill();
    await rm(plane.nats.storeDir, { recursive: true });
    await mkdir(plane.nats.storeDir);
    await restartNats();
    await eventually("db-1 is held", db, (line) => line?.state === "HELD");
    expect(await enforced()).toBe("5434");

    await plane.must(["accept-state", "--expect-commits", "0", "--wait=120"]);
    for (const [id, role] of Object.entries(ROLES)) {
      await plane.must(["workload", "admit", id, ...ADMITTED, "app=shop", `role=${role}`]);
    }
    await eventually("every workload has an address", workloads, (lines) => {
      const reached = lines.filter(({ addresses }) => addresses.length > 0);
      return reached.length === WORKLOADS.length;
    });
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5435));
    await plane.synced(WORKLOADS.length);
    await plane.must(["doctor"]);
    expect(await enforced()).toBe("5435");
  });

  it("recovers from lost blobs when the same files are applied again", async () => {
    const bus = await connectBus({ ...plane.nats.access, name: "drill", prefix: "rw" });
    await bus.jsm.streams.purge("rw-BLOBS");
    await bus.close();
    await plane.stop();
    await plane.startAll();
    const again = () => plane.ringwall(["apply", "-f", "-"], rules(5435));
    await eventually("the same files being applied", again, ({ code }) => code === 0);
    await plane.must(["apply", "-f", "-", "--wait=60"], rules(5436));
    expect(await enforced()).toBe("5436");
  }, 240_000);
});

describe("a restore after a revocation", { timeout: 240_000 }, () => {
  const [WEB_1, WEB_2] = ["10.30.0.1", "10.30.0.2"];
  const script = () => readFile(join(plane.directory, "agents", "db-1", "ringwall.nft"), "utf8");
  const untilState = (state: string) => eventually(state, db, (line) => line?.state === state);

  /** Backs up, revokes a host, and restores while the registrar is down. */
  async function revokeAndRestore(id: string, address: string, more: () => Promise<unknown>) {
    const copy = await backUp();
    const revoke = () => plane.ringwall(["agent", "revoke", id]);
    await eventually("the revocation", revoke, ({ code }) => code === 0);
    await eventually("db-1 drops the address", script, (text) => !text.includes(address));
    await more();
    await plane.stop(["registrar"]);
    await plane.nats.kill();
    await plane.nats.restore(copy);
    await plane.nats.restart();
    await plane.startAll();
    await untilState("HELD");
    const { commits } = JSON.parse(await plane.must(["history", "--json"]));
    return ["accept-state", "--json", "--expect-commits", `${commits.length}`];
  }

  it("revokes hosts and join tokens again, and needs no consent", { tags: "core" }, async () => {
    const text = parseJoinToken(await plane.must(["token", "create", "--id", "new-1"]));
    const accept = await revokeAndRestore("web-2", WEB_2, () =>
      plane.must(["token", "revoke", text.login.key.publicKey]),
    );
    expect(JSON.parse(await plane.must(accept)).regained).toEqual([]);
    await untilState("SYNCED");
    expect(await script()).toContain(WEB_1);
    expect(await script()).not.toContain(WEB_2);
    await expect(joinHost({ text, workloads: ["new-1"] })).rejects.toThrow("token-revoked");
    const bus = await connectBus({ ...plane.nats.access, name: "reader" });
    onTestFinished(() => bus.close());
    const { workloads } = await api(bus).call("workload.list", { filter: { ids: ["web-2"] } });
    expect(workloads).toMatchObject([{ keys: [], revokedKeys: [expect.any(String)] }]);
  });

  it("lists hosts that may regain access and needs consent if the journal is lost too", {
    tags: "core",
  }, async () => {
    const accept = await revokeAndRestore("web-1", WEB_1, () => rm(journal, { recursive: true }));
    const refused = await plane.ringwall(accept);
    expect(refused.code, refused.stdout + refused.stderr).toBe(6);
    expect(refused.stdout + refused.stderr).toContain("1 host may regain access");
    expect(await script()).not.toContain(WEB_1);
    const { regained } = JSON.parse(await plane.must([...accept, "--expect-regained", "1"]));
    expect(regained).toEqual([{ workload: "web-1", peers: ["db-1"] }]);
    await eventually("db-1 lets web-1 in", script, (text) => text.includes(WEB_1));
  });
});

describe("a join that is repeated with the same key", () => {
  it("needs no second use of the token, and does not undo a revocation", {
    tags: "core",
    timeout: 240_000,
  }, async () => {
    const text = parseJoinToken(await plane.must(["token", "create", "--id", "new-2"]));
    const request = { text, workloads: ["new-2"], key: KeyPair.create("user") };
    await joinHost(request);
    await joinHost(request);
    await plane.must(["agent", "revoke", "new-2"]);
    await expect(joinHost(request)).rejects.toThrow("key-revoked");
  });
});
