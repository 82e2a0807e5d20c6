import { fromBinary } from "@bufbuild/protobuf";
import { HEADER } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  AckStatus,
  AgentState,
  DirectiveKind,
  EnforcementMode,
  ReportWorkloadRequestSchema,
  StatusReason,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { GuestScene, HOST, sharePages, syncedGuests } from "../testing/guest-scene.ts";
import { accepted, GENERATION, inputsAt } from "../testing/records.ts";
import { A, B } from "../testing/scenes.ts";

const OTHER = "node-2";

/** `pod-0` is synced on `HOST`. `OTHER` has a session and no guests. */
function twoHosts(): GuestScene {
  const scene = syncedGuests(A, ["pod-0"]);
  scene.register(OTHER);
  scene.hello({}, OTHER);
  scene.settle(OTHER);
  scene.clear();
  return scene;
}

describe("a host that names another host's guest", () => {
  it("gets only `gone` for a claim, and does not change the guest's status", () => {
    const scene = twoHosts();
    scene.hello({ claims: [{ workload: "pod-0", claim: claim(B, 7) }] }, OTHER);
    expect(scene.pushes(OTHER)).toMatchObject([{ gone: ["pod-0"], heads: [], sets: [] }]);
    expect(scene.bench.status("pod-0")).toMatchObject({ host: HOST, ackedVersion: 1n });
    expect(scene.bench.requests()).toEqual([]);
  });

  it("cannot acknowledge or refuse its policy, or report it as unbound", () => {
    const scene = twoHosts();
    scene.render(B, ["pod-0"]);
    scene.register(OTHER, { [HEADER.guestNetworks]: "10.244.1.0/24" });
    const exceptions = [{ workload: "pod-0", ack: { status: AckStatus.APPLIED, version: 2n } }];
    scene.ack({ exceptions, unbound: ["pod-0"] }, OTHER);
    expect(scene.bench.status("pod-0")).toMatchObject({
      state: AgentState.PENDING,
      ackedVersion: 1n,
    });
  });

  it("cannot report its addresses, while its own host can", () => {
    const scene = twoHosts();
    scene.admit("pod-1", { instance: "uid-1" });
    const value = { addresses: ["10.0.0.9"], services: ["shop/db"] };
    scene.up({ case: "inventory", value }, OTHER, "pod-0");
    scene.up({ case: "inventory", value }, HOST, "pod-1");
    scene.up({ case: "flows", value: {} }, OTHER, "pod-0");
    expect(scene.bench.requests()).toEqual([]);
    scene.up({ case: "inventory", value: { ...value, outbounds: ["shop/api"] } }, HOST, "pod-0");
    const reports = scene.bench.requests();
    expect(
      reports.map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload)),
    ).toMatchObject([{ id: "pod-0", host: HOST, speaker: AGENT_KEY, ...value, outbounds: [] }]);
  });

  it("cannot report a pod's addresses, while its own node can for the registered UID", () => {
    const scene = twoHosts();
    scene.admit("pod-1", { instance: "uid-1" });
    const value = { addresses: ["10.0.0.9"], instance: "uid-1" };
    scene.up({ case: "inventory", value }, OTHER, "pod-1");
    scene.up({ case: "inventory", value: { ...value, instance: "uid-0" } }, HOST, "pod-1");
    expect(scene.bench.requests()).toEqual([]);
    scene.up({ case: "inventory", value }, HOST, "pod-1");
    expect(
      scene.bench.requests().map(({ payload }) => fromBinary(ReportWorkloadRequestSchema, payload)),
    ).toMatchObject([{ id: "pod-1", ...value }]);
  });

  it("gets nothing by opening a session under the id of an unregistered host", () => {
    const scene = new GuestScene();
    scene.admit("pod-0", { host: OTHER });
    scene.render(A, ["pod-0"]);
    scene.hello({}, OTHER);
    expect(scene.pushes(OTHER)).toEqual([]);
    scene.register(OTHER);
    expect(scene.pushedGuests(OTHER)).toEqual(["pod-0"]);
  });
});

