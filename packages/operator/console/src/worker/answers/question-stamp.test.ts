import { create } from "@bufbuild/protobuf";
import { AgentState, WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { FleetView } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";
import { questionStamp } from "./explain.ts";

it("changes a question's stamp only with the states that its answer depends on", () => {
  const byId = new Map([["a", create(WorkloadRecordSchema, { id: "a" })]]);
  const states = { stamp: 0, value: new Map() };
  // The cast is safe because the view reads only these members.
  const live = { workloads: { stamp: 0, value: { byId } }, configuration: { stamp: 0 }, states };
  const view = new FleetView(live as unknown as LiveFleet);
  const stampIn = (state: AgentState, from: string): string => {
    states.stamp += 1;
    states.value.set("a", create(WorkloadStatusSchema, { workload: "a", state }));
    return questionStamp(view, { from, to: "10.0.0.0/8" });
  };
  const { SYNCED, PENDING, OFFLINE } = AgentState;
  expect(stampIn(SYNCED, "role=web")).toBe(stampIn(PENDING, "role=web"));
  expect(stampIn(SYNCED, "role=web")).not.toBe(stampIn(OFFLINE, "role=web"));
  expect(stampIn(SYNCED, "state=SYNCED")).not.toBe(stampIn(PENDING, "state=SYNCED"));
});
