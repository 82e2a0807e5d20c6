import { partitionOf } from "@ringwall/streams";
import {
  Presence,
  ReportWorkloadRequestSchema,
  ReportWorkloadResponseSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { afterEach, expect, it, vi } from "vitest";
import { Registry } from "../registry/registry.ts";
import { SimulatedFleet } from "../testing/simulated-fleet.ts";
import { GuestReconciler } from "./guest-reconciler.ts";

const MINUTE_MS = 60_000;

afterEach(() => vi.restoreAllMocks());

function fleetWith(guests: number): SimulatedFleet {
  const fleet = new SimulatedFleet(1, 1);
  fleet.register(["hv-1", "hv-2", "hv-3"]);
  for (let index = 0; index < guests; index += 1) {
    const guest = { id: `vm-${index}`, host: "hv-1", source: WorkloadSource.INVENTORY };
    const subject = fleet.bus.names.api("workload.report", partitionOf(guest.id));
    fleet.call(subject, [ReportWorkloadRequestSchema, ReportWorkloadResponseSchema], guest);
  }
  fleet.bus.run(MINUTE_MS);
  expect(fleet.stored().filter(({ host }) => host !== "")).toHaveLength(guests);
  return fleet;
}

it.each([20, 200])("reads none of %i guests in an idle minute", (guests) => {
  const fleet = fleetWith(guests);
  // A takeover makes guests due, but only once.
  fleet.addRegistrar("second");
  fleet.bus.run(MINUTE_MS);
  const methods = ["get", "workloads", "idsOf"] as const;
  const reads = methods.map((method) => vi.spyOn(Registry.prototype, method));
  fleet.bus.run(MINUTE_MS);
  expect(reads.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
});

it("rewrites the guests that the previous writer of their partitions left outdated", () => {
  const fleet = fleetWith(20);
  const live = () => fleet.stored().filter((each) => each.host && each.presence === Presence.LIVE);
  vi.spyOn(GuestReconciler.prototype, "changed").mockReturnValue();
  fleet.alive.delete("hv-1");
  fleet.bus.run(2 * MINUTE_MS);
  expect(live()).toHaveLength(20);
  fleet.registrars[0]?.crash();
  fleet.addRegistrar("successor");
  fleet.bus.run(MINUTE_MS);
  expect(live()).toEqual([]);
});