describe("a guest", () => {
  it("gets no session of its own, and loses the one it had before it became a guest", () => {
    const scene = twoHosts();
    expect(() => scene.bench.hello("pod-0")).toThrow("no helloAck");
    scene.admit(OTHER);
    expect(scene.bench.last(OTHER, "directive").body.value).toMatchObject({
      kind: DirectiveKind.REENROL,
    });
    expect(scene.bench.status(OTHER).host).toBe(HOST);
  });

  it("that moves is removed from one host and starts again on the other", () => {
    const scene = twoHosts();
    scene.admit("pod-0", { host: OTHER });
    expect(scene.push(HOST).gone).toEqual(["pod-0"]);
    expect(scene.push(OTHER).bodies).toHaveLength(1);
    expect(scene.bench.status("pod-0")).toMatchObject({ host: OTHER, ackedVersion: 0n });
    scene.ack({}, OTHER);
    expect(scene.bench.state("pod-0")).toBe(AgentState.SYNCED);
  });

  it("is not served once its host is revoked or deregistered, and is not called gone", () => {
    for (const remove of [
      (scene: GuestScene) => scene.register(HOST, { [HEADER.keys]: "" }),
      (scene: GuestScene) => scene.deregister(HOST),
    ]) {
      const scene = syncedGuests(A, ["pod-0"]);
      remove(scene);
      scene.render(B, ["pod-0"]);
      scene.beat(10);
      expect(scene.pushes()).toEqual([]);
      expect(scene.bench.status("pod-0")).toMatchObject({ state: AgentState.OFFLINE, host: HOST });
    }
  });

  it("is not called gone because REGISTRY lost its record", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    scene.bench.lost("REGISTRY", "recreated");
    scene.bench.wait(2000);
    scene.register(HOST);
    scene.bench.caughtUp("REGISTRY", scene.revision);
    scene.beat(20);
    expect(scene.bench.status(HOST).detail).not.toContain("reading");
    expect(scene.pushes()).toEqual([]);
  });

  it("is not called gone while its record names no host, as before its node has joined again", () => {
    const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1" });
    scene.register("pod-0", { [HEADER.keys]: "" });
    scene.beat(10);
    scene.register("pod-0", { [HEADER.keys]: "", [HEADER.guestInstance]: "uid-1" });
    scene.beat(10);
    expect(scene.pushes()).toEqual([]);
    scene.admit("pod-0", { instance: "uid-1" });
    expect(scene.push()).toMatchObject({ gone: [], bodies: [], guests: [{ version: 1n }] });
  });

  it.each([
    ["on a node that has not joined", { [HEADER.guestInstance]: "uid-2" }],
    ["on its node's network", { [HEADER.hostNetwork]: "1" }],
  ])("is gone once a pod of the same name runs %s", (_title, headers) => {
    const scene = syncedGuests(A, ["pod-0"], { instance: "uid-1" });
    scene.register("pod-0", { [HEADER.keys]: "", ...headers });
    expect(scene.push().gone).toEqual(["pod-0"]);
  });

  it("that has moved, with a policy from a lost commit, is gone once the state is accepted", () => {
    const scene = syncedGuests(A, []);
    scene.register(OTHER);
    scene.admit("pod-0", { host: OTHER });
    const claims = [{ workload: "pod-0", claim: { ...claim(A, 1), inputs: inputsAt(9) } }];
    scene.hello({ claims }, HOST, { inputs: inputsAt(1) });
    scene.settle();
    scene.beat(10);
    expect(scene.pushes().flatMap(({ gone }) => gone)).toEqual([]);
    scene.bench.feed(accepted("rw", GENERATION + 1n));
    scene.beat(10);
    expect(scene.push().gone).toEqual(["pod-0"]);
  });

  it("with a policy from a lost commit is gone once it is placed on another host", () => {
    const scene = syncedGuests(A, []);
    const [restored, moved] = ["pod-0", "pod-1"];
    scene.register(OTHER);
    scene.admit(restored, { host: OTHER });
    const inputs = { ...inputsAt(9), registryTimeUnixMs: BigInt(scene.bench.wallMs) };
    const claims = [restored, moved].map((workload) => ({
      workload,
      claim: { ...claim(A, 1), inputs },
    }));
    scene.hello({ claims }, HOST, { inputs: inputsAt(1) });
    scene.settle();
    scene.beat(10);
    // Rewriting a placement that is older than the policy proves nothing.
    scene.admit(restored, { host: OTHER, addresses: "10.244.2.2" });
    scene.admit(moved, { host: OTHER });
    scene.beat(10);
    expect(scene.pushes().flatMap(({ gone }) => gone)).toEqual([moved]);
  });

  it("that is claimed but unknown is gone once the gateway has read as far as the claim", () => {
    const scene = syncedGuests(A, []);
    const claimed = { ...claim(A, 1), inputs: inputsAt(1, scene.revision + 1) };
    scene.hello({ claims: [{ workload: "pod-0", claim: claimed }] });
    scene.settle();
    expect(scene.push().gone).toEqual([]);
    scene.register(OTHER);
    scene.renderNothing();
    scene.beat(10);
    expect(scene.push().gone).toEqual(["pod-0"]);
  });
});

