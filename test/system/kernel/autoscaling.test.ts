/** Disposable hosts come and go in a seeded order, while commits are applied. Repeat a run with RINGWALL_TEST_SEED. */
import { setTimeout as sleep } from "node:timers/promises";
import { BUS_URLS } from "@ringwall/devenv";
import { eventually, SeededRandom } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  ADMIN_PORT,
  AutoscaledTier,
  DATABASE_PORT,
  EXPIRE_AFTER_MS,
  type Instance,
  WEB_PORT,
} from "../../support/kernel/autoscaled-tier.ts";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { DEADLINE_MS } from "../../support/lab/lab.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

const BUS_ADDRESS = new URL(BUS_URLS.v4).hostname;

kernelSuite("an autoscaled tier", () => {
  const random = new SeededRandom(SEED);
  let tier: AutoscaledTier;
  /** The machines that have had their first policy, and are not replaced yet. */
  const enforcing = new Set<Instance>();
  /** The machines that were never given `access=admin`, from their launch on. */
  const unprivileged = new Set<Instance>();
  const leaks: string[] = [];
  let commits = 0;
  let probes = 0;

  beforeAll(async () => {
    tier = await AutoscaledTier.create(4);
  }, 300_000);

  afterAll(() => tier?.[Symbol.asyncDispose]());

  const pick = () => random.shuffled([...enforcing])[0];
  const freeSlot = () =>
    random.shuffled(tier.slots).find((slot) => [...enforcing].every((each) => each.slot !== slot));

  function nextCommit(): string {
    commits += 1;
    const rule = `{ peers: [role=web], ports: [${20_000 + commits}] }`;
    return `{ kind: Ruleset, name: changing, scope: role=web|db, rules: [${rule}] }`;
  }

  async function launch(id: string, slot = freeSlot()): Promise<Instance> {
    const instance = await tier.launch(id, slot);
    unprivileged.add(instance);
    await tier.untilPolicy(instance);
    enforcing.add(instance);
    await tier.untilCall(instance, DATABASE_PORT, true);
    expect(await tier.probe("lb", slot.name, WEB_PORT, ANSWER_MS)).not.toBe("silent");
    return instance;
  }

  async function privilege(instance: Instance): Promise<void> {
    unprivileged.delete(instance);
    await tier.ringwall(`label ${instance.id} access=admin`);
    await tier.untilCall(instance, ADMIN_PORT, true);
  }

  function discard(instance: Instance): void {
    enforcing.delete(instance);
    unprivileged.delete(instance);
  }

  async function expectGone(instance: Instance): Promise<void> {
    await tier.untilRemoved(instance);
    await tier.synced(["db"]);
    for (const port of [DATABASE_PORT, ADMIN_PORT])
      expect(await tier.probe(instance.slot.name, "db", port, 700)).toBe("silent");
  }

  const STEPS = {
    async "shuts down, and its name and address are reused"() {
      const old = pick();
      await privilege(old);
      await tier.shutDown(old);
      await expectGone(old);
      discard(old);
      await launch(old.id, random.happens(0.5) ? old.slot : freeSlot());
    },
    async "crashes and expires, and its address is reused"() {
      const old = pick();
      await privilege(old);
      await old.slot.stopAgent("crash");
      await expectGone(old);
      discard(old);
      await launch(`web-${commits}`, old.slot);
    },
    async "crashes, and is replaced at once"() {
      const [old, slot] = [pick(), freeSlot()];
      await privilege(old);
      await old.slot.stopAgent("crash");
      await launch(old.id, slot);
      discard(old);
      await tier.untilCall(old, DATABASE_PORT, false);
    },
    async "restarts its agent"() {
      const instance = pick();
      await tier.ringwall(`label ${instance.id} rack=r7`);
      const before = await countOwnCommits();
      await instance.slot.stopAgent();
      tier.boot(instance);
      await tier.synced([instance.id]);
      expect(await countOwnCommits()).toBe(before);
    },
    async "reboots, and keeps its labels"() {
      const instance = pick();
      await privilege(instance);
      await tier.shutDown(instance);
      await expectGone(instance);
      tier.boot(instance);
      await tier.untilCall(instance, ADMIN_PORT, true);
    },
    async "is cut off, and returns with its labels"() {
      const instance = pick();
      await privilege(instance);
      await instance.slot.sh(`ip route add blackhole ${BUS_ADDRESS}`);
      await expectGone(instance);
      await instance.slot.sh(`ip route delete blackhole ${BUS_ADDRESS}`);
      await tier.untilCall(instance, ADMIN_PORT, true);
    },
    async "the control plane is down for longer than a lease"() {
      const before = await tier.registered();
      const joins = await countJoins();
      await tier.plane.stop();
      await sleep(EXPIRE_AFTER_MS + 1000);
      await tier.plane.startAll();
      await tier.synced(before);
      expect(await tier.registered()).toEqual(before);
      expect(await countJoins()).toBe(joins);
    },
  };

  async function countJoins(): Promise<number> {
    return (await tier.ringwall("audit --limit 1000 --json")).match(/"agent\.join"/g).length;
  }

  async function countOwnCommits(): Promise<number> {
    const { commits } = await tier.json("history --limit 1000");
    return commits.filter(({ author }) => author === "ringwall").length;
  }

  async function probe(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const denied = [
        ...[...enforcing].map((each) => [enforcing, each, "stranger", each.slot.name, WEB_PORT]),
        ...[...unprivileged].map((each) => [unprivileged, each, each.slot.name, "db", ADMIN_PORT]),
      ];
      const calls = denied.map(async ([set, instance, from, to, port]) => {
        const outcome = await tier.probe(from, to, port, 200);
        probes += 1;
        if (outcome !== "silent" && set.has(instance)) leaks.push(`${from} → ${to}:${port}`);
      });
      await Promise.all([...calls, sleep(100)]);
    }
  }

  async function commit(signal: AbortSignal): Promise<void> {
    // A commit may meet the outage, or the removal of a host's Inventory.
    for (; !signal.aborted; await sleep(1500))
      await tier.plane.ringwall(["apply", "-", "--no-retry"], nextCommit());
  }

  async function untilHealthy(): Promise<void> {
    for (const args of [
      ["apply", "-"],
      ["status", "--check"],
    ]) {
      const run = () => tier.plane.asTyped(args, nextCommit());
      await eventually(args.join(" "), run, ({ code }) => code === 0, DEADLINE_MS);
    }
  }

  it(`opens nothing, and needs no person (seed ${SEED})`, { timeout: 1_200_000 }, async () => {
    const stop = new AbortController();
    const background = Promise.all([probe(stop.signal), commit(stop.signal)]);
    const [shutdown, expiry, replacement, restart, reboot, partition, outage] = Object.keys(STEPS);
    // A third lapse within a minute would freeze expiry. The restart begins that count again.
    const [first, second, third] = random.shuffled([expiry, replacement, partition]);
    const order = [
      ...random.shuffled([shutdown, restart, first, second]),
      outage,
      ...random.shuffled([shutdown, reboot, third]),
    ];
    try {
      for (const id of ["web-a", "web-b", "web-c"]) await launch(id);
      for (const name of order) {
        await STEPS[name]();
        await untilHealthy();
        expect(leaks, name).toEqual([]);
      }
      for (const instance of enforcing) await tier.shutDown(instance);
      for (const instance of enforcing) await expectGone(instance);
      await untilHealthy();
    } finally {
      stop.abort();
      await background;
    }
    expect(leaks).toEqual([]);
    expect(probes).toBeGreaterThan(100);
    const { inventory } = await tier.json("get inventory");
    expect(inventory.map(({ name }) => name).sort()).toEqual(["db", "mode-role-web"]);
  });
});
