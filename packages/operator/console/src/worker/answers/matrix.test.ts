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

  it("still answers while a filter is incomplete, and reports the syntax error", () => {
    const { fleetView } = createTestFleet({ "web-1": "web", "db-1": "db" });
    const answer = matrixAnswer(fleetView, { by: "role", callers: "web-1 role=", called: "" });
    expect(answer?.rows.map(({ key }) => key)).toEqual(["web"]);
    expect(answer?.problems).toEqual({ callers: expect.stringContaining("no value"), called: "" });
  });
});
