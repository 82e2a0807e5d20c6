import { create } from "@bufbuild/protobuf";
import {
  Presence,
  ReportWorkloadRequestSchema,
  WorkloadRecordSchema,
  WorkloadSource,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { revokeKeys } from "../enrolment/workload-key.ts";
import { writeContext } from "../testing/write-context.ts";
import { applyOperation } from "./operation.ts";

describe("operate", () => {
  it("ignores an agent's report that arrives after the agent was revoked", () => {
    const host = { id: "web-1", source: WorkloadSource.AGENT };
    const record = revokeKeys(create(WorkloadRecordSchema, { ...host, keys: ["key"] }));
    const request = create(ReportWorkloadRequestSchema, { ...host, speaker: "key" });
    const context = writeContext();

    expect(
      applyOperation({ record, sequence: 1 }, { kind: "report", request }, context),
    ).toMatchObject({
      changed: false,
      record: { presence: Presence.EXPIRED, keys: [] },
    });
  });
});
