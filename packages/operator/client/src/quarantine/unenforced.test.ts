import { create } from "@bufbuild/protobuf";
import {
  effectiveWorkloads,
  findQuarantines,
  type InventorySpec,
  quarantineRulesets,
  workloadSpec,
} from "@ringwall/policy";
import { EnforcementMode, WorkloadRecordSchema, WorkloadStatusSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findUnenforced } from "./unenforced.ts";

const WHOLE = {
  id: "web",
  unit: {} satisfies Partial<InventorySpec>,
  rulesets: quarantineRulesets({
    workload: "web",
    addresses: ["10.0.0.1/32"],
    allowedPrefixes: [],
    allowedWorkloads: [],
  }),
  mode: EnforcementMode.ENFORCED,
};

it.each([
  [[], {}],
  [["in simulation mode"], { unit: { mode: "simulation" } }],
  [["lacks the label"], { unit: { labels: {} } }],
  [["rulesets were changed"], { rulesets: WHOLE.rulesets.slice(0, 1) }],
  [["no enforced policy yet"], { mode: EnforcementMode.SIMULATION }],
  [["not in the registry"], { id: "other" }],
] as const)("findUnenforced reports %j", (reasons, damage) => {
  const { id, unit, rulesets, mode } = { ...WHOLE, ...damage };
  const labels = { "ringwall/quarantine": "web" };
  const inventory: InventorySpec[] = [
    { name: "web", workload: "web", labels, mode: "enforced", ...unit },
  ];
  const configuration = { rulesets, inventory, services: [], addressGroups: [], routes: [] };
  const workloads = effectiveWorkloads(configuration, [
    workloadSpec(create(WorkloadRecordSchema, { id })),
  ]);
  const status = create(WorkloadStatusSchema, { workload: id, mode });
  expect(findUnenforced({ workloads }, [status], findQuarantines(configuration))).toMatchObject(
    reasons.map((reason) => ({ workload: "web", reason: expect.stringContaining(reason) })),
  );
});
