import { create } from "@bufbuild/protobuf";
import { bodyDigest, fleetAddressesDigest } from "@ringwall/rendered";
import { DirectiveKind, FleetAddressChangeSchema, toHex } from "@ringwall/wire";
import { beforeEach, describe, expect, it } from "vitest";
import { TableEnforcer } from "../guests/enforcer.ts";
import { FaultyBackend } from "../guests/testing/faulty-backend.ts";
import { body, wholePush } from "../guests/testing/pushes.ts";
import { GuestBench, settle } from "../runtime/testing/guest-bench.ts";

const WIDE = body(80, ["10.0.0.0/8"]);
const NARROW = body(80, ["10.0.0.1/32"]);

let node: GuestBench;
let backend: FaultyBackend;
let enforcer: TableEnforcer;

function pod(workload: string, host: number) {
  const addresses = [`10.244.0.${host}`];
  return { key: workload, workload, instance: `uid-${workload}`, addresses, isExempt: false };
}

function restart(): Promise<void> {
  return node.restart((clock) => {
    enforcer = new TableEnforcer({ backend, source: "local", clock });
    enforcer.replace([pod("a", 2)]);
    return enforcer;
  });
}

/** Lets time pass while the gateway keeps the session alive. */
async function pass(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second += 1) {
    await node.send({ body: { case: "pulse", value: {} } });
    await node.advance(1000);
  }
}

const installed = () => backend.tables.at(-1)?.bindings.get("10.244.0.2")?.rules;
const claim = () => node.hello.guests?.claims[0]?.claim;

beforeEach(async () => {
  [node, backend] = [new GuestBench(), new FaultyBackend()];
  await restart();
  await node.push(wholePush(1n, { a: WIDE }));
});

describe("the guests' table, like the host's,", () => {
  it("reports drift repairs in an early heartbeat", async () => {
    backend.drift = 2;
    backend.changed();
    await pass(2);
    expect(node.counts.agent_drift_repairs_total).toBe(2);
    expect(node.agent?.status.driftCount).toBe(2);
    expect(node.ups.at(-1)?.body).toMatchObject({ case: "heartbeat", value: { driftCount: 2n } });
  });

  it("asks for a refused body again once the nft version changes", async () => {
    backend.refuses.add(bodyDigest(NARROW));
    await node.push(wholePush(2n, { a: NARROW }));
    await pass(61);
    expect(node.agent?.status.phase).toBe("open");
    backend.version = "nftables v1.1.0";
    await pass(31);
    expect(claim()).toMatchObject({ retriesRefused: true, refusedDigests: [] });
  });

  it("retries a stored body that was refused at boot", async () => {
    backend.refuses.add(bodyDigest(WIDE));
    await restart();
    await pass(61);
    expect(installed()).toBe("closed");
    backend.refuses.clear();
    backend.version = "nftables v1.1.0";
    await pass(31);
    expect(installed()).toMatchObject({ policy: WIDE });
  });

  it("reports a successful retry in a new Hello", async () => {
    backend.isBroken = true;
    await node.push(wholePush(2n, { a: NARROW }));
    backend.isBroken = false;
    await pass(3);
    expect(claim()).toMatchObject({ appliedVersion: 2n, digest: { length: 32 } });
  });

  it("counts a failed install once", async () => {
    backend.isBroken = true;
    await node.push(wholePush(2n, { a: NARROW }));
    expect(node.counts.agent_host_faults_total).toBe(1);
  });

  it("keeps its retry schedule however many pushes fail", async () => {
    node.store.isFull = true;
    for (let version = 2n; version < 9n; version += 1n) {
      await node.push(wholePush(version, { a: NARROW }));
    }
    await pass(1);
    node.store.isFull = false;
    await pass(2);
    expect((await node.store.load()).saved.guests.get("a")?.version).toBe(8n);
  });

  it("keeps its retry schedule however many pods fail to be bound", async () => {
    backend.isBroken = true;
    for (let host = 3; host < 9; host += 1) {
      enforcer.add(pod(`p${host}`, host));
      await settle();
    }
    backend.isBroken = false;
    await pass(1);
    expect(enforcer.progress("p8")?.isInstalled).toBe(true);
  });

  it("shows refused bodies and disk errors in the agent's status", async () => {
    backend.refuses.add(bodyDigest(NARROW));
    await node.push(wholePush(2n, { a: NARROW }));
    node.store.isFull = true;
    await node.push(wholePush(1n, { b: WIDE }));
    expect(node.agent?.status.guestPolicies).toEqual({
      refused: [bodyDigest(NARROW)],
      detail: expect.stringContaining("disk full"),
    });
  });

  it("continues the trace of a push", async () => {
    const parent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
    await node.send({ body: { case: "guests", value: wholePush(2n, { a: NARROW }) } }, parent);
    expect(node.spans).toMatchObject([{ name: "agent.apply", parent }]);
  });

  it("backs off while installs fail, and starts over after a success", async () => {
    for (const host of [3, 4]) {
      backend.isBroken = true;
      enforcer.add(pod(`p${host}`, host));
      await settle();
      for (const seconds of [1, 2, 4, 8, 16, 30, 30]) {
        node.counts.agent_host_faults_total = 0;
        await pass(seconds - 1);
        expect(node.counts.agent_host_faults_total).toBe(0);
        await pass(1);
        expect(node.counts.agent_host_faults_total).toBe(1);
      }
      backend.isBroken = false;
      await pass(30);
      expect(enforcer.status().problem).toBe("");
    }
  });

  it("repairs the installed rules while newer ones cannot be installed", async () => {
    backend.isBroken = true;
    enforcer.add(pod("b", 3));
    await settle();
    backend.drift = 1;
    await pass(1);
    expect(node.counts.agent_drift_repairs_total).toBe(1);
    expect(enforcer.status().problem).toContain("nft is missing");
  });

  it("retries a push although its drift check keeps failing", async () => {
    backend.repairDrift = () => Promise.reject(new Error("cannot list the table"));
    backend.isBroken = true;
    await node.push(wholePush(2n, { a: NARROW }));
    backend.isBroken = false;
    await pass(3);
    expect(installed()).toMatchObject({ policy: NARROW });
  });
});

it("a new session's first report has the digest of the fleet's addresses that are in force", async () => {
  const reported = () => node.ups.findLast(({ body }) => body.case === "guestsAck").body.value;
  const reconnect = async () => {
    await node.send({ body: { case: "directive", value: { kind: DirectiveKind.RECONNECT } } });
    await node.advance(15_000);
    await node.accept();
  };
  await reconnect();
  expect(reported().fleetAddressesDigest).toHaveLength(0);
  const fleetAddresses = create(FleetAddressChangeSchema, {
    isWhole: true,
    added: ["10.0.0.6", "10.0.0.5"],
  });
  await node.push({ ...wholePush(2n, { a: NARROW }), fleetAddresses });
  await reconnect();
  const digest = fleetAddressesDigest({ all: fleetAddresses.added, nodes: [] });
  expect(toHex(reported().fleetAddressesDigest)).toBe(digest);
});
