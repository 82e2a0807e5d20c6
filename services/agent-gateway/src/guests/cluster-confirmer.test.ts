import { SeededRandom } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";
import { CALLERS, ClusterScene, TICK_MS } from "../testing/cluster-scene.ts";
import { batch, inputsAt } from "../testing/records.ts";

const [FIRST, SECOND] = CALLERS;
const NEVER = Number.POSITIVE_INFINITY;

/** Longer than any lease outlasts the fault that ends it. */
const OUTAGE_MS = 50_000;

function leased(unrouted: readonly string[] = []): ClusterScene {
  const cluster = new ClusterScene(unrouted);
  cluster.run(5000);
  expect(cluster.isLeased).toBe(true);
  cluster.events.length = 0;
  return cluster;
}

/** Returns a scene whose endpoint was replaced while the registrar was down. */
function lapsed(): ClusterScene {
  const cluster = leased();
  cluster.isRegistrarUp = false;
  cluster.replaceEndpoint();
  cluster.run(OUTAGE_MS);
  expect(cluster.isLeased).toBe(false);
  cluster.events.length = 0;
  return cluster;
}

describe("a node's lease for ClusterIPs lapses", () => {
  it.each<[string, (cluster: ClusterScene) => unknown]>([
    ["nothing is rendered", (cluster) => Object.assign(cluster, { renderMs: NEVER })],
    ["one caller waits for its version", (cluster) => cluster.waiting.add(SECOND)],
    ["the agent installs nothing", (cluster) => Object.assign(cluster, { agent: "waits" })],
    ["installs fail", (cluster) => Object.assign(cluster, { agent: "fails" })],
    ["the host refuses one caller's policy", (cluster) => cluster.refusing.add(FIRST)],
    [
      "a caller keeps a route that its new policy lacks",
      (cluster) => [cluster.refusing.add(FIRST), cluster.unrouted.add(FIRST)],
    ],
  ])("while %s", (_title, fail) => {
    const cluster = leased();
    fail(cluster);
    cluster.replaceEndpoint();
    cluster.run(35_000);
    expect(cluster.events).toEqual([]);
  });

  it("while a caller's policy cannot be rendered", () => {
    const cluster = leased();
    const inputs = inputsAt(1, cluster.scene.revision);
    const refused = [{ workload: FIRST, reason: "too large" }];
    cluster.scene.bench.feed(batch("rw", { inputs, refused }));
    cluster.run(35_000);
    expect(cluster.events).toEqual([]);
  });

  it.each<[string, (scene: ClusterScene["scene"]) => void]>([
    ["a pod's removal", (scene) => scene.deregister("other")],
    [
      "a change of Services",
      ({ bench }) =>
        bench.feed({
          stream: "REGISTRY",
          subject: bench.names.clusterIndex,
          payload: new Uint8Array(),
        }),
    ],
  ])("while %s is not rendered", (_title, change) => {
    const cluster = leased();
    change(cluster.scene);
    cluster.run(35_000);
    expect(cluster.events).toEqual([]);
  });
});

describe("a node's lease for ClusterIPs is ended", () => {
  it.each<[string, (cluster: ClusterScene) => unknown]>([
    ["the control plane", (cluster) => Object.assign(cluster, { hold: "a commit is lost" })],
    ["the node", (cluster) => cluster.connect("host")],
    ["a caller", (cluster) => cluster.connect("pods")],
  ])("within seconds while %s is held, and returns afterwards", (_title, hold) => {
    const cluster = leased();
    hold(cluster);
    cluster.run(4500);
    expect(cluster.isLeased).toBe(false);
    cluster.run(OUTAGE_MS);
    expect(cluster.events.filter(({ kind }) => kind === "confirm")).toEqual([]);
    cluster.hold = "";
    cluster.connect();
    cluster.run(10_000);
    expect(cluster.isLeased).toBe(true);
  });

  it("not for a node that is held only until its new gateway has read further", () => {
    const cluster = leased();
    cluster.connect("pods");
    cluster.run(1000);
    cluster.connect();
    cluster.run(10_000);
    expect(cluster.events.filter(({ kind }) => kind === "end")).toEqual([]);
  });
});

describe("a lapsed lease for ClusterIPs returns", () => {
  it.each([false, true])("only after a slow renderer has caught up (new session: %s)", (isNew) => {
    const cluster = lapsed();
    const routed: number[][] = [];
    cluster.onEvent = () => routed.push(cluster.routed);
    cluster.renderMs = 12_000;
    cluster.isRegistrarUp = true;
    cluster.run(6000);
    if (isNew) cluster.connect();
    cluster.run(7000);
    expect(routed).toEqual([[1, 1]]);
  });

  it("only once the agent has acknowledged the push, and then at once", () => {
    const cluster = lapsed();
    Object.assign(cluster, { agent: "waits", isRegistrarUp: true });
    cluster.run(8000);
    expect(cluster.events).toEqual([]);
    cluster.agent = "installs";
    cluster.run(TICK_MS);
    expect([cluster.isLeased, cluster.routed]).toEqual([true, [1, 1]]);
  });

  it("not on notices that were retained or replayed", () => {
    const cluster = lapsed();
    cluster.restartGateway();
    cluster.run(2000);
    for (const ageMs of [18_000, 13_000, 8000]) cluster.notice(ageMs);
    cluster.connect();
    cluster.run(15_000);
    expect(cluster.events).toEqual([]);
  });

  it("not from a new gateway that has yet to learn of a hold", () => {
    const cluster = lapsed();
    cluster.restartGateway();
    cluster.hold = "a commit is lost";
    cluster.connect();
    cluster.scene.renderNothing();
    cluster.notice();
    cluster.run(5000);
    expect(cluster.events.filter(({ kind }) => kind === "confirm")).toEqual([]);
  });

  it("not on a notice from before REGISTRY was recreated", () => {
    const cluster = leased();
    const { bench } = cluster.scene;
    cluster.isRegistrarUp = false;
    bench.lost("REGISTRY", "recreated");
    cluster.run(1500);
    cluster.scene.revision = 0;
    cluster.scene.register("node-1");
    for (const pod of CALLERS) cluster.scene.admit(pod, { instance: pod });
    cluster.scene.register("other");
    bench.caughtUp("REGISTRY", cluster.scene.revision);
    cluster.connect();
    cluster.run(2000);
    expect(cluster.events).toEqual([]);
    cluster.notice();
    expect(cluster.events).toMatchObject([{ kind: "confirm" }]);
  });

  it("although the server's clock is an hour off", () => {
    const cluster = lapsed();
    Object.assign(cluster, { skewMs: 3_600_000, isRegistrarUp: true });
    cluster.run(10_000);
    expect(cluster.isLeased).toBe(true);
  });
});

