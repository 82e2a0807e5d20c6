import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { HEADER } from "@ringwall/streams";
import {
  AckStatus,
  AgentState,
  EnforcementMode,
  type GuestPush,
  Protocol,
  toHex,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { GuestScene, HOST, syncedGuests } from "../testing/guest-scene.ts";
import { body, commit, commitId } from "../testing/records.ts";
import { A, B, C } from "../testing/scenes.ts";

function peers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `10.1.${at >> 8}.${at & 255}/32`);
}

function ids(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `pod-${at}`);
}

/** Returns each set of a push as whether it is a step, and how many members it adds and removes. */
function setsOf({ sets }: GuestPush) {
  return sets.map(({ from, added, removed }) => [from.length > 0, added.length, removed.length]);
}

function exception(workload: string, status: AckStatus, detail = "") {
  return { exceptions: [{ workload, ack: { status, detail } }] };
}

const TEN = body(...peers(10));
const ELEVEN = body(...peers(11));

describe("a push of guests", () => {
  it("carries each shared object once, with the addresses and the host's networks", () => {
    const scene = new GuestScene();
    scene.register(HOST, { [HEADER.guestNetworks]: "10.244.0.0/24,fd00::/64" });
    scene.admit("pod-0", { addresses: "10.244.0.2,fd00::2" });
    scene.admit("pod-1");
    scene.render(TEN, ids(2));
    scene.hello();
    const push = scene.push();
    expect([push.rules.length, push.bodies.length]).toEqual([1, 1]);
    expect(setsOf(push)).toEqual([[false, 10, 0]]);
    expect(push.networks?.cidrs).toEqual(["10.244.0.0/24", "fd00::/64"]);
    expect(push.inputs).toHaveLength(1);
    expect(push.heads).toMatchObject([
      { workload: "pod-0", epoch: 1n, version: 1n, addresses: ["10.244.0.2", "fd00::2"] },
      { workload: "pod-1", addresses: [] },
    ]);
    expect(scene.bench.state("pod-0")).toBe(AgentState.PENDING);
    scene.ack();
    expect(scene.bench.state("pod-0")).toBe(AgentState.SYNCED);
    expect(scene.pushes()).toHaveLength(1);
  });

  it("sends only a head for a new guest whose body the host holds, and for new addresses", () => {
    const scene = syncedGuests(TEN, ["pod-0"]);
    scene.admit("pod-1");
    scene.render(TEN, ["pod-1"]);
    scene.ack();
    scene.admit("pod-0", { addresses: "10.244.0.9" });
    expect(scene.pushes()).toMatchObject([
      { bodies: [], sets: [], heads: [{ workload: "pod-1" }] },
      { bodies: [], sets: [], heads: [{ version: 1n, addresses: ["10.244.0.9"] }] },
    ]);
    expect(scene.push().networks).toBeUndefined();
  });

  it("sends a changed set as a step, also from the set that another guest has for the rule", () => {
    const scene = syncedGuests(TEN, ["pod-0"]);
    scene.render(ELEVEN, ["pod-0"]);
    expect(setsOf(scene.push())).toEqual([[true, 1, 0]]);
    scene.ack();
    scene.admit("pod-1");
    scene.render(body(...peers(13)), ["pod-1"]);
    expect(setsOf(scene.push())).toEqual([[true, 2, 0]]);
  });

  it("sends an object again once no guest of the host refers to it", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    scene.render(B, ["pod-0"]);
    scene.ack();
    scene.render(A, ["pod-0"]);
    expect(setsOf(scene.push())).toEqual([[false, 1, 0]]);
  });

  it("waits for the push in flight, and then skips to the newest head", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    for (const policy of [B, C, TEN]) scene.render(policy, ["pod-0"]);
    expect(scene.pushes()).toHaveLength(1);
    scene.ack();
    expect(scene.pushes().map(({ guests }) => guests[0]?.version)).toEqual([2n, 4n]);
  });

  it("delivers a change of 1,000 guests on 10 hosts with one push per host", () => {
    const scene = new GuestScene();
    const hosts = Array.from({ length: 10 }, (_, at) => `node-${at}`);
    for (const host of hosts) scene.register(host);
    for (const [at, id] of ids(1000).entries()) scene.admit(id, { host: `node-${at % 10}` });
    scene.render(TEN, ids(1000));
    for (const host of hosts) {
      scene.hello({}, host);
      scene.settle(host);
    }
    scene.clear();
    scene.register("newcomer");
    scene.render(ELEVEN, ids(1000));
    for (const host of hosts) {
      scene.ack({}, host);
      expect(scene.bench.downs(host)).toHaveLength(1);
      expect(scene.push(host).guests).toHaveLength(100);
      expect(setsOf(scene.push(host))).toEqual([[true, 1, 0]]);
    }
    expect(scene.bench.convergence()).toMatchObject({ agents: 1000, acked: 1000 });
  });

  it("travels in chunks if it is large, and the host's own policy overtakes it", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    const large = body(...peers(40_000));
    scene.render(large, ["pod-0"]);
    scene.render(B, [HOST]);
    scene.bench.wait(50);
    const downs = scene.bench.downs(HOST).filter(({ body }) => body.case !== "pulse");
    expect(downs.map(({ body }) => body.case)).toEqual(["snapshot", "guestChunk", "guestChunk"]);
    expect(downs.map(({ seq }) => seq)).toEqual([3n, 4n, 5n]);
    expect(setsOf(scene.push())).toEqual([[false, 40_000, 0]]);
    scene.ack();
    expect(toHex(scene.bench.status("pod-0").ackedDigest)).toBe(bodyDigest(large));
  });
});

