import { AgentState, StatusReason } from "@ringwall/wire";
import { expect, it } from "vitest";
import { problemChecks } from "./problem-checks.ts";

it("doctor names degraded guests under a subject of their own", () => {
  const degraded = { state: AgentState.DEGRADED, reason: StatusReason.OTHER, detail: "why" };
  const agents = [
    { ...degraded, workload: "shop_db", host: "n1" },
    { ...degraded, workload: "n2", host: "" },
  ];
  expect(problemChecks({ agents })).toMatchObject([
    { verdict: "fail", subject: "degraded guests", found: "shop_db: why" },
    { verdict: "fail", subject: "DEGRADED", found: "n2: why" },
  ]);
});
