import { expect, it } from "vitest";
import { ClusterLab } from "../../support/agreement/cluster-lab.ts";
import { PacketLab } from "../../support/agreement/packet-lab.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** `.ci/run agreement -- --kernel` runs many more policies. */
const FIRST_SEED = Number(process.env.RINGWALL_SEED ?? SEED);
const POLICIES = 20;

kernelSuite("compiled ordered rules", () => {
  it("decide packets of every protocol as the oracle does", {
    tags: "core",
    timeout: 300_000,
  }, async () => {
    await using lab = await PacketLab.open();
    for (let seed = FIRST_SEED; seed < FIRST_SEED + POLICIES; seed++) {
      expect((await lab.findDisagreements(seed)).slice(0, 10), `seed ${seed}`).toEqual([]);
    }
  });

  for (const [first, last] of [
    [1, 5],
    [6, POLICIES],
  ] as const) {
    it(`treat guests, host-network pods and services as the oracle, explain and tests do, in policies ${first} to ${last}`, {
      tags: first === 1 ? "core" : [],
      timeout: 300_000,
    }, async () => {
      await using lab = await ClusterLab.open();
      for (let seed = FIRST_SEED + first - 1; seed < FIRST_SEED + last; seed++) {
        expect((await lab.findDisagreements(seed)).slice(0, 10), `seed ${seed}`).toEqual([]);
      }
    });
  }
});