describe("a guest that is not applied", () => {
  it("gets a refused body once more, and is then parked while the others go ahead", () => {
    const scene = syncedGuests(TEN, ids(2));
    scene.register("newcomer");
    scene.render(ELEVEN, ids(2));
    scene.ack(exception("pod-0", AckStatus.REFUSED, "nft: no"));
    expect(scene.push().guests).toMatchObject([{ workload: "pod-0", policy: ELEVEN }]);
    scene.ack(exception("pod-0", AckStatus.REFUSED, "nft: no"));
    scene.beat(20);
    expect(scene.pushes()).toHaveLength(2);
    expect(scene.bench.convergence().missing).toMatchObject([
      { workload: "pod-0", reason: "parked", detail: "parked: nft: no" },
    ]);
  });

  it("gets its body whole after OUT_OF_STEP, with a backoff from the second time", () => {
    const scene = syncedGuests(TEN, ["pod-0"]);
    scene.render(ELEVEN, ["pod-0"]);
    scene.ack(exception("pod-0", AckStatus.OUT_OF_STEP));
    expect(setsOf(scene.push())).toEqual([[false, 11, 0]]);
    scene.ack(exception("pod-0", AckStatus.OUT_OF_STEP));
    expect(scene.pushes()).toHaveLength(2);
    scene.bench.wait(2000);
    scene.ack();
    expect(scene.bench.state("pod-0")).toBe(AgentState.SYNCED);
  });

  it("gets its body whole after a lost acknowledgement, and `gone` is repeated", () => {
    const scene = syncedGuests(TEN, ids(2));
    scene.admit("pod-1", { addresses: "10.244.0.3" });
    scene.deregister("pod-1");
    scene.render(ELEVEN, ["pod-0"]);
    scene.ack();
    scene.bench.wait(100);
    expect(scene.push()).toMatchObject({ gone: ["pod-1"], guests: [{ workload: "pod-0" }] });
    scene.clear();
    scene.beat(10);
    expect(scene.push()).toMatchObject({ gone: ["pod-1"], networks: { cidrs: [] } });
    expect(setsOf(scene.push())).toEqual([[false, 11, 0]]);
  });

  it("is frozen if its body needs a higher schema level than the host's agent has", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    const match = { ruleId: "out/any", peerCidrs: ["10.0.0.0/8"], protocol: Protocol.ANY };
    const orderedRules = [{ match, direction: 2, action: 2, tier: 1 }];
    const ordered = canonical(create(WorkloadPolicySchema, { mode: A.mode, orderedRules }));
    scene.render(ordered, ["pod-0"]);
    expect(scene.pushes()).toEqual([]);
    expect(scene.bench.convergence().missing).toMatchObject([{ reason: "agent too old" }]);
    scene.hello({}, HOST, { schemaLevel: 2 });
    expect(setsOf(scene.push())).toEqual([[false, 1, 0]]);
  });
});

