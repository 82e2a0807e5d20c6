import type { SourceChange } from "@ringwall/engine";
import { configurations, orderedConfigurations, workloadLists } from "@ringwall/policy/testing";
import * as fc from "fast-check";
import { describe, it } from "vitest";
import { EngineRun } from "./engine-run.ts";
import { expectedOf } from "./expected.ts";

describe("Engine", () => {
  it.each([
    ["inbound allow rules", configurations],
    ["ordered rules", orderedConfigurations],
  ])("matches the reference definitions for any fleet with %s", async (_forms, arbitrary) => {
    await fc.assert(
      fc.property(arbitrary, workloadLists, (configuration, list) => {
        const run = new EngineRun();
        run.apply([
          { kind: "configuration", configuration },
          ...list.map((workload): SourceChange => ({ kind: "workload", workload })),
        ]);
        const workloads = new Map(list.map((workload) => [workload.id, workload]));
        run.check(expectedOf({ configuration, workloads }), run.flush());
      }),
      { numRuns: 300 },
    );
  });
});
