import type { Reducer } from "@ringwall/actor";
import { partitionOf, type StreamName } from "@ringwall/streams";
import { WorkloadSource } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { document } from "../../support/chaos/estate.ts";
import { SimulatedPlane } from "./simulated-plane.ts";
import { admits, crowd, newAddress, workload } from "./wide-rules.ts";

type Options = ConstructorParameters<typeof SimulatedPlane>[0];

/** Covers the hops from a request to a version, and is far shorter than a rest. */
const PROMPT_MS = 200;

const enforce = (app: string) =>
  document("inventory", app, { kind: "Inventory", selector: { app: [app] }, mode: "enforced" });

/** Starts a fleet in which `users` DNS pods admit `peers` pods. */
function start(peers: number, users: number, options?: Options): SimulatedPlane {
  const plane = new SimulatedPlane(options);
  for (const each of crowd(peers)) plane.report(each);
  for (let n = 0; n < users; n++) plane.report(workload(`dns-${n}`, "dns"));
  plane.report(workload("db", "db"));
  plane.bus.run(1_000);
  plane.commit([admits("dns", "pod"), admits("db", "web")]);
  plane.bus.run(15_000);
  plane.renders.length = 0;
  return plane;
}

/** Gives one workload `count` new addresses in turn. */
function churn(plane: SimulatedPlane, count: number, intervalMs = 100, app = "pod"): void {
  for (let n = 0; n < count; n++) {
    plane.report(workload(`moving-${app}`, app, newAddress(n)));
    plane.bus.run(intervalMs);
  }
}

/** Tracks the highest size of a stream, and the bytes written to it. */
function watch({ bus }: SimulatedPlane, name: StreamName): { peak: number; written: number } {
  const seen = { peak: 0, written: 0 };
  bus.onStored((stream, { payload }) => {
    if (stream !== name) return;
    seen.peak = Math.max(seen.peak, bus.stream(name).size.bytes);
    seen.written += payload.length;
  });
  return seen;
}

describe.each([
  [2_000, 2],
  [8_000, 2],
  [0, 500],
  [0, 1_500],
])("a set of %i other peers with %i users", (peers, users) => {
  it("is rendered at most 12 times for 100 changes in 10 s, and narrow changes each time", () => {
    const plane = start(peers, users);
    churn(plane, 100);
    plane.bus.run(1_000);
    expect(plane.renders.splice(0).length).toBeLessThanOrEqual(12);
    expect(plane.peersOf("dns-0")).toContain(`${newAddress(99)}/32`);
    churn(plane, 100, 100, "web");
    expect(plane.renders).toHaveLength(100);
  });
});

describe.each([2_000, 8_000])("while the renderer rests from a set of %i peers", (peers) => {
  function resting(): SimulatedPlane {
    const plane = start(peers, 2);
    churn(plane, 3);
    expect(plane.renders).toHaveLength(2);
    return plane;
  }

  it("a commit does not wait, even for the mark of a workload that it enforces", () => {
    const plane = resting();
    plane.commit([admits("db", "pod"), enforce("db")]);
    plane.bus.run(PROMPT_MS);
    expect(plane.peersOf("db")).toHaveLength(peers + 1);
  });

  it("a revocation does not wait", { tags: peers === 2_000 ? "core" : [] }, () => {
    const plane = resting();
    expect(
      plane.call("agent.revoke", { id: "crowd-0" }, partitionOf("crowd-0")).error,
    ).toBeUndefined();
    plane.bus.run(PROMPT_MS);
    expect(plane.peersOf("dns-0")).toHaveLength(peers + 1 - 250);
  });

  it("a change of the cluster's policies does not wait", () => {
    const { bus, renders } = resting();
    const record = {
      stream: "REGISTRY",
      subject: bus.names.clusterIndex,
      payload: new Uint8Array(),
    };
    bus.spawn("cluster", {
      create: (): Reducer => ({
        step: ({ kind }) => (kind === "start" ? [{ kind: "append", tag: "index", ...record }] : []),
      }),
    });
    bus.run(PROMPT_MS);
    expect(renders).toHaveLength(3);
  });

  it("a pod that is registered after a commit ends enforcement is not marked as enforced", () => {
    const plane = start(peers, 2);
    plane.commit([enforce("job")]);
    churn(plane, 3);
    plane.report(workload("early", "other"));
    plane.commit([
      document("inventory", "job", {
        kind: "Inventory",
        selector: { app: ["none"] },
        mode: "enforced",
      }),
    ]);
    plane.report(workload("late", "job"));
    plane.bus.run(2_000);
    const { workloads } = plane.call("workload.list", { filter: { ids: ["early", "late"] } });
    expect(workloads.map(({ enforced }) => enforced)).toEqual([false, false]);
  });

  // At the highest rate, some pod's mark is always on its way, and takes a further render.
  it.each([
    [100, 12],
    [73, 12],
    [10, 12],
    [2, 40],
  ])("a new enforced pod every %i ms causes at most %i renders in 10 s", (everyMs, renders) => {
    const plane = start(peers, 2);
    plane.commit([enforce("pod")]);
    plane.bus.run(2_000);
    plane.renders.length = 0;
    const count = Math.floor(10_000 / everyMs);
    for (let n = 0; n < count; n++) {
      plane.report(workload(`new-${n}`, "pod", newAddress(n)));
      plane.bus.run(everyMs);
    }
    plane.bus.run(1_000 + PROMPT_MS);
    expect(plane.renders.length).toBeLessThanOrEqual(renders);
    expect(plane.peersOf("dns-0")).toHaveLength(peers + count);
    expect(plane.peersOf(`new-${count - 1}`)).toEqual([]);
  });
});

