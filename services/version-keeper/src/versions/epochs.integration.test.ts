import type { RunningService } from "@ringwall/bus";
import { type NatsServer, startNats } from "@ringwall/testkit";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Rig } from "../testing/rig.ts";

/** Without checkpoints, a restarted keeper does not know the epochs of a lost log. */
const OPTIONS = { "held-check-ms": "100", "checkpoint-look-ms": "3600000" };
const WAIT = { timeout: 60_000 };

describe("the metric of the alert RingwallEpochBegun", { timeout: 120_000 }, () => {
  let nats: NatsServer;
  let rig: Rig;
  let keeper: RunningService;

  async function countEpochs(): Promise<number> {
    const page = await keeper.telemetry.metrics.page();
    return Number(/^ringwall_epochs_begun_total\S* (\d+)/m.exec(page)?.[1]);
  }

  async function restartAfter(loss: () => Promise<unknown>): Promise<void> {
    await rig.end(keeper);
    await loss();
    keeper = await rig.keeper(OPTIONS);
    await rig.says(keeper, "");
  }

  beforeEach(async () => {
    nats = await startNats();
    rig = await Rig.connect(nats);
    keeper = await rig.keeper(OPTIONS);
    await rig.says(keeper, "");
    await rig.firstCommit();
    const countLogs = async () =>
      (await rig.bus.jsm.streams.info("rw-VERSIONS")).state.num_subjects;
    await expect.poll(countLogs, WAIT).toBe(1);
  }, 120_000);

  afterEach(async () => {
    await rig.close();
    await nats.stop();
  });

  it("stays 0 in a new installation", { tags: "core" }, async () => {
    expect(await countEpochs()).toBe(0);
  });

  it.each(["delete", "purge"] as const)(
    "counts an epoch after a %s of VERSIONS that no keeper saw",
    { tags: "core" },
    async (verb) => {
      await restartAfter(() => rig.bus.jsm.streams[verb]("rw-VERSIONS"));
      await expect.poll(countEpochs, WAIT).toBe(1);
      expect(rig.lines.join()).toMatch(/"level":"warn".*starting a new epoch/);
    },
  );

  it("counts an epoch when the loss of the whole store is accepted", {
    tags: "core",
  }, async () => {
    const held = [await rig.headInputs()];
    await restartAfter(async () => {
      const { streams } = rig.bus.jsm;
      for (const name of await streams.names().next()) await streams.delete(name);
    });
    await rig.call("config.accept", { expect: 0n, author: "op", held });
    await rig.firstCommit();
    await expect.poll(countEpochs, WAIT).toBe(1);
  });
});
