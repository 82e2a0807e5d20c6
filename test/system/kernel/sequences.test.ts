import { BusRelay } from "@ringwall/devenv";
import { expect, it } from "vitest";
import { BusOperator } from "../../../packages/cli/src/connection/bus-operator.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { IS_FULL_TIER } from "../../support/tier.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { Checker } from "./sequences/checker.ts";
import { drawSequence } from "./sequences/draw.ts";
import { SHORT_SEEDS } from "./sequences/draw-recoveries.ts";
import { Fleet } from "./sequences/fleet.ts";
import { Network } from "./sequences/network.ts";

/** Set RINGWALL_SEED to run other seeds, separated by commas. */
const SEEDS =
  process.env.RINGWALL_SEED?.split(",").map(Number) ??
  Array.from({ length: IS_FULL_TIER ? 12 : 1 }, (_, index) => index + 1);

kernelSuite("random sequences of changes on a real fleet", () => {
  /** The kinds of steps that the short seeds have run, and the situations that those met. */
  const reached = new Set<string>();

  it.each(SEEDS)(
    "no step opens anything unasked, and packets match explain or a named gap: seed %i",
    async (seed) => {
      await using plane = await ControlPlane.start();
      await using network = await Network.open();
      const { url } = plane.nats;
      using _bus = await BusRelay.open(network.lab, plane.directory, Number(new URL(url).port));
      await using fleet = new Fleet(plane, network);
      const operator = new BusOperator(plane.bus);
      const checker = new Checker(fleet, operator);
      await fleet.start();
      const done = [];
      for (const step of drawSequence(seed)) {
        done.push(JSON.stringify({ ...step, documents: undefined }));
        const faults = await checker.run(step);
        if (seed <= SHORT_SEEDS)
          for (const each of [step.kind, ...fleet.reached, ...checker.reached]) reached.add(each);
        expect(faults, ["after these steps:", ...done, ...fleet.warnings()].join("\n")).toEqual([]);
      }
      const { passed, dropped, kept, cut } = checker.counts;
      const named = { ...checker.sites.counts, ...checker.tunnelCounts, ...checker.routeCounts };
      process.stdout.write(`seed ${seed}: ${JSON.stringify({ ...checker.counts, ...named })}\n`);
      expect(Math.min(passed, dropped, kept, cut)).toBeGreaterThan(0);
      // In other seeds, wider rules may hide those by name or by interface.
      if (seed <= SHORT_SEEDS)
        expect(Object.entries(named).filter(([, count]) => count === 0)).toEqual([]);
    },
    900_000,
  );

  if (process.env.RINGWALL_SEED === undefined) {
    it("the short seeds reach every step that they share, in the situations that matter", () => {
      const wanted = ["drift", "tunnel", "readdress", "reboot", "closed guest at boot"];
      if (IS_FULL_TIER) {
        wanted.push("restart", "backup", "pending-backup", "restore", "accept");
        wanted.push("held host", "lost quarantine", "lost release");
      }
      expect(wanted.filter((each) => !reached.has(each))).toEqual([]);
    });
  }
});
