import { create } from "@bufbuild/protobuf";
import { DOCUMENT_TYPES } from "@ringwall/policy";
import { GetTreeResponseSchema, Layer, ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { Operator } from "./operator.ts";
import { readFleetSummary, readHeadSummary } from "./summaries.ts";

it("counts the files itself if the version-keeper is too old to count them", async () => {
  const files = ["a.yaml", `policy/${DOCUMENT_TYPES.AlertSink}/x/sink.yaml`].map((path) => ({
    layer: Layer.CORE,
    path,
  }));
  const call = async (_verb: string, { limit = files.length }) =>
    create(GetTreeResponseSchema, { files: files.slice(0, limit), more: limit < files.length });
  const summary = await readHeadSummary({ call } as unknown as Operator);
  expect(summary).toMatchObject({ fileCount: 2, hasAlertSinks: true });
});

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
