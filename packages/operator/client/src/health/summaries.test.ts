import { create } from "@bufbuild/protobuf";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { Operator } from "../operator.ts";
import { readFleetSummary } from "./summaries.ts";

it("asks again for a render of the head commit, and ignores a renderer that is not ready", async () => {
  const renderer = (configSequence: bigint, ready: boolean) =>
    create(ServiceStatusResponseSchema, {
      ready,
      inputs: { configSequence },
      renderSummary: {
        keptEnforced: [{ workload: `at-${configSequence}`, declaredMode: "simulation" }],
      },
    });
  const operator = { callAll: async () => [renderer(2n, true)] } as unknown as Operator;
  const { kept } = await readFleetSummary(operator, [renderer(1n, true), renderer(3n, false)], 2n);
  expect(kept).toEqual([{ id: "at-2", keptThough: "its labels now select simulation" }]);
});
