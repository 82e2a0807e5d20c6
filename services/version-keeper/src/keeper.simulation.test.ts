import type { Reducer } from "@ringwall/actor";
import type { Faults } from "@ringwall/testkit";
import { answerOf, requestBytes } from "@ringwall/wire";
import { describe, expect, it, vi } from "vitest";
import { createKeeper } from "./keeper.ts";
import { KeeperWorld, OPTIONS } from "./testing/keeper-world.ts";

const FAULTS: Partial<Faults> = {
  lose: 0.02,
  duplicate: 0.02,
  reorder: 0.02,
  delay: 0.05,
  delayMs: 200,
  noResponders: 0.01,
  loseAppend: 0.003,
  loseAck: 0.003,
  staleRead: 0.01,
  crash: 0.0005,
  restartMs: 3_000,
};

function fedWorld(seed: number, keepers: number): KeeperWorld {
  const world = new KeeperWorld(seed, keepers);
  world.feed(world.commit());
  return world;
}

/** Wraps a reducer so that it receives no messages from its reader of `stream`. */
function deafTo(stream: string, reducer: Reducer): Reducer {
  return {
    step: (message, moment) =>
      "reader" in message && message.reader.endsWith(`:${stream}`)
        ? []
        : reducer.step(message, moment),
  };
}

/**
 * Returns the seeds to run: only `RINGWALL_SEED` if set, otherwise 1 to `RINGWALL_SEEDS` (default
 * `usual`).
 */
function seedsOf(usual: number): number[] {
  const { RINGWALL_SEED: only, RINGWALL_SEEDS: many } = process.env;
  const count = Number(many ?? usual);
  return only === undefined
    ? Array.from({ length: count }, (_, index) => index + 1)
    : [Number(only)];
}

describe("a query whether the control plane is held", () => {
  function ask() {
    const world = fedWorld(1, 1);
    const { bus, keepers, feeder } = world;
    const { generation } = world.commit();
    feeder.changes = false;
    bus.run(15_000);
    const read = { generation, configSequence: 9n, registryRevision: 5n, registryTimeUnixMs: 1n };
    const query = requestBytes("plane.held", { read });
    const send = () => bus.request(bus.names.internal("plane.held"), query, 600_000);
    return { bus, keeper: keepers[0], send };
  }

  it("is answered by a starved keeper, which takes seconds for each read", () => {
    const { bus, keeper, send } = ask();
    bus.onStep((actor, kind) => {
      if (actor !== keeper || (kind !== "read" && kind !== "stream-info")) return;
      actor.freeze();
      bus.after(6_000, () => actor.thaw());
    });
    const answer = send();
    bus.runUntil("an answer", () => answer.payload !== undefined, 300_000);
    expect(answer.payload && answerOf("plane.held", answer.payload).reason).toContain("commit 9");
  });

  it("is dropped while the streams have no leader, so that queries do not pile up", () => {
    const { bus, send } = ask();
    bus.setLeaderless(["CONFIG"]);
    const dropped = send();
    bus.run(60_000);
    bus.setLeaderless([]);
    const next = send();
    bus.runUntil("an answer", () => next.payload !== undefined);
    expect(dropped.payload).toBeUndefined();
  });
});

