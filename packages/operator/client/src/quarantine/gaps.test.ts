import { create } from "@bufbuild/protobuf";
import { AgentState, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { findQuarantineGaps } from "./gaps.ts";

it("reports a synced agent as not reachable if the quarantine freezes it", () => {
  const ids = ["new-1", "old-1"];
  const fleet = {
    workloads: ids.map((id) => ({ workload: { id }, mode: "enforced" })),
    records: new Map(),
  } as unknown as FleetSnapshot;
  const statuses = ids.map((workload) =>
    create(WorkloadStatusSchema, {
      workload,
      session: 1n,
      ackedVersion: 1n,
      state: AgentState.SYNCED,
    }),
  );
  expect(findQuarantineGaps(fleet, statuses, [], "current").notReachable).toEqual([]);
  expect(findQuarantineGaps(fleet, statuses, [], "current", ["old-1"]).notReachable).toEqual([
    "old-1",
  ]);
});
