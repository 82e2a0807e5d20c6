import { create } from "@bufbuild/protobuf";
import {
  CLUSTER_FORMAT,
  type Configuration,
  withClusterPolicies,
  workloadSpec,
} from "@ringwall/policy";
import { ClusterPolicyIndexSchema, WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { checkFlowsSync } from "./check-flows.ts";
import { flowGapReason } from "./evidence.ts";
import { FlowTable } from "./flow-table.ts";

const labels = { "kubernetes.io/namespace": "shop" };
const workloads = [
  { id: "shop_web", labels, addresses: ["10.0.0.1"] },
  { id: "vm", addresses: ["10.0.0.2"] },
].map((record) => workloadSpec(create(WorkloadRecordSchema, record)));

/** Checks a commit that enforces one workload, with complete flow data that has no flows. */
function enforce(workload: string, index: { unavailable?: string; updating?: boolean }) {
  const stored = {
    index: create(ClusterPolicyIndexSchema, { ...index, format: CLUSTER_FORMAT }),
    rulesets: new Map(),
  };
  const kubernetesPolicies = [{ name: "k", scope: { "kubernetes.io/namespace": ["shop"] } }];
  const lists = { rulesets: [], services: [], addressGroups: [], routes: [], kubernetesPolicies };
  const merged = (inventory: Configuration["inventory"]) =>
    withClusterPolicies({ ...lists, inventory }, stored);
  return checkFlowsSync({
    before: merged([]),
    after: merged([{ name: "mode", workload, mode: "enforced" }]),
    workloads,
    table: new FlowTable(),
    missing: () => [],
    span: { sinceS: 1, untilS: 2 },
  });
}

describe("a flow check while the Kubernetes policies are unavailable", () => {
  it("does not call it safe to enforce a pod", () => {
    const { verdict, missing } = enforce("shop_web", { unavailable: "no access" });
    expect(verdict).toBe("unknown");
    expect(missing.map(({ workload, gap }) => `${workload}: ${flowGapReason(gap)}`)).toEqual([
      "shop_web: the Kubernetes policies are unavailable: no access",
    ]);
  });

  it("still decides for other workloads, during an update, and afterwards", () => {
    expect(enforce("vm", { unavailable: "no access" }).verdict).toBe("safe");
    expect(enforce("shop_web", { unavailable: "busy", updating: true }).verdict).toBe("safe");
    expect(enforce("shop_web", {}).verdict).toBe("safe");
  });
});
