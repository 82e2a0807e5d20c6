import { create } from "@bufbuild/protobuf";
import { withClusterPolicies } from "@ringwall/policy";
import { CheckFlowsResponseSchema, CommitRequestSchema, FlowCheckVerdict } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { KeeperContext } from "../context.ts";
import { findingsOf, guardFindings } from "./flow-guard.ts";

const { SAFE, UNSAFE, UNKNOWN, UNSPECIFIED } = FlowCheckVerdict;
const STRICT = { windowMs: 1, isStrict: true };
const FLEET = { workloads: [], showsAddresses: false };

describe("the flow guard", () => {
  it("reports a finding for every verdict except SAFE", () => {
    const count = (verdict: FlowCheckVerdict) =>
      findingsOf(create(CheckFlowsResponseSchema, { verdict }), STRICT, FLEET).length;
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
    const context = { options: { guard: STRICT } } as KeeperContext;
    const draft = { request: create(CommitRequestSchema), before, after, ...FLEET };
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
          flow: { protocol: 6, port: 5432, connections: 7n, lastUnixS: 86_460n },
        },
      ],
      missing: [{ workload: "db-2", reason: "its agent did not look" }],
    });
    expect(
      findingsOf(answer, STRICT, FLEET).map(({ rule, message }) => `${rule}: ${message}`),
    ).toEqual([
      "flow-denied: web-1 called db-1 at 5432/tcp 7 times, last 1970-01-02 00:01:00 UTC",
      "flow-denied: and 2 more",
      "flow-unknown: flow data for db-2 is incomplete: its agent did not look",
    ]);
  });

  it("gives all gaps one warning unless it is strict", () => {
    const missing = ["db-1", "db-1", "db-2"].map((workload) => ({ workload, reason: "new" }));
    const answer = create(CheckFlowsResponseSchema, { verdict: UNKNOWN, missing, missingCount: 3 });
    expect(findingsOf(answer, { ...STRICT, isStrict: false }, FLEET)).toMatchObject([
      {
        rule: "flow-unknown",
        warning: true,
        message: expect.stringContaining("for db-1, db-2 is"),
      },
    ]);
  });

  it("shows an outside caller's address only to a sender who may read flows", () => {
    const flow = { protocol: 6, port: 22, source: Uint8Array.of(192, 0, 2, 7), prefixLength: 32 };
    const broken = [{ workload: "db-1", flow }];
    const answer = create(CheckFlowsResponseSchema, { verdict: UNSAFE, brokenCount: 1, broken });
    const shows = (showsAddresses: boolean) =>
      findingsOf(answer, STRICT, { ...FLEET, showsAddresses })[0]?.message.includes("192.0.2.7");
    expect([true, false].map(shows)).toEqual([true, false]);
  });
});
