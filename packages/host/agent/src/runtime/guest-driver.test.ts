import { createHash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import { bodyDigest, withVersion } from "@ringwall/rendered";
import {
  AckStatus,
  EnforcementMode,
  type GuestPush,
  GuestPushSchema,
  InventoryReportSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { digestBytes } from "../digest.ts";
import { body, wholePush } from "../guests/testing/pushes.ts";
import { restoreGuests } from "../store/guest-store.ts";
import { GuestBench, settle } from "./testing/guest-bench.ts";

const WIDE = body(80, ["10.0.0.0/8"]);
const NARROW = body(80, ["10.0.0.1/32"]);
const OTHER = body(443, ["10.0.0.9/32"]);
const gone = (...workloads: string[]) => create(GuestPushSchema, { gone: workloads });

describe("an agent with guests", () => {
  it("repeats the report of a container that has not registered its guest", async () => {
    const node = await GuestBench.with({});
    const sent = () => node.ups.filter(({ guest }) => guest === "a").length;
    const report = { addresses: ["10.244.0.2"], container: { project: "shop" } };
    node.agent?.reportGuest("a", create(InventoryReportSchema, report));
    const before = sent();
    for (let seconds = 0; seconds < 30; seconds += 10) {
      await node.send({ body: { case: "guests", value: {} } });
      await node.advance(10_000);
    }
    expect(sent()).toBe(before + 1);
  });

  it("queues no further checks behind a slow one, and makes up for them once", async () => {
    const node = await GuestBench.with({ a: WIDE });
    const finishers = [];
    node.enforcer.check = () => new Promise((resolve) => finishers.push(resolve));
    const finish = () => {
      finishers.at(-1)({ repaired: 0, detail: "", error: undefined, hasRefused: false });
      return settle();
    };
    for (let round = 0; round < 4; round += 1) await node.advance(30_000);
    expect(finishers).toHaveLength(1);
    await finish();
    await finish();
    expect(finishers).toHaveLength(2);
  });

  it("installs a push with one call, answers once and claims the guests", async () => {
    const node = await GuestBench.with({ a: WIDE, b: OTHER });
    expect(node.enforcer.calls.map((list) => list.guests.size)).toEqual([0, 2]);
    expect(node.acks.map(({ seq, exceptions }) => [seq, exceptions])).toEqual([
      [0n, []],
      [2n, []],
    ]);
    expect(node.agent?.guests?.policyOf("a")?.policy).toEqual(withVersion(WIDE, 1n));
    expect((await node.claims()).a).toMatchObject({
      appliedVersion: 1n,
      digest: bodyDigest(WIDE),
      mode: EnforcementMode.ENFORCED,
      inputs: { registryRevision: 5n },
    });
  });

  it("sends the claims that do not fit in a Hello right after the HelloAck", async () => {
    const ids = Array.from({ length: 1001 }, (_, n) => `g${n}`);
    const node = await GuestBench.with(Object.fromEntries(ids.map((id) => [id, WIDE])));
    await node.claims();
    const later = node.ups.flatMap(({ body }) => (body.case === "guestClaims" ? body.value : []));
    const messages = [node.hello.guests, ...later];
    expect(messages.map((message) => message?.claims.length)).toEqual([500, 500, 1]);
    expect(node.hello.guests?.total).toBe(1001);
    expect(later[1]?.claims).toMatchObject([{ workload: "g1000", instance: "uid-g1000" }]);
  });

  it("keeps the previous body of a refused guest", async () => {
    const node = await GuestBench.with({ a: WIDE, b: WIDE });
    node.enforcer.refuses.add(bodyDigest(NARROW));
    expect(await node.push(wholePush(2n, { a: NARROW, b: OTHER, c: NARROW }))).toEqual({
      a: "refused: syntax error",
      c: "refused: syntax error",
    });
    expect(node.policies).toEqual({ a: WIDE, b: OTHER });
    expect(await node.claims()).toMatchObject({
      a: { appliedVersion: 1n, digest: bodyDigest(WIDE), refusedDetail: "syntax error" },
      c: { appliedVersion: 0n, refusedDigests: [expect.anything()], retriesRefused: false },
    });

    await node.advance(30_000);
    await node.advance(24 * 3600 * 1000);
    await node.advance(15_000);
    const { claim } = node.hello.guests?.claims[0] ?? {};
    expect(claim).toMatchObject({ refusedDigests: [], retriesRefused: true });
  });

  it("does not give a new instance the rules of the old one when its body is refused", async () => {
    const node = await GuestBench.with({ a: WIDE });
    node.enforcer.refuses.add(bodyDigest(NARROW));
    const push = wholePush(2n, { a: NARROW });
    for (const head of push.heads) head.instance = "uid-new";
    await node.push(push);
    const guest = node.enforcer.installed?.guests.get("a");
    expect(guest).toMatchObject({ instance: "uid-a", addresses: [] });
  });

  it("retries after a kernel failure, and accepts nothing older meanwhile", async () => {
    const node = await GuestBench.with({ a: OTHER });
    node.enforcer.fault = "fails";
    expect(await node.push(wholePush(3n, { a: NARROW }))).toEqual({
      a: "out of step: FAILED: no memory",
    });
    expect((await node.push(wholePush(2n, { a: WIDE }))).a).toContain("the agent has 3");
    expect((await node.claims()).a).toMatchObject({ appliedVersion: 3n, digest: "" });
    node.enforcer.fault = undefined;
    await node.advance(1000);
    expect(node.policies).toEqual({ a: NARROW });
    expect((await node.claims()).a).toMatchObject({ digest: bodyDigest(NARROW) });
  });

  it("installs a policy on a full disk, but does not acknowledge or claim it", async () => {
    const node = await GuestBench.with({ a: WIDE });
    node.store.isFull = true;
    expect(await node.push(wholePush(2n, { a: NARROW }))).toEqual({
      a: "out of step: FAILED: in force, but not stored: disk full",
    });
    expect(node.policies).toEqual({ a: NARROW });
    expect((await node.claims()).a).toMatchObject({ digest: "" });
    node.store.isFull = false;
    await node.advance(1000);
    expect((await node.store.load()).saved.guests.get("a")?.version).toBe(2n);
  });

  it("claims a guest as enforced until its weaker policy is installed", async () => {
    const node = await GuestBench.with({ a: NARROW });
    node.enforcer.fault = "fails";
    await node.push(wholePush(2n, { a: body(80, [], EnforcementMode.VISIBILITY) }));
    expect((await node.claims()).a).toMatchObject({ mode: EnforcementMode.ENFORCED });
  });

  it("applies the host's own policy while the enforcer hangs, even since boot", async () => {
    const node = new GuestBench();
    node.enforcer.fault = "hangs";
    const started = node.restart();
    await settle();
    await node.advance(10_000);
    await started;
    await node.send({ body: { case: "guests", value: wholePush(1n, { a: WIDE }) } });
    const value = withVersion(OTHER, 1n);
    const head = { epoch: 1n, headVersion: 1n, digest: digestBytes(bodyDigest(value)) };
    await node.send({ ...head, body: { case: "snapshot", value } });
    expect(node.ups.at(-1)?.body).toMatchObject({
      case: "ack",
      value: { status: AckStatus.APPLIED },
    });
  });

  it("keeps a withdrawn guest while it runs, also across a restart", async () => {
    const node = await GuestBench.with({ a: WIDE, b: OTHER });
    node.enforcer.running.add("a");
    node.enforcer.calls.length = 0;
    await node.push(gone("a", "b"));
    expect(node.enforcer.calls).toHaveLength(1);
    expect(node.policies).toEqual({ a: WIDE });
    node.enforcer.running.clear();
    await node.restart();
    expect(node.policies).toEqual({ a: WIDE });
    expect(Object.keys(await node.claims())).toEqual(["a"]);

    node.enforcer.running.add("a");
    await node.push(gone("a"));
    node.enforcer.running.clear();
    node.enforcer.changed();
    await settle();
    expect(node.policies).toEqual({});
    expect((await node.store.load()).latest.guests.size).toBe(0);
  });

  it("claims a withdrawn guest again before it lets a gateway end its enforcement", async () => {
    const visible = body(80, [], EnforcementMode.VISIBILITY);
    const node = await GuestBench.with({ a: WIDE });
    node.enforcer.running.add("a");
    await node.push(gone("a"));
    await node.send({ body: { case: "guests", value: wholePush(2n, { a: visible }) } });
    expect([node.policies, node.agent?.status.phase]).toEqual([{ a: WIDE }, "dialling"]);
    expect((await node.claims()).a).toMatchObject({ mode: EnforcementMode.ENFORCED });
    await node.push(wholePush(2n, { a: visible }));
    expect(node.policies).toEqual({ a: visible });
  });

  it("restores guests without addresses, until a gateway sends a head", async () => {
    const node = await GuestBench.with({ a: WIDE });
    await node.restart();
    await node.push(create(GuestPushSchema));
    const networks = ["10.244.0.0/24"];
    expect(node.enforcer.installed).toMatchObject({
      isRestored: true,
      hasEnforced: true,
      networks,
    });
    expect(node.enforcer.installed?.guests.get("a")?.addresses).toEqual([]);
    await node.push(wholePush(1n, { a: WIDE }));
    expect(node.enforcer.installed?.isRestored).toBe(false);
    expect(node.enforcer.installed?.guests.get("a")?.addresses).toEqual(["10.244.0.2"]);
  });

  it("closes a stored guest whose body the host refuses at boot", async () => {
    const node = await GuestBench.with({ a: WIDE, b: OTHER });
    node.enforcer.refuses.add(bodyDigest(WIDE));
    await node.restart();
    const closed = { mode: EnforcementMode.ENFORCED, inboundRules: [] };
    expect(node.policies).toMatchObject({ a: closed, b: OTHER });
    expect((await node.claims()).a).toMatchObject({ digest: "", mode: EnforcementMode.ENFORCED });
    expect(await node.push(wholePush(1n, { a: WIDE }))).toEqual({ a: "refused: syntax error" });
  });

  it("assumes that lost guests were enforced, and does not store the empty list", async () => {
    const node = new GuestBench();
    node.store.loads = { ...restoreGuests(), isLost: true };
    await node.restart();
    await node.push({
      ...gone(),
      networks: { $typeName: "ringwall.v1.GuestNetworks", cidrs: ["10.244.0.0/24"] },
    });
    expect(node.enforcer.installed?.hasEnforced).toBe(true);
    node.store.loads = undefined;
    expect((await node.store.load()).saved.networks).toEqual([]);
    await node.push(wholePush(1n, { a: body(80, [], EnforcementMode.VISIBILITY) }));
    expect(node.enforcer.installed?.hasEnforced).toBe(false);
  });

  it("reports a burst of status changes in one message", async () => {
    const node = await GuestBench.with({ a: WIDE, b: WIDE });
    node.ups.length = 0;
    for (const unbound of [["a"], ["a", "b"]]) {
      node.enforcer.current = { unbound, problem: "bridged packets skip netfilter" };
      node.enforcer.changed();
    }
    await node.advance(100);
    node.enforcer.changed();
    await node.advance(100);
    expect(node.acks).toMatchObject([{ seq: 0n, ...node.enforcer.current }]);
  });

  it("reassembles a chunked push, and reconnects instead of acknowledging a damaged one", async () => {
    const node = await GuestBench.with({});
    const sendChunks = async (push: GuestPush, isDamaged: boolean) => {
      const bytes = toBinary(GuestPushSchema, push);
      const sha256 = createHash("sha256").update(bytes).digest();
      const parts = [bytes.subarray(0, 40), bytes.subarray(isDamaged ? 41 : 40)];
      for (const [index, data] of parts.entries()) {
        await node.send({ body: { case: "guestChunk", value: { index, count: 2, sha256, data } } });
      }
    };
    await sendChunks(wholePush(1n, { a: NARROW }), false);
    await sendChunks(wholePush(2n, { a: WIDE }), true);
    expect(node.acks.map(({ seq }) => seq)).toEqual([0n, 2n, 4n]);
    expect(node.policies).toEqual({ a: NARROW });
    expect(node.agent?.status.phase).toBe("dialling");
  });

  it("paces its guests' reports, and repeats them for a first head and a new session", async () => {
    const node = await GuestBench.with({});
    const reported = () => node.ups.filter(({ body }) => body.case === "inventory").length;
    const report = create(InventoryReportSchema, { addresses: ["10.244.0.2"] });
    for (let n = 0; n < 20; n += 1) node.agent?.reportGuest(`g${n}`, report);
    expect(reported()).toBe(15);
    await node.advance(250);
    await node.push(wholePush(1n, { g3: WIDE }));
    await node.push(wholePush(2n, { g3: NARROW }));
    expect(reported()).toBe(21);
    expect(node.ups.findLast(({ body }) => body.case === "inventory")?.guest).toBe("g3");
    await node.claims();
    await node.advance(250);
    expect(reported()).toBe(41);
  });

  it("repeats a guest's report for as long as the registry has other addresses", async () => {
    const node = await GuestBench.with({});
    const reported = () => node.ups.filter(({ body }) => body.case === "inventory").length;
    const register = async (addresses: string[]) => {
      const push = wholePush(1n, { vm: WIDE });
      for (const head of push.heads) Object.assign(head, { instance: "", addresses });
      await node.push(push);
    };
    await register([]);
    node.agent?.reportGuest("vm", create(InventoryReportSchema, { addresses: ["10.88.0.2"] }));
    // The first report is lost.
    await node.advance(30_000);
    expect(reported()).toBe(2);
    await register(["10.88.0.2/32"]);
    await node.advance(30_000);
    expect(reported()).toBe(2);
    // The guest is deregistered and admitted again before a gateway withdraws it.
    await register([]);
    expect(reported()).toBe(3);
  });

  it("saves an install that a stop interrupts", async () => {
    const node = await GuestBench.with({ a: WIDE });
    const sent = node.send({ body: { case: "guests", value: wholePush(2n, { a: NARROW }) } });
    await Promise.all([node.agent?.stop(), sent]);
    expect((await node.store.load()).saved.guests.get("a")?.body.policy).toEqual(NARROW);
  });

  it("stops although its last install can't be saved", async () => {
    const node = await GuestBench.with({ a: WIDE });
    node.store.isFull = true;
    const sent = node.send({ body: { case: "guests", value: wholePush(2n, { a: NARROW }) } });
    await expect(node.agent?.stop()).resolves.toBeUndefined();
    await sent;
  });

  it("repeats a pod's report only while the registry lacks its addresses", async () => {
    const node = await GuestBench.with({});
    const reported = () => node.ups.filter(({ body }) => body.case === "inventory").length;
    const register = async (instance: string, addresses: string[]) => {
      const push = wholePush(1n, { pod: WIDE });
      for (const head of push.heads) Object.assign(head, { instance, addresses });
      await node.push(push);
    };
    const report = { addresses: ["10.88.0.2"], instance: "new" };
    node.agent?.reportGuest("pod", create(InventoryReportSchema, report));
    await register("old", []);
    expect(reported()).toBe(1);
    await register("new", []);
    expect(reported()).toBe(2);
    await register("new", report.addresses);
    await node.advance(30_000);
    expect(reported()).toBe(2);
  });
});