describe("the version-keeper in simulation", { timeout: 120_000 }, () => {
  for (const seed of seedsOf(4)) {
    it(`keeps every log correct despite lost, late and duplicated messages and crashes, seed ${seed}`, {
      tags: seed === 1 ? "core" : [],
    }, () => {
      const world = fedWorld(seed, 3);
      world.bus.runUntil("the first versions", () => world.agrees());
      world.bus.setFaults(FAULTS);
      world.bus.run(12_000);
      world.settle();
      expect(world.bus.stream("VERSIONS").lastSequence).toBeGreaterThan(30);
    });
  }

  for (const seed of seedsOf(2)) {
    it(`takes over a frozen keeper's log and stays correct when it resumes, seed ${seed}`, {
      tags: seed === 1 ? "core" : [],
    }, () => {
      const world = fedWorld(seed, 2);
      world.bus.runUntil("the first versions", () => world.agrees());
      const [first] = world.keepers;
      first?.freeze();
      world.bus.run(9_000);
      first?.thaw();
      world.bus.run(2_000);
      world.settle();
    });
  }

  for (const seed of seedsOf(2)) {
    it(`loses no head version when VERSIONS is wiped, seed ${seed}`, {
      tags: seed === 1 ? "core" : [],
    }, () => {
      const world = fedWorld(seed, 2);
      world.bus.run(5_000);
      const before = new Map(world.checker.log.heads);
      world.wipeVersions();
      world.bus.run(5_000);
      world.settle();
      for (const [workload, { version }] of before) {
        const after = world.checker.log.heads.get(workload)?.version ?? 0;
        expect(after, workload).toBeGreaterThanOrEqual(version);
      }
    });
  }

  it("is not ready until it has read the partition takeovers in REGISTRY", { tags: "core" }, () => {
    const world = fedWorld(1, 1);
    world.bus.runUntil("the first versions", () => world.agrees());
    const create = () => deafTo("REGISTRY", world.keeper("deaf"));
    const deaf = world.bus.spawn("deaf", { create });
    world.bus.run(5_000);
    expect(world.keepers.map(({ readiness }) => readiness.ready)).toEqual([true]);
    expect(deaf.readiness.ready).toBe(false);
    expect(deaf.readiness.reason).toContain("still reading its streams");
  });

  for (const seed of seedsOf(4)) {
    it(`reverts an unconfirmed commit exactly once despite clock jumps and crashes, seed ${seed}`, {
      tags: seed === 1 ? "core" : [],
    }, () => {
      const world = fedWorld(seed, 2);
      world.change({ confirmWithinMs: 10_000n });
      const [first, second] = world.keepers;
      // A keeper reads its wall clock when it first sees the commit, which can be after the answer.
      world.bus.run(100);
      for (const keeper of world.keepers) {
        keeper.clockSkewMs = seed % 2 === 0 ? -3_600_000 : 3_600_000;
      }
      world.bus.run(4_900);
      expect(world.takenBack()).toBe(0);
      world.bus.setFaults(FAULTS);
      world.bus.run(4_900);
      first?.crash();
      world.bus.run(200);
      second?.freeze();
      first?.start();
      world.bus.run(20_000);
      world.settle();
      world.bus.runUntil("it is taken back", () => world.takenBack() > 0);
      world.bus.run(5_000);
      expect(world.takenBack()).toBe(1);
    });
  }

  it("gives a commit its time although a keeper's clock is ahead of the server's", () => {
    const world = fedWorld(1, 2);
    world.bus.run(3_000);
    for (const keeper of world.keepers) keeper.clockSkewMs = 180_000;
    world.change({ confirmWithinMs: 10_000n });
    world.bus.run(9_000);
    expect(world.takenBack()).toBe(0);
    world.bus.run(2_000);
    expect(world.takenBack()).toBe(1);
  });

  it("shows an unconfirmed commit as waiting while the control plane is held, then reverts it", {
    tags: "core",
  }, () => {
    const world = fedWorld(1, 2);
    world.bus.run(3_000);
    world.change({ confirmWithinMs: 10_000n });
    world.bus.run(3_000);
    const good = world.bus.backup();
    world.bus.wipe(["REGISTRY"]);
    world.bus.run(30_000);
    expect(world.takenBack()).toBe(0);
    const tree = world.call("config.tree", {});
    expect(tree.waiting?.problem).toContain("the control plane is held");
    world.bus.restore(good);
    world.checkAnew();
    world.bus.runUntil("it is taken back", () => world.takenBack() > 0);
    expect(world.takenBack()).toBe(1);
  });

  it("counts a failed test alert among the API failures", () => {
    const world = fedWorld(1, 1);
    // Only a keeper with an HTTP client sends alerts. Without a sink, it makes no request.
    const env = {
      names: world.bus.names,
      instance: "sender",
      environment: "prod",
      options: OPTIONS,
    };
    const webhooks = { check: vi.fn(), post: vi.fn() };
    world.keepers[0]?.stop();
    const sender = world.bus.spawn("sender", { create: () => createKeeper({ ...env, webhooks }) });
    expect(world.call("config.test-alert", { sink: "none" }).error?.code).toBe("not_found");
    const labels = { operation: "config.test-alert", code: "not_found" };
    expect(sender.metric("ringwall_api_failures_total", labels)).toBe(1);
  });

  it("is held and writes nothing when CONFIG is wiped", { tags: "core" }, () => {
    const world = fedWorld(1, 2);
    world.bus.run(3_000);
    world.bus.wipe(["CONFIG"]);
    world.bus.run(2_000);
    const last = world.bus.stream("VERSIONS").lastSequence;
    world.bus.run(5_000);
    expect(world.bus.stream("VERSIONS").lastSequence).toBe(last);
    for (const keeper of world.keepers) {
      expect(keeper.readiness.ready).toBe(false);
      expect(keeper.readiness.reason).toMatch(/names generation|does not have it/);
    }
  });
});
