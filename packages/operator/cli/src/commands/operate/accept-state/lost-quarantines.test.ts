import { create } from "@bufbuild/protobuf";
import { ServiceStatusResponseSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findEndingQuarantines } from "./lost-quarantines.ts";

const HELD = [create(WorkloadStatusSchema, { workload: "db", gateway: "busy" })];

const answer = (service, instance, fields = {}) =>
  create(ServiceStatusResponseSchema, { service, instance, ...fields });

/** An empty store. The busy gateway misses the given number of rounds. */
function operatorWith(missed: number) {
  let rounds = 0;
  const heldQuarantines = [{ ruleId: "lost", prefix: "10.0.0.1/32" }];
  return {
    call: async () => ({ files: [], workloads: [], refused: [] }),
    nowMs: Date.now,
    callAll: async () => [
      answer("version-keeper", "keeper"),
      answer("agent-gateway", "idle"),
      ...(rounds++ < missed ? [] : [answer("agent-gateway", "busy", { heldQuarantines })]),
    ],
  };
}

it("waits for the gateway of a held agent before it names the quarantines that end", async () => {
  expect(await findEndingQuarantines(operatorWith(3), HELD)).toEqual(["10.0.0.1"]);
});

it("does not take a silent gateway for one without quarantines", async () => {
  await expect(findEndingQuarantines(operatorWith(Infinity), HELD)).rejects.toThrow(
    "no answer about quarantines from agent-gateway busy",
  );
});
