import { create } from "@bufbuild/protobuf";
import { canonical, SCHEMA_LEVEL, withQuarantineRole } from "@ringwall/rendered";
import { partitionOf } from "@ringwall/streams";
import {
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { GuestScene, HOST, syncedGuests } from "../testing/guest-scene.ts";
import { commit, stored } from "../testing/records.ts";
import { A, B, C } from "../testing/scenes.ts";

/** These ids lie in different partitions. */
const [FIRST, SECOND, THIRD, ELSEWHERE] = ["pod-0", "pod-1", "pod-2", "pod-3"];

/** Returns a host with three synced guests, and a registry change that is not rendered yet. */
function beforeChange(): GuestScene {
  const scene = syncedGuests(A, [FIRST, SECOND, THIRD]);
  scene.register("newcomer");
  return scene;
}

const PODS = Array.from({ length: 10 }, (_, at) => `pod-${at}`);

function addCommit(scene: GuestScene): void {
  scene.commit += 1;
  scene.bench.feed(commit("rw", scene.commit));
}

function pushed(scene: GuestScene): string[][] {
  return scene.pushes().map(({ heads }) => heads.map(({ workload }) => workload).sort());
}

describe("a change that arrives in several partitions", () => {
  it("is pushed once, as soon as its last partition arrives", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    expect(pushed(scene)).toEqual([]);
    scene.render(C, [SECOND], scene.revision, [FIRST, SECOND]);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });

  it("is pushed when the last partition turns out to change no guest of the host", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    scene.renderWithout(SECOND);
    expect(pushed(scene)).toEqual([[FIRST]]);
  });

  it("does not wait for unchanged guests, or for partitions without a guest of the host", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, ELSEWHERE]);
    expect(pushed(scene)).toEqual([[FIRST]]);
  });

  it("is pushed in pieces if its records list no partitions", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST, SECOND], scene.revision, []);
    scene.ack();
    expect(pushed(scene)).toEqual([[FIRST], [SECOND]]);
  });

  it("waits 200 ms for a dead partition, which does not delay later changes", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    scene.bench.wait(199);
    expect(pushed(scene)).toEqual([]);
    scene.bench.wait(1);
    scene.ack();
    scene.register("another");
    scene.render(B, [THIRD]);
    expect(pushed(scene)).toEqual([[FIRST], [THIRD]]);
  });

  it("waits no longer while further changes keep listing the dead partition", () => {
    const scene = beforeChange();
    for (const policy of [B, C]) {
      scene.register("newcomer");
      scene.render(policy, [FIRST], scene.revision, [FIRST, SECOND]);
      scene.bench.wait(100);
    }
    expect(scene.pushes()).toMatchObject([{ heads: [{ workload: FIRST, version: 3n }] }]);
  });

  it("is awaited at the pace that the services have shown", () => {
    const scene = syncedGuests(A, PODS);
    scene.register("newcomer");
    for (const [at, guest] of PODS.entries()) {
      scene.render(B, [guest], scene.revision, PODS);
      scene.bench.wait(at === 0 ? 150 : 500);
    }
    expect(pushed(scene)).toEqual([PODS]);
  });

  it("is awaited although the gateway was too busy to read it", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    scene.bench.pass(900);
    scene.bench.wait(0);
    scene.render(B, [SECOND], scene.revision, [FIRST, SECOND]);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });

  it("waits for a body that is still being read", () => {
    const scene = beforeChange();
    scene.advance(C, [SECOND], scene.revision, [FIRST, SECOND]);
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND]);
    scene.bench.wait(900);
    expect(pushed(scene)).toEqual([]);
    for (const entry of stored("rw", C)) scene.bench.feed(entry);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });
});

describe("a commit that slow services deliver", () => {
  it("costs one push for each of 20 hosts", () => {
    const scene = new GuestScene();
    const hosts = Array.from({ length: 20 }, (_, at) => `host-${at}`);
    const guests = hosts.flatMap((host) => PODS.map((pod) => `${host}_${pod}`));
    for (const host of hosts) scene.register(host);
    for (const guest of guests) scene.admit(guest, { host: guest.split("_")[0] ?? "" });
    scene.render(A, guests);
    for (const host of hosts) {
      scene.hello({}, host);
      scene.settle(host);
    }
    scene.clear();
    addCommit(scene);
    const batches = Map.groupBy(guests, partitionOf).values();
    for (const [at, members] of [...batches].entries()) {
      scene.render(B, members, scene.revision, guests);
      scene.bench.wait(at % 30 === 0 ? 1500 : 50);
    }
    const sizes = hosts.map((host) => scene.pushes(host).map(({ heads }) => heads.length));
    expect(sizes).toEqual(hosts.map(() => [PODS.length]));
  });

  it("waits 3 s for a dead partition, and the next commit only 200 ms", () => {
    const scene = syncedGuests(A, [FIRST, SECOND]);
    for (const [policy, waitMs] of [
      [B, 3000],
      [C, 200],
    ] as const) {
      addCommit(scene);
      scene.render(policy, [FIRST], scene.revision, [FIRST, SECOND]);
      scene.bench.wait(waitMs - 1);
      expect(pushed(scene)).toEqual([]);
      scene.bench.wait(1);
      expect(pushed(scene)).toEqual([[FIRST]]);
      scene.ack();
      scene.clear();
    }
  });

  it("is pushed in part after 10 s", () => {
    const scene = syncedGuests(A, PODS);
    addCommit(scene);
    for (const guest of PODS.slice(0, 5)) {
      expect(pushed(scene)).toEqual([]);
      scene.render(B, [guest], scene.revision, PODS);
      scene.bench.wait(2000);
    }
    expect(pushed(scene)).toEqual([PODS.slice(0, 5)]);
  });

  it("keeps a starting guest waiting for one second at most", () => {
    const scene = syncedGuests(A, [FIRST, SECOND]);
    scene.admit(THIRD);
    addCommit(scene);
    scene.render(B, [THIRD], scene.revision, [SECOND, THIRD]);
    scene.bench.wait(1000);
    expect(pushed(scene)).toEqual([[THIRD]]);
  });

  it.each(["self", "peer"] as const)("does not delay a quarantine's rule for %s", (role) => {
    const scene = syncedGuests(A, [FIRST, SECOND, THIRD]);
    scene.hello({}, HOST, { schemaLevel: SCHEMA_LEVEL });
    scene.settle();
    scene.clear();
    const match = {
      ruleId: withQuarantineRole("q", role),
      protocol: Protocol.TCP,
      peerCidrs: ["10.0.0.9/32"],
    };
    const rule = {
      match,
      direction: RuleDirection.INBOUND,
      tier: RuleTier.ADMIN,
      action: RuleAction.DENY,
    };
    const policy = create(WorkloadPolicySchema, {
      mode: EnforcementMode.ENFORCED,
      orderedRules: [rule],
    });
    addCommit(scene);
    scene.render(B, [FIRST], scene.revision, [FIRST, SECOND, THIRD]);
    addCommit(scene);
    scene.render(canonical(policy), [SECOND], scene.revision, [SECOND, THIRD]);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });
});
