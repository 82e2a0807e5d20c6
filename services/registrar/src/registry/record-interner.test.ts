import { create, equals } from "@bufbuild/protobuf";
import { EndpointRowSchema, WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { RecordInterner } from "./record-interner.ts";

function record(id: string, app: string) {
  const row = create(EndpointRowSchema, {
    service: `a/${app}`,
    port: 80,
    ports: [80],
    portClasses: { 80: 1 },
    metadata: { zone: "x" },
  });
  return create(WorkloadRecordSchema, { id, labels: { app }, rows: [row], outbounds: ["a/db"] });
}

describe("RecordInterner", () => {
  it("shares equal label sets and rows, and changes no content", () => {
    const parts = new RecordInterner();
    const [one, two, other] = [record("1", "web"), record("2", "web"), record("3", "db")];
    const shared = [one, two, other].map((each) => parts.intern(structuredClone(each)));
    expect(shared[0]?.labels).toBe(shared[1]?.labels);
    expect(shared[0]?.rows[0]).toBe(shared[1]?.rows[0]);
    expect(shared[0]?.labels).not.toBe(shared[2]?.labels);
    for (const [index, each] of [one, two, other].entries()) {
      expect(shared[index] && equals(WorkloadRecordSchema, shared[index], each)).toBe(true);
    }
  });

  it("copies every field of the schema, and unknown fields", () => {
    const full = create(WorkloadRecordSchema, {
      enforcedAt: { generation: 1n },
      silence: 1,
      unheardUnixMs: 1,
      check: {},
      hasRowChecks: true,
      hasOldAgent: true,
      takesNodeRoutes: true,
      runsWithoutAddress: true,
      isLoginRevoked: true,
      disposable: { token: "UTOKEN", machine: "UMACHINE" },
      yieldsAddresses: true,
      endpointProblem: "x",
      confirmId: 1n,
      allowedServices: { patterns: ["shop/*"] },
      container: { project: "shop" },
    });
    full.$unknown = [{ no: 99, wireType: 0, data: Uint8Array.of(1) }];
    const copy = new RecordInterner().intern(full);
    expect(copy).toEqual(full);
    for (const { localName } of WorkloadRecordSchema.fields) expect(copy).toHaveProperty(localName);
  });

  it("keeps working when there are more distinct parts than its capacity", () => {
    const parts = new RecordInterner(10);
    for (let each = 0; each < 100; each += 1) {
      const made = parts.intern(
        create(WorkloadRecordSchema, { id: "x", labels: { a: `${each}` } }),
      );
      expect(made.labels.a).toBe(`${each}`);
    }
  });
});
