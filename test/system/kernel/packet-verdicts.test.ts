import { expect, it } from "vitest";
import { ClusterLab } from "../../support/agreement/cluster-lab.ts";
import { PacketLab } from "../../support/agreement/packet-lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** Set RINGWALL_SEED to repeat a run. `.ci/run agreement -- --kernel` runs many more policies. */
const SEED = Number(process.env.RINGWALL_SEED ?? Math.floor(Math.random() * 1e9));
const POLICIES = 20;

kernelSuite("compiled ordered rules", () => {
  it(`decide packets of every protocol as the oracle does, seed ${SEED}`, {
    timeout: 300_000,
  }, async () => {
    await using lab = await PacketLab.open();
    for (let seed = SEED; seed < SEED + POLICIES; seed++) {
      expect((await lab.findDisagreements(seed)).slice(0, 10)).toEqual([]);
    }
  });

  it(`treat guests, host-network pods and services as the oracle, explain and tests do, seed ${SEED}`, {
    timeout: 300_000,
  }, async () => {
    await using lab = await ClusterLab.open();
    for (let seed = SEED; seed < SEED + POLICIES; seed++) {
      expect((await lab.findDisagreements(seed)).slice(0, 10)).toEqual([]);
    }
  });
});
