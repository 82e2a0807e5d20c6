import { create } from "@bufbuild/protobuf";
import { assembleConfiguration, effectiveWorkloads, workloadSpec } from "@ringwall/policy";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { endpointViews } from "./endpoint-views.ts";

it.each([
  [false, ""],
  [true, "its latest probes have failed, so routes prefer other endpoints: wrong answer"],
])("gives a reason for a passing endpoint only if it is doubted (%s)", (isDoubted, reason) => {
  const record = create(WorkloadRecordSchema, {
    id: "db-1",
    addresses: ["10.0.0.1"],
    rows: [{ service: "shop/db", port: 6379, ports: [6379], weight: 1 }],
    check: { passing: ["10.0.0.1"], isDoubted, failure: "wrong answer" },
  });
  const { configuration } = assembleConfiguration([]);
  const fleet = {
    configuration,
    registry: { refused: [] },
    records: new Map([[record.id, record]]),
    workloads: effectiveWorkloads(configuration, [workloadSpec(record)]),
  };
  expect(endpointViews(fleet)).toMatchObject([{ health: "healthy", reason }]);
});