describe("a guest's row in STATUS", () => {
  it("names the host, omits its facts, and goes offline with it", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    scene.hello({}, HOST, { facts: { kernel: "6.1" } });
    scene.settle();
    const status = scene.bench.status("pod-0");
    expect(status).toMatchObject({ host: HOST, mode: EnforcementMode.ENFORCED });
    expect(status.facts).toEqual({});
    scene.up({ case: "farewell", value: {} });
    expect(scene.bench.state("pod-0")).toBe(AgentState.OFFLINE);
    scene.hello();
    scene.settle();
    expect(scene.bench.state("pod-0")).toBe(AgentState.SYNCED);
    scene.bench.wait(45_000);
    expect(scene.bench.state("pod-0")).toBe(AgentState.OFFLINE);
  });

  it("says that it is not enforced if the host's agent takes no guests", () => {
    const scene = syncedGuests(A, ["pod-0"]);
    scene.hello(null);
    expect(scene.pushes()).toEqual([]);
    expect(scene.bench.status("pod-0")).toMatchObject({
      state: AgentState.DEGRADED,
      mode: EnforcementMode.UNSPECIFIED,
      reason: StatusReason.NOT_ENFORCED,
      cause: expect.stringContaining("the agent of node-1 takes no guests"),
    });
  });

  it("does not count for convergence while the guest is unbound or the host has a problem", () => {
    const scene = syncedGuests(A, ["pod-0", "pod-1"]);
    const missing = () => scene.bench.convergence().missing.map(({ workload }) => workload);
    scene.admit("pod-0", { addresses: "10.244.0.2" });
    scene.ack({ unbound: ["pod-0", "pod-1"] });
    expect(missing()).toEqual(["pod-0"]);
    scene.ack({ seq: 0n, problem: "bridged packets skip netfilter" });
    expect(missing()).toEqual(["pod-0", "pod-1"]);
    expect(scene.bench.status("pod-1").detail).toContain("skip netfilter");
    scene.ack({ seq: 0n });
    expect(missing()).toEqual([]);
    scene.render(A, [HOST]);
    scene.bench.ack(scene.bench.push(HOST));
    scene.ack({ seq: 0n, unbound: ["pod-0"] });
    scene.bench.wait(45_000);
    expect(scene.bench.convergence().missing).toMatchObject([
      { workload: "pod-0", reason: "offline" },
    ]);
  });

  it("is read by other gateways, which ignore it once the guest has another host", () => {
    const first = syncedGuests(A, ["pod-0"]);
    const second = new GuestScene("gw2");
    second.admit("pod-0");
    second.render(A, ["pod-0"]);
    sharePages(first, second);
    expect(second.bench.status("pod-0")).toMatchObject({ gateway: "gw1", ackedVersion: 1n });
    second.admit("pod-0", { host: OTHER });
    expect(second.bench.status("pod-0")).toMatchObject({ host: OTHER, ackedVersion: 0n });
  });

  it("moves with its host's session to the gateway that takes over", () => {
    const first = syncedGuests(A, ["pod-0"]);
    const second = new GuestScene("gw2");
    second.admit("pod-0");
    second.render(A, ["pod-0"]);
    sharePages(first, second);
    second.hello({ claims: [{ workload: "pod-0", claim: claim(A, 1) }] });
    second.settle();
    expect(second.bench.status("pod-0")).toMatchObject({ gateway: "gw2", ackedVersion: 1n });
    for (const { subject, payload } of second.bench.all("publish")) {
      first.bench.deliver(subject, payload);
    }
    sharePages(second, first);
    expect(first.bench.status("pod-0").gateway).toBe("gw2");
    first.clear();
    first.render(B, ["pod-0"]);
    expect(first.pushes()).toEqual([]);
  });
});
