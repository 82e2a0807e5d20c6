import { HEADER } from "@ringwall/streams";
import { AgentState, EnforcementMode, GuestGapKind, StatusReason } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { claim } from "../testing/bench.ts";
import { GuestScene, HOST, sharePages, syncedGuests } from "../testing/guest-scene.ts";
import { inputsAt } from "../testing/records.ts";
import { A } from "../testing/scenes.ts";

const OTHER = "node-2";
const ADDRESS = "10.0.0.7";
const { BYPASS, LISTED_ELSEWHERE, MASQUERADED, UNLISTED, UNSPECIFIED } = GuestGapKind;
const { DEGRADED, SYNCED } = AgentState;

/** A gateway that knows both hosts and the guest `vm` of `HOST`, and has these hosts' sessions. */
function gateway(name: string, ...hosts: string[]): GuestScene {
  const scene = new GuestScene(name);
  scene.register(OTHER);
  scene.admit("vm", { addresses: ADDRESS });
  scene.render(A, ["vm", OTHER]);
  for (const host of hosts) {
    scene.hello({}, host);
    scene.settle(host);
  }
  return scene;
}

function list(scene: GuestScene, host: string, ...addresses: string[]): void {
  scene.up({ case: "inventory", value: { addresses } }, host, "vm");
  scene.settle(host);
}

const missing = ({ bench }: GuestScene) =>
  bench.convergence().missing.map(({ workload }) => workload);

describe("guests of different hosts with one address", () => {
  const addTwin = (scene: GuestScene, headers: Record<string, string> = {}) => {
    scene.register("twin", { [HEADER.host]: OTHER, [HEADER.guestAddresses]: ADDRESS, ...headers });
    scene.render(A, ["twin"]);
    for (const host of [HOST, OTHER]) scene.settle(host);
  };

  it.each<[string, (scene: GuestScene) => void]>([
    [
      "moves to another address",
      (scene) => addTwin(scene, { [HEADER.guestAddresses]: "10.0.0.8" }),
    ],
    ["is masqueraded", (scene) => addTwin(scene, { [HEADER.guestPrivateAddresses]: ADDRESS })],
    ["is deregistered", (scene) => scene.deregister("twin")],
  ])("are DEGRADED and named, and hold up no rollout, until one %s", (_, resolve) => {
    const scene = gateway("gw1", HOST, OTHER);
    addTwin(scene);
    for (const [guest, host] of [
      ["vm", OTHER],
      ["twin", HOST],
    ] as const) {
      expect(scene.bench.status(guest)).toMatchObject({
        state: DEGRADED,
        cause: expect.stringContaining(`twin on ${OTHER} and vm on ${HOST} share ${ADDRESS}`),
        guestGaps: [{ kind: GuestGapKind.SHARED_ADDRESS, host, addresses: [ADDRESS] }],
      });
      expect(missing(scene)).not.toContain(guest);
    }
    resolve(scene);
    expect(scene.bench.status("vm")).toMatchObject({ state: SYNCED, guestGaps: [] });
    expect(scene.bench.state("twin")).not.toBe(DEGRADED);
  });
});

describe("a guest that another host lists", () => {
  it("is DEGRADED with the command that moves it, until that host lists it as stopped", () => {
    const scene = gateway("gw1", HOST, OTHER);
    list(scene, OTHER, ADDRESS);
    expect(scene.bench.status("vm")).toMatchObject({
      state: DEGRADED,
      reason: StatusReason.NOT_ENFORCED,
      cause: expect.stringContaining("`ringwall workload admit vm --host node-2`"),
      guestGaps: [{ kind: LISTED_ELSEWHERE, host: OTHER, addresses: [ADDRESS] }],
    });
    list(scene, OTHER);
    expect(scene.bench.status("vm")).toMatchObject({ state: SYNCED, guestGaps: [] });
  });

  it("gives that host no policy, no say in the registry and no way to hold up a rollout", () => {
    const [scene, reader] = [gateway("gw1", HOST, OTHER), gateway("gw2")];
    list(scene, OTHER, "10.0.0.8");
    sharePages(scene, reader);
    expect(reader.bench.state("vm")).toBe(DEGRADED);
    expect([...missing(scene), ...missing(reader)]).not.toContain("vm");
    expect(scene.pushedGuests(OTHER)).toEqual([]);
    expect(scene.bench.requests()).toEqual([]);
  });

  it("is DEGRADED across gateways and their restarts, until the listing ends", () => {
    const [home, away] = [gateway("gw1", HOST), gateway("gw2", OTHER)];
    list(away, OTHER, ADDRESS);
    sharePages(away, home);
    expect(home.bench.state("vm")).toBe(DEGRADED);
    const restarted = gateway("gw3");
    sharePages(away, restarted);
    restarted.hello();
    restarted.settle();
    expect(restarted.bench.state("vm")).toBe(DEGRADED);
    // The agent restarts with a file that lacks the guest.
    away.hello({}, OTHER);
    for (const { tag } of away.bench.all("append"))
      away.bench.step({ kind: "appended", tag, sequence: 1 });
    sharePages(away, home);
    expect(home.bench.state("vm")).toBe(SYNCED);
  });

  it("stays DEGRADED after its admission while the former host lists it", () => {
    const scene = gateway("gw1", HOST, OTHER);
    for (const host of [HOST, OTHER]) list(scene, host, ADDRESS);
    scene.admit("vm", { host: OTHER, addresses: ADDRESS });
    scene.settle(OTHER);
    expect(scene.bench.status("vm").guestGaps).toMatchObject([{ host: HOST }]);
    list(scene, HOST);
    expect(scene.bench.state("vm")).toBe(SYNCED);
  });

  it("ignores an offline host's listing only while its own host gives it an address", () => {
    const scene = gateway("gw1", HOST, OTHER);
    list(scene, OTHER, ADDRESS);
    for (let second = 0; second < 60; second += 1) {
      scene.bench.wait(1001);
      scene.up({ case: "heartbeat", value: {} });
    }
    expect(scene.bench.state("vm")).toBe(SYNCED);
    scene.admit("vm");
    scene.settle();
    expect(scene.bench.state("vm")).toBe(DEGRADED);
  });

  it("is unaffected if it is a pod, or if that host is not registered", () => {
    const scene = gateway("gw1", HOST, OTHER, "stranger");
    list(scene, "stranger", ADDRESS);
    expect(scene.bench.state("vm")).toBe(SYNCED);
    scene.admit("vm", { instance: "uid", addresses: ADDRESS });
    list(scene, OTHER, ADDRESS);
    expect(scene.bench.status("vm").guestGaps).toEqual([]);
  });

  it("is closed there as soon as it is listed, and only while it is enforced", () => {
    const scene = gateway("gw1", OTHER);
    scene.render({ ...A, mode: EnforcementMode.ENFORCED }, ["vm"]);
    const beat = () => {
      scene.settle(OTHER);
      scene.up({ case: "heartbeat", value: {} }, OTHER);
      scene.up({ case: "heartbeat", value: {} }, OTHER);
      return scene.push(OTHER);
    };
    list(scene, OTHER, ADDRESS);
    scene.settle(OTHER);
    expect(scene.push(OTHER)).toMatchObject({ closeForeign: ["vm"], heads: [] });
    scene.render({ ...A, mode: EnforcementMode.VISIBILITY }, ["vm"]);
    expect(beat().openForeign).toEqual(["vm"]);
  });

  it.each(["host", "guest"])("stays closed while a %s there has a lost commit", (which) => {
    const scene = gateway("gw1");
    scene.admit("own", { host: OTHER });
    scene.render({ ...A, mode: EnforcementMode.VISIBILITY }, ["vm", "own"]);
    const opened = (commit: number) => {
      const inputs = (holder: string) => inputsAt(holder === which ? commit : 1);
      const own = {
        ...claim({ ...A, mode: EnforcementMode.VISIBILITY }, 1),
        inputs: inputs("guest"),
      };
      scene.hello({ claims: [{ workload: "own", claim: own }] }, OTHER, { inputs: inputs("host") });
      list(scene, OTHER, ADDRESS);
      return scene.pushes(OTHER).flatMap(({ openForeign }) => openForeign);
    };
    expect(opened(9)).toEqual([]);
    expect(opened(1)).toEqual(["vm"]);
  });
});