describe("claims for guests", () => {
  const SIMULATING = canonical({ ...A, mode: EnforcementMode.SIMULATION });

  it("spare the sets that the host holds, also if its agent has lost the addresses", () => {
    const scene = syncedGuests(TEN, ["pod-0"], { addresses: "10.244.0.2" });
    scene.hello({ claims: [{ workload: "pod-0", claim: claim(TEN, 1) }] });
    expect(scene.pushes()).toMatchObject([
      { sets: [{ added: [] }], heads: [{ version: 1n, addresses: ["10.244.0.2"] }] },
    ]);
  });

  it("do not hold up a guest whose claimed body is no longer stored", () => {
    const scene = syncedGuests(TEN, ids(2));
    scene.render(B, ["pod-1"]);
    scene.render(ELEVEN, ["pod-1"]);
    const claims = [claim(TEN, 1), claim(C, 2)].map((each, at) => ({
      workload: `pod-${at}`,
      claim: each,
    }));
    scene.hello({ claims });
    scene.settle();
    for (const { tag, stream } of scene.bench.all("read-last")) {
      if (stream === "CONTENT") scene.bench.step({ kind: "read", tag, record: undefined });
    }
    expect(scene.push().heads).toMatchObject([
      { workload: "pod-0", version: 1n },
      { workload: "pod-1", version: 3n },
    ]);
    expect(setsOf(scene.push())).toEqual([
      [true, 0, 0],
      [true, 1, 0],
    ]);
  });

  it("may follow the Hello, and no guest is pushed before the last has arrived", () => {
    const scene = syncedGuests(TEN, ids(600));
    const claims = ids(600).map((workload) => ({ workload, claim: claim(TEN, 1) }));
    scene.hello({ claims: claims.slice(0, 500), total: 600 });
    scene.beat(10);
    expect(scene.pushes()).toEqual([]);
    expect(scene.bench.last(HOST, "directive")).toBeDefined();
    scene.up({ case: "guestClaims", value: { claims: claims.slice(500) } });
    scene.settle();
    expect(
      scene
        .pushes()
        .map(({ heads, sets }) => [heads.length, sets.flatMap(({ added }) => added).length]),
    ).toEqual([
      [500, 0],
      [100, 0],
    ]);
    expect(scene.bench.convergence()).toMatchObject({ agents: 600, acked: 600 });
  });

  it("keep a guest enforced when no commit has weakened it, but not its next instance", () => {
    const scene = new GuestScene();
    scene.admit("pod-0", { instance: "uid-1" });
    scene.render(A, ["pod-0"]);
    scene.render(SIMULATING, ["pod-0"]);
    const enforced = { ...claim(A, 1), mode: EnforcementMode.ENFORCED };
    scene.hello({ claims: [{ workload: "pod-0", claim: enforced, instance: "uid-1" }] });
    scene.settle();
    expect(scene.pushedGuests()).toEqual([]);
    expect(scene.bench.requests()).toMatchObject([
      { subject: expect.stringContaining("workload.enforced") },
    ]);
    scene.admit("pod-0", { instance: "uid-2" });
    scene.render(SIMULATING, ["pod-0"]);
    expect(scene.push().heads).toMatchObject([{ instance: "uid-2" }]);
  });
});

describe("a pod that is recreated under the same id", () => {
  it("gets no body that was rendered before its record, and counts as having none", () => {
    const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1" });
    const before = scene.revision;
    scene.admit("pod-0", { instance: "uid-2" });
    scene.render(B, ["pod-0"], before);
    expect(scene.pushes()).toEqual([]);
    expect(scene.bench.status("pod-0")).toMatchObject({
      state: AgentState.PENDING,
      ackedVersion: 0n,
    });
    scene.render(C, ["pod-0"]);
    expect(scene.push().heads).toMatchObject([{ instance: "uid-2", version: 3n }]);
  });

  it("gets an unchanged body as soon as the log is rendered from its record", () => {
    const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1" });
    scene.admit("pod-0", { instance: "uid-2" });
    scene.render(A, ["pod-0"]);
    expect(scene.push().heads).toMatchObject([{ instance: "uid-2", version: 1n }]);
    scene.ack();
    expect(scene.bench.status("pod-0")).toMatchObject({
      state: AgentState.SYNCED,
      ackedVersion: 1n,
    });
  });

  it("does not pass its body to the earlier pod when the gateway reads REGISTRY late", () => {
    const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1" });
    scene.render(B, ["pod-0"], scene.revision + 1);
    expect(scene.pushes()).toEqual([]);
    scene.admit("pod-0", { instance: "uid-2" });
    expect(scene.push().heads).toMatchObject([{ instance: "uid-2", version: 2n }]);
  });

  it("does not pass it on either if its first record is replaced before the gateway reads it", () => {
    const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1" });
    scene.revision += 1;
    scene.render(B, ["pod-0"]);
    scene.bench.skipReplaced(scene.revision + 2);
    scene.register("other");
    expect(scene.pushes()).toEqual([]);
    scene.admit("pod-0", { instance: "uid-2" });
    scene.render(B, ["pod-0"]);
    expect(scene.push().heads).toMatchObject([{ instance: "uid-2", version: 2n }]);
  });
});

describe("a commit that must be confirmed", () => {
  it("reaches guests without a deadline, and its reversal follows as a change", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    scene.bench.feed(commit("rw", 2, "prod", [], { confirmWithinMs: 60_000n }));
    scene.commit = 2;
    scene.render(B, ["pod-0"]);
    expect(scene.bench.last(HOST, "guests").rollbackAfterMs).toBe(0n);
    scene.ack();
    scene.bench.feed(commit("rw", 3, "prod", [], { takesBack: commitId(2) }));
    scene.commit = 3;
    scene.render(A, ["pod-0"]);
    expect(scene.push().guests).toMatchObject([{ version: 3n }]);
  });

  it("is not pushed to a guest after its deadline", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    scene.bench.feed(commit("rw", 2, "prod", [], { confirmWithinMs: 5000n }));
    scene.beat(10);
    scene.commit = 2;
    scene.render(B, ["pod-0"]);
    expect(scene.pushes()).toEqual([]);
    expect(scene.bench.status("pod-0").detail).toContain("not confirmed in time");
  });
});