describe("a node keeps its lease for ClusterIPs", () => {
  const expectLeased = (cluster: ClusterScene, change: () => void) =>
    cluster.run(90_000, () => {
      change();
      expect(cluster.isLeased).toBe(true);
    });

  it.each([0, 2000, 12_000])("under steady churn that takes %i ms to render", (delayMs) => {
    const cluster = leased();
    cluster.renderMs = delayMs;
    expectLeased(cluster, () => cluster.replaceEndpoint());
  });

  it("while other pods change and its routes do not", () => {
    const cluster = leased();
    expectLeased(cluster, () => cluster.touchRegistry());
  });

  it("while a pod without routes is stuck", () => {
    const cluster = leased([SECOND]);
    cluster.refusing.add(SECOND);
    cluster.unrouted.clear();
    expectLeased(cluster, () => cluster.replaceEndpoint());
  });

  it("in a cluster without routes, so that the first one applies at once", () => {
    const cluster = leased(CALLERS);
    expectLeased(cluster, () => cluster.touchRegistry());
  });

  it("when its agent restarts, because a new session is confirmed at once", () => {
    const cluster = leased();
    cluster.run(3000);
    cluster.events.length = 0;
    cluster.connect();
    expect(cluster.events).toEqual([{ kind: "confirm", wasLapsed: false }]);
  });
});

describe("under random faults, a node's lease for ClusterIPs", () => {
  const FIRST_SEED = Number(process.env.RINGWALL_TEST_SEED || 1);

  it.each([0, 1, 2, 3, 4, 5].map((at) => FIRST_SEED + at))(
    "is confirmed only with current endpoints, and returns (seed %i)",
    (seed) => {
      const random = new SeededRandom(seed);
      const cluster = leased();
      let lostCommit: "host" | "pods" | undefined;
      let heldSinceMs = NEVER;
      const connect = (lost: typeof lostCommit) => {
        lostCommit = lost;
        cluster.connect(lost);
      };
      const heal = () => {
        Object.assign(cluster, { isRegistrarUp: true, agent: "installs", hold: "" });
        cluster.renderMs = 0;
        cluster.waiting.clear();
        if (lostCommit !== undefined) connect(undefined);
      };
      const faults: (() => unknown)[] = [
        () => Object.assign(cluster, { isRegistrarUp: !cluster.isRegistrarUp }),
        () => Object.assign(cluster, { renderMs: random.pick([0, 2000, 9000, NEVER]) }),
        () => cluster.waiting.add(random.pick(CALLERS)),
        () => Object.assign(cluster, { agent: random.pick(["installs", "waits", "fails"]) }),
        () => Object.assign(cluster, { hold: cluster.hold === "" ? "a commit is lost" : "" }),
        () => connect(random.pick([undefined, "host", "pods"] as const)),
        () => [cluster.restartGateway(), cluster.notice(15_000), connect(lostCommit)],
        heal,
        heal,
      ];
      /** For how long the oldest endpoint in the kernel has had a successor. */
      const outdatedMs = (times: readonly number[]) =>
        cluster.nowMs - (times[Math.min(...cluster.routed) + 1] ?? cluster.nowMs);
      cluster.onEvent = ({ kind, wasLapsed }) => {
        if (kind === "end") return;
        expect(lostCommit).toBeUndefined();
        expect(outdatedMs(cluster.registeredMs)).toBeLessThanOrEqual(wasLapsed ? 3500 : 15_500);
        expect(outdatedMs(cluster.createdMs)).toBeLessThanOrEqual(wasLapsed ? 10_500 : 30_500);
      };
      for (let step = 0; step < 50; step += 1) {
        random.pick(faults)();
        cluster.run(random.pick([1000, 6000, 20_000, 40_000]), () => {
          if (random.below(12) === 0) cluster.replaceEndpoint();
          if (random.below(12) === 0 && cluster.isRegistrarUp) cluster.touchRegistry();
          const isHeld = cluster.hold !== "" || lostCommit !== undefined;
          heldSinceMs = isHeld ? Math.min(heldSinceMs, cluster.nowMs) : NEVER;
          if (cluster.nowMs - heldSinceMs > 8000) expect(cluster.isLeased).toBe(false);
        });
      }
      heal();
      cluster.run(45_000);
      expect([cluster.isLeased, outdatedMs(cluster.createdMs)]).toEqual([true, 0]);
      expect(cluster.events).toContainEqual({ kind: "confirm", wasLapsed: true });
    },
  );
});