describe("the gaps that a host reports", () => {
  it("degrade and hold up only their own guests, and masquerading does neither", () => {
    const ids = ["absent", "macvlan", "masqueraded", "stopped"];
    const scene = syncedGuests(A, ids);
    const gaps = [UNLISTED, BYPASS, MASQUERADED].map((kind, at) => ({
      kind,
      workload: ids[at] ?? "",
    }));
    scene.ack({ gaps, unbound: ["absent", "stopped"], problem: "macvlan", problemIsSummary: true });
    expect(ids.map((id) => scene.bench.state(id))).toEqual([DEGRADED, DEGRADED, SYNCED, SYNCED]);
    expect(missing(scene).filter((id) => id !== HOST)).toEqual(["absent", "macvlan"]);
    expect(scene.bench.status("absent").cause).toContain("workload admit absent --host");
    expect(scene.bench.status("masqueraded").guestGaps).toMatchObject([{ kind: MASQUERADED }]);
    scene.ack();
    expect(ids.map((id) => scene.bench.state(id))).toEqual(ids.map(() => SYNCED));
  });

  it("do not hide a problem of the whole host", () => {
    const scene = syncedGuests(A, ["vm"]);
    scene.ack({ gaps: [{ workload: "vm", kind: BYPASS }], problem: "nft is missing" });
    expect(scene.bench.status("vm")).toMatchObject({
      cause: expect.stringContaining("nft is missing"),
      guestGaps: [{ kind: UNSPECIFIED }, { kind: BYPASS }],
    });
  });

  it("count for no guest of another host", () => {
    const scene = gateway("gw1", HOST, OTHER);
    scene.ack({ gaps: [{ workload: "vm", kind: BYPASS }] }, OTHER);
    expect(scene.bench.state("vm")).toBe(SYNCED);
  });

  it("cannot make a page of STATUS too large", () => {
    const ids = Array.from({ length: 200 }, (_, at) => `vm-${at}`);
    const scene = syncedGuests(A, ids);
    const addresses = Array(16).fill("fd00:1111:2222:3333:4444:5555:6666:7777");
    const gap = { kind: BYPASS, addresses, exempt: addresses };
    scene.ack({ gaps: ids.flatMap((workload) => Array(3).fill({ ...gap, workload })) });
    scene.bench.wait(2500);
    const page = scene.bench.all("append").findLast(({ stream }) => stream === "STATUS");
    expect(page?.payload.length).toBeLessThan(300_000);
    const { workloads } = scene.bench.list({ ids });
    expect(workloads.map(({ guestGaps }) => guestGaps[0]?.kind)).toEqual(ids.map(() => BYPASS));
  });
});

it("a node that binds only pods degrades an admitted VM, but no pod without an address", () => {
  const scene = new GuestScene();
  scene.admit("vm");
  scene.admit("pod", { instance: "uid" });
  scene.render(A, ["vm", "pod"]);
  scene.hello({}, HOST, { facts: { guests: "nri" } });
  scene.settle();
  scene.ack({ unbound: ["pod", "vm"] });
  expect(["vm", "pod"].map((id) => scene.bench.state(id))).toEqual([DEGRADED, SYNCED]);
});
