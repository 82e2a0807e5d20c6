import { inForceDigest } from "@ringwall/rendered";
import { HEADER } from "@ringwall/streams";
import { AgentState, fromHex } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { HOST, syncedGuests } from "../testing/guest-scene.ts";
import { inputsAt } from "../testing/records.ts";
import { A, B } from "../testing/scenes.ts";

const ADDRESS = "10.244.0.2";
const HELD = {
  workload: "pod-0",
  claim: claim(A, 1),
  instance: "uid-1",
  inForce: fromHex(inForceDigest(A, [ADDRESS])),
};

/** Returns a scene whose host has opened a new session, and has yet to report its guests. */
function reconnected(claimed = HELD, meanwhile = (_scene) => {}) {
  const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1", addresses: ADDRESS });
  meanwhile(scene);
  scene.clear();
  scene.hello({ claims: [claimed], networks: {} });
  return scene;
}

describe("a guest that is claimed to be in force", () => {
  it("is sent nothing, and is synced once its host has reported", () => {
    const scene = reconnected();
    expect(scene.bench.state("pod-0")).toBe(AgentState.PENDING);
    scene.ack({ seq: 0n });
    expect(scene.bench.state("pod-0")).toBe(AgentState.SYNCED);
    scene.beat(30);
    expect(scene.pushes()).toEqual([]);
  });

  it("shows the problem in that report", () => {
    const scene = reconnected();
    scene.ack({ seq: 0n, problem: "no table" });
    expect(scene.bench.state("pod-0")).toBe(AgentState.DEGRADED);
  });

  it("is sent again if that report is lost", () => {
    const scene = reconnected();
    scene.beat(10);
    expect(scene.pushedGuests()).toEqual(["pod-0"]);
    expect(scene.bench.state("pod-0")).toBe(AgentState.PENDING);
  });

  it("gets its next version", () => {
    const scene = reconnected();
    scene.ack({ seq: 0n });
    scene.render(B, ["pod-0"]);
    expect(scene.push().guests).toMatchObject([{ version: 2n, addresses: [ADDRESS], policy: B }]);
  });

  it.each([
    ["other addresses", { inForce: fromHex(inForceDigest(A, ["10.244.0.3"])) }],
    ["other rules or peers", { inForce: fromHex(inForceDigest(B, [ADDRESS])) }],
    ["another instance", { instance: "uid-0" }],
    ["an earlier epoch", { claim: claim(A, 1, 0n) }],
    ["another generation", { claim: { ...claim(A, 1), inputs: undefined } }],
  ])("is sent at once if the claim has %s", (_, difference) => {
    expect(reconnected({ ...HELD, ...difference }).pushedGuests()).toEqual(["pod-0"]);
  });

  it("is sent if its policy has changed and come back, because its version has risen", () => {
    const scene = reconnected(HELD, (before) => {
      for (const policy of [B, A]) before.render(policy, ["pod-0"]);
    });
    expect(scene.push().guests).toMatchObject([{ version: 3n }]);
  });

  it("is not synced by a claim from a commit that was lost", () => {
    const scene = reconnected({ ...HELD, claim: { ...HELD.claim, inputs: inputsAt(9) } });
    scene.ack({ seq: 0n });
    expect(scene.bench.state("pod-0")).toBe(AgentState.HELD);
  });

  it("is sent if it returns after a withdrawal whose acknowledgement was lost", () => {
    const scene = reconnected(HELD, (before) => before.admit("pod-0", { host: "node-2" }));
    scene.ack({ seq: 0n });
    expect(scene.push().gone).toEqual(["pod-0"]);
    scene.admit("pod-0", { instance: "uid-1", addresses: ADDRESS });
    scene.renderNothing();
    scene.beat(10);
    expect(scene.pushedGuests()).toEqual(["pod-0"]);
  });
});

it("a host that has claimed other networks is sent only those", () => {
  const scene = reconnected(HELD, (before) =>
    before.register(HOST, { [HEADER.guestNetworks]: "10.244.0.0/24" }),
  );
  scene.settle();
  expect(scene.pushes()).toMatchObject([{ guests: [], networks: { cidrs: ["10.244.0.0/24"] } }]);
  expect(scene.bench.state("pod-0")).toBe(AgentState.SYNCED);
});
