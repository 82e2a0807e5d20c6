import { describe, expect, it } from "vitest";
import { createTestFleet } from "../testing/test-fleet.ts";
import { matrixAnswer } from "./matrix.ts";

describe("matrixAnswer", () => {
  it("updates a matrix filtered by agent state when the states change", () => {
    const { fleetView, degrade } = createTestFleet({ "web-1": "web", "web-2": "api" });
    const callers = () => {
      const query = { by: "role", callers: "state=DEGRADED", called: "" };
      return matrixAnswer(fleetView, query)?.rows.map(({ key }) => key);
    };
    degrade("web-1");
    expect(callers()).toEqual(["web"]);
    degrade("web-2");
    expect(callers()).toEqual(["api"]);
  });

  it("keeps the groups that reach the destinations when it merges others", () => {
    const roles = Array.from({ length: 45 }, (_, at) => `r${at + 10}`);
    const hosts = Object.fromEntries([...roles, "db"].map((role) => [`${role}-1`, role]));
    const rules = [
      {
        peers: [{ workloads: { role: ["r53", "r54"] } }],
        entries: [{ protocol: "tcp", ports: ["5432"] }],
      },
    ];
    const { fleetView } = createTestFleet(hosts, [{ name: "db", scope: { role: ["db"] }, rules }]);
    for (const called of ["role=db", ""]) {
      const { rows = [] } = matrixAnswer(fleetView, { by: "role", callers: "", called }) ?? {};
      expect(rows.map(({ key }) => key)).toEqual(expect.arrayContaining(["r53", "r54", "(rest)"]));
    }
  });

  it("still answers while a filter is incomplete, and reports the syntax error", () => {
    const { fleetView } = createTestFleet({ "web-1": "web", "db-1": "db" });
    const answer = matrixAnswer(fleetView, { by: "role", callers: "web-1 role=", called: "" });
    expect(answer?.rows.map(({ key }) => key)).toEqual(["web"]);
    expect(answer?.problems).toEqual({ callers: expect.stringContaining("no value"), called: "" });
  });
});
