import { create } from "@bufbuild/protobuf";
import { canonical, SCHEMA_LEVEL, withQuarantineRole } from "@ringwall/rendered";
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

const [FIRST, SECOND, THIRD] = ["pod-0", "pod-1", "pod-2"];
const MORE = { more: true };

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
  return scene.pushes().map(({ guests }) => guests.map(({ workload }) => workload).sort());
}

describe("a batch of several records", () => {
  it("is pushed once, as soon as its last record arrives", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, MORE);
    expect(pushed(scene)).toEqual([]);
    scene.render(C, [SECOND]);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });

  it("is pushed when the last record turns out to change no guest of the host", () => {
    const scene = beforeChange();
    scene.render(B, [FIRST], scene.revision, MORE);
    scene.renderNothing();
    expect(pushed(scene)).toEqual([[FIRST]]);
  });

  it("waits for a body that is still being read", () => {
    const scene = beforeChange();
    scene.advance(C, [SECOND], scene.revision, MORE);
    scene.render(B, [FIRST]);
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
    for (const pod of PODS) {
      const members = hosts.map((host) => `${host}_${pod}`);
      scene.render(B, members, scene.revision, { more: pod !== PODS.at(-1) });
      scene.bench.wait(900);
    }
    const sizes = hosts.map((host) => scene.pushes(host).map(({ guests }) => guests.length));
    expect(sizes).toEqual(hosts.map(() => [PODS.length]));
  });

  it("is pushed in part after 10 s", () => {
    const scene = syncedGuests(A, PODS);
    addCommit(scene);
    for (const guest of PODS.slice(0, 5)) {
      expect(pushed(scene)).toEqual([]);
      scene.render(B, [guest], scene.revision, MORE);
      scene.bench.wait(2000);
    }
    expect(pushed(scene)).toEqual([PODS.slice(0, 5)]);
  });

  it("keeps a starting guest waiting for one second at most", () => {
    const scene = syncedGuests(A, [FIRST, SECOND]);
    scene.admit(THIRD);
    addCommit(scene);
    scene.render(B, [THIRD], scene.revision, MORE);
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
    scene.render(B, [FIRST], scene.revision, MORE);
    addCommit(scene);
    scene.render(canonical(policy), [SECOND], scene.revision, MORE);
    expect(pushed(scene)).toEqual([[FIRST, SECOND]]);
  });
});
