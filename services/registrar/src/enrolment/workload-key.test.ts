import { create } from "@bufbuild/protobuf";
import {
  EnrolWorkloadRequestSchema,
  type WorkloadRecord,
  WorkloadRecordSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { WriteDecision } from "../reports/report.ts";
import { writeContext } from "../testing/write-context.ts";
import {
  enrolKey,
  REVOKED_KEPT,
  retireReplacedKeys,
  revokeKeys,
  withoutReadmittedKeys,
} from "./workload-key.ts";

const CONTEXT = writeContext();

function hostWith(keys: string[], retiredKeys: string[] = []): WorkloadRecord {
  return create(WorkloadRecordSchema, { id: "web-1", keys, retiredKeys });
}

function renewal(record: WorkloadRecord | undefined, renews: string, key = "NEW"): WriteDecision {
  return enrolKey(
    create(EnrolWorkloadRequestSchema, { id: "web-1", key, renews }),
    record,
    CONTEXT,
  );
}

describe("a host's key", () => {
  it("stays valid alongside its replacement until the host uses the new key", () => {
    const both = renewal(hostWith(["OLD"]), "OLD");
    expect(both).toMatchObject({ record: { keys: ["OLD", "NEW"], retiredKeys: [] } });
    const record = hostWith(["OLD", "NEW"]);
    expect(retireReplacedKeys("OLD", record)).toBe(record);
    expect(retireReplacedKeys("NEW", record)).toMatchObject({
      keys: ["NEW"],
      retiredKeys: ["OLD"],
    });
  });

  it("has at most one pending replacement, even if a renewal reply is lost", () => {
    expect(renewal(hostWith(["OLD", "LOST"]), "OLD")).toMatchObject({
      record: { keys: ["OLD", "NEW"] },
    });
  });

  it("cannot be renewed if it is retired or revoked, or if the host is unknown", () => {
    const codes = [
      renewal(hostWith(["NEWER"], ["OLD"]), "OLD"),
      renewal(hostWith([]), "OLD"),
      renewal(undefined, "OLD"),
    ];
    expect(codes).toMatchObject([
      { code: "key-retired" },
      { code: "key-revoked" },
      { code: "key-revoked" },
    ]);
  });

  it("is kept among the last four retired keys after it is replaced", () => {
    const record = hostWith(["E", "F"], ["A", "B", "C", "D"]);
    expect(retireReplacedKeys("F", record).retiredKeys).toEqual(["B", "C", "D", "E"]);
  });
});

describe("revoking a host", () => {
  it("lists its keys and its retired ones, and changes nothing when repeated", () => {
    const revoked = revokeKeys(hostWith(["B", "C"], ["A"]));
    expect(revoked).toMatchObject({ keys: [], revokedKeys: ["A", "B", "C"] });
    expect(revokeKeys(revoked, ["B", "C", "A"])).toEqual(revoked);
  });

  it("adds the journal's keys, which a restore or an older release left out", () => {
    expect(revokeKeys(hostWith(["A"]), ["B"]).revokedKeys).toEqual(["B", "A"]);
  });

  it("keeps only the newest keys of a host that joins again and again", () => {
    const keys = Array.from({ length: 3 * REVOKED_KEPT }, (_, index) => `K${index}`);
    let record = hostWith([]);
    for (const key of keys) record = revokeKeys({ ...record, keys: [key] }, ["K0"]);
    expect(record.revokedKeys).toEqual(keys.slice(-REVOKED_KEPT));
  });

  it("no longer lists a key that an operator admits again", () => {
    const revoked = revokeKeys(hostWith(["B"], ["A"]));
    expect(withoutReadmittedKeys({ ...revoked, keys: ["B"] }).revokedKeys).toEqual(["A"]);
  });
});
