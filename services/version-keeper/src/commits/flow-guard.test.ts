import { create } from "@bufbuild/protobuf";
import { withClusterPolicies } from "@ringwall/policy";
import { CheckFlowsResponseSchema, CommitRequestSchema, FlowCheckVerdict } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { KeeperContext } from "../context.ts";
import { findingsOf, guardFindings } from "./flow-guard.ts";

const { SAFE, UNSAFE, UNKNOWN, UNSPECIFIED } = FlowCheckVerdict;

describe("the flow guard", () => {
  it("reports a finding for every verdict except SAFE", () => {
    const count = (verdict: FlowCheckVerdict) =>
      findingsOf(create(CheckFlowsResponseSchema, { verdict })).length;
    expect([SAFE, UNSAFE, UNKNOWN, UNSPECIFIED].map(count)).toEqual([0, 1, 1, 1]);
  });

  it("does not pass a commit that starts to follow Kubernetes policies that are unavailable", () => {
    const before = { rulesets: [], services: [], addressGroups: [], routes: [], inventory: [] };
    const document = { name: "k", scope: { app: ["web"] } };
    const after = withClusterPolicies(
      { ...before, kubernetesPolicies: [document] },
      { index: undefined, rulesets: new Map() },
    );
    // The guard decides before it uses anything else of its context.
    const context = { options: { guard: 1 } } as KeeperContext;
    const draft = { request: create(CommitRequestSchema), before, after, workloads: [] };
    expect(guardFindings(context, draft).next().value).toMatchObject([{ rule: "flow-unknown" }]);
    expect(guardFindings(context, { ...draft, before: after }).next().value).toEqual([]);
  });

  it("lists denied flows before missing data, and counts the omitted ones", () => {
    const answer = create(CheckFlowsResponseSchema, {
      verdict: UNSAFE,
      brokenCount: 3,
      missingCount: 1,
      broken: [
        {
          workload: "db-1",
          caller: { workload: "web-1" },
          flow: { protocol: 6, port: 5432, connections: 7n },
        },
      ],
      missing: [{ workload: "db-2", reason: "its agent did not look" }],
    });
    expect(findingsOf(answer).map(({ rule, message }) => `${rule}: ${message}`)).toEqual([
      "flow-denied: web-1 called db-1 at port 5432 7 times",
      "flow-denied: and 2 more",
      "flow-unknown: flow data for db-2 is incomplete: its agent did not look",
    ]);
  });
});
