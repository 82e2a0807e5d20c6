import { create, toBinary } from "@bufbuild/protobuf";
import { KeyPair } from "@ringwall/keys";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { REPORT_LIMITS } from "../reports/limits.ts";
import { writeContext } from "../testing/write-context.ts";
import { evaluateJobs } from "./evaluate-jobs.ts";
import type { Job } from "./job.ts";
import { OwnerKey } from "./owner-key.ts";
import { RemovedFlags } from "./removed-flags.ts";

it("revokes a host whose record is nearly as large as allowed", () => {
  const [key = "", ...retiredKeys] = [1, 2, 3, 4, 5].map(() => KeyPair.create("user").publicKey);
  const record = create(WorkloadRecordSchema, { id: "web-1", keys: [key], retiredKeys });
  const room = REPORT_LIMITS.recordBytes - toBinary(WorkloadRecordSchema, record).length;
  record.attributes = { padding: "x".repeat(room - 50) };
  const job: Job = { id: "web-1", operation: { kind: "revoke" }, sinceMs: 0, settle: () => {} };
  const context = {
    ...writeContext(),
    ownerKey: new OwnerKey("one", new RemovedFlags(() => false)),
  };
  expect(evaluateJobs({ record, sequence: 1 }, [job], context).record).toMatchObject({
    keys: [],
    revokedKeys: [...retiredKeys, key],
  });
});
