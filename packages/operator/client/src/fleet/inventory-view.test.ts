import { create } from "@bufbuild/protobuf";
import { effectiveWorkloads, workloadSpec } from "@ringwall/policy";
import { Presence, WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { FleetSnapshot } from "./fleet.ts";
import { workloadViews } from "./inventory-view.ts";

const configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

function estateOf(keys: readonly string[], presence = Presence.EXPIRED): FleetSnapshot {
  const record = create(WorkloadRecordSchema, {
    id: "web-1",
    leased: true,
    keys: [...keys],
    presence,
  });
  return {
    tree: { head: undefined, environment: "prod", files: [] },
    configuration,
    findings: [],
    registry: { revision: 1n, workloads: [record], refused: [] },
    workloads: effectiveWorkloads(configuration, [workloadSpec(record)]),
    records: new Map([[record.id, record]]),
  };
}

describe("workloadViews", () => {
  it("reports a revoked host and how it can rejoin", () => {
    const details = [["key"], []].map((keys) => workloadViews(estateOf(keys), [])[0]?.detail);
    expect(details).toEqual([
      "no agent has connected",
      "revoked; rejoin it with `ringwall token create --id web-1`",
    ]);
  });

  it("reports that a migrated host has not joined", () => {
    const [view] = workloadViews(estateOf([], Presence.LIVE), []);
    expect(view?.detail).toBe("has not joined; rejoin it with `ringwall token create --id web-1`");
  });
});