describe.each([2_000, 8_000])("CONTENT under the churn of a set of %i peers", (peers) => {
  /** Room for about 30 copies of the set. */
  const contentBytes = 450 * peers;
  const keeper = { contentBytes };

  it("stays below twice its size, and keeps the history of other workloads", () => {
    const plane = start(peers, 2, { keeper });
    const content = watch(plane, "CONTENT");
    churn(plane, 3, 100, "web");
    // Each pod uses the set until it is removed, so every copy is among some pod's last versions.
    for (let n = 0; n < 200; n++) {
      plane.report(workload(`job-${n}`, "dns"));
      plane.report(workload("moving", "pod", newAddress(n)));
      plane.bus.run(1_000);
      const id = `job-${n}`;
      const removal = { id, source: WorkloadSource.INVENTORY };
      expect(plane.call("workload.deregister", removal, partitionOf(id)).error).toBeUndefined();
    }
    expect(content.written).toBeGreaterThan(5 * contentBytes);
    expect(content.peak).toBeLessThan(2 * contentBytes);
    expect(plane.peersOf("dns-0")).toContain(`${newAddress(199)}/32`);
    expect(plane.peersOf("db", 2n)).toEqual([`${newAddress(0)}/32`]);
  });

  it.each([
    ["stores it again", {}, true],
    ["of an older release stores it on request", { contentAgeMs: 3_600_000 }, false],
  ])("when a deleted set returns, a renderer %s", (_what, renderer, isUnasked) => {
    const plane = start(peers, 2, { keeper, renderer });
    churn(plane, 70, 1_000);
    let requests = 0;
    plane.bus.subscribe(plane.bus.names.internal("content.want"), () => requests++);
    churn(plane, 1, 1_000);
    expect(plane.peersOf("dns-0")).toContain(`${newAddress(0)}/32`);
    expect(requests === 0).toBe(isUnasked);
  });

  it("shrinks when the store is nearly full, even if a current body is missing", () => {
    const plane = start(peers, 2, { keeper });
    const content = plane.bus.stream("CONTENT");
    churn(plane, 20, 1_000);
    expect(content.size.bytes).toBeGreaterThan(contentBytes / 2);
    const manifest = [...content.records].findLast(({ payload }) => payload.length < 1_000);
    content.purge(manifest?.subject ?? "");
    plane.bus.run(10_000);
    plane.storeWarnings.push("the store is 90 % full");
    plane.bus.run(11_000);
    expect(content.size.bytes).toBeLessThan(contentBytes / 8);
    expect(content.last(manifest?.subject ?? "")).toBeDefined();
  });
});

it("CONTENT keeps one replaced object for each 4 KiB of its limit, and deletes the oldest", () => {
  const limit = 5_000;
  const plane = start(0, 0, { keeper: { contentBytes: 4096 * limit } });
  const apps = Array.from({ length: 100 }, (_, n) => `app-${n}`);
  for (const app of apps) plane.report(workload(app, app));
  plane.commit(apps.map((app) => admits(app, "pod")));
  churn(plane, 80, 4_000);
  plane.bus.run(10_000);
  const { size, lastSequence } = plane.bus.stream("CONTENT");
  expect(lastSequence).toBeGreaterThan(1.5 * limit);
  expect(size.messages).toBeGreaterThan(0.75 * limit);
  expect(size.messages).toBeLessThan(limit + 2 * apps.length);
  expect(plane.peersOf("app-0", 10n)).toBeUndefined();
  expect(plane.peersOf("app-0", 60n)).toHaveLength(1);
  expect(plane.peersOf("app-0")).toEqual([`${newAddress(79)}/32`]);
});

it.each([30, 120])("every stream stays bounded while %i bodies share a changing set", (bodies) => {
  const limit = 2_500 * bodies;
  const keeper = { contentBytes: limit, versionsBytes: limit, checkpointLookMs: 2_000 };
  const plane = start(0, 0, { keeper });
  const apps = Array.from({ length: bodies }, (_, n) => `app-${n}`);
  for (const app of apps) plane.report(workload(app, app));
  plane.commit(apps.map((app) => admits(app, "pod")));
  const streams = ["CONTENT", "VERSIONS", "RENDERED", "CHECKPOINTS"] as const;
  const sizes = streams.map((name) => watch(plane, name));
  churn(plane, 160, 1_000);
  for (const { written } of sizes.slice(0, 3)) expect(written).toBeGreaterThan(2 * limit);
  for (const { peak } of sizes) expect(peak).toBeLessThan(2 * limit);
});

it("a revocation reaches a policy that exceeds a limit after its content was deleted", {
  tags: "core",
}, () => {
  const plane = start(0, 0);
  const peers = (app: string) => [{ workloads: { app: [app] } }];
  const rules = ["web", "pod"].map((name) => ({
    name,
    peers: peers(name),
    entries: [{ protocol: "tcp" }],
  }));
  plane.commit([document("ruleset", "db", { kind: "Ruleset", scope: { app: ["db"] }, rules })]);
  for (const n of [1, 2]) plane.report(workload(`web-${n}`, "web", newAddress(n)));
  plane.bus.run(1_000);
  for (const each of crowd(66_000)) plane.report(each);
  plane.bus.run(10_000);
  plane.bus.stream("CONTENT").purge(">");
  plane.call("agent.revoke", { id: "web-1" }, partitionOf("web-1"));
  plane.bus.run(PROMPT_MS);
  const left = plane.peersOf("db");
  expect(left).toContain(`${newAddress(2)}/32`);
  expect(left).not.toContain(`${newAddress(1)}/32`);
});
