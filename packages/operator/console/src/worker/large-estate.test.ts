import { describe, expect, it } from "vitest";
import { matrixAnswer } from "./answers/matrix.ts";
import { overviewAnswer } from "./answers/overview.ts";
import { workloadsAnswer } from "./answers/workloads.ts";
import { DataUnavailableError } from "./cached-value.ts";
import { createTestFleet } from "./testing/test-fleet.ts";
import { MAX_WORKLOADS } from "./typed-filter.ts";

const ids = Array.from({ length: MAX_WORKLOADS + 1 }, (_, at) => `host-${at}`);
const estate = createTestFleet(
  Object.fromEntries(ids.map((id, at) => [id, at < 9 ? "db" : "web"])),
);
const { live, fleetView } = estate;

describe(`a fleet of more than ${MAX_WORKLOADS} workloads`, () => {
  it("is counted in the Overview, with the workloads that need attention", () => {
    estate.degrade("host-7");
    expect(overviewAnswer(live, fleetView)).toMatchObject({
      total: MAX_WORKLOADS + 1,
      states: { SYNCED: MAX_WORKLOADS, DEGRADED: 1 },
      needs: [{ kind: "degraded", subject: "host-7" }],
    });
  });

  it("is listed only once a filter narrows it", () => {
    const list = (filter: string) =>
      workloadsAnswer(live, fleetView, { filter, from: 0, count: 100 })?.matched;
    expect(() => list("")).toThrow(DataUnavailableError);
    expect(() => list("")).toThrow("25,001 workloads match; the console shows at most 25,000");
    expect(list("role=db")).toBe(9);
  });

  it("has a matrix only once sources or destinations are filtered", () => {
    const rows = (callers: string, called: string) =>
      matrixAnswer(fleetView, { by: "role", callers, called })?.rows.map(({ key }) => key);
    expect(() => rows("", "")).toThrow(DataUnavailableError);
    expect(rows("role=db", "")).toEqual(["db"]);
    expect(rows("", "role=db")).toEqual(["db", "web"]);
  });
});
