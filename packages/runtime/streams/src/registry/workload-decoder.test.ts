import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { WorkloadDecoder } from "./workload-decoder.ts";

function replica(id: string, more = {}) {
  const record = create(WorkloadRecordSchema, {
    id,
    labels: { app: "web", città: "Zürich", empty: "" },
    addresses: [`10.0.0.${id.length}`, "fd00::1"],
    rows: [{ service: "a/web", port: 80, ports: [80], portClasses: { 80: 1 } }],
    outbounds: ["a/db"],
    attributes: { uid: `uid-of-${id}-that-is-longer-than-32-bytes`, note: "naïve" },
    timeUnixMs: 1_799_494_332_159n,
    enforcedAt: { generation: 1n },
    keys: ["UKEY"],
    host: "node-1",
    node: "node-1",
    instance: id,
    confirmId: 1n,
    ...more,
  });
  record.$unknown = [{ no: 99, wireType: 2, data: Uint8Array.of(1, 200) }];
  return toBinary(WorkloadRecordSchema, record);
}

describe("WorkloadDecoder", () => {
  it("shares what replicas have in common, and freezes it", () => {
    const decoder = new WorkloadDecoder(() => 0);
    const [a, b] = [replica("a"), replica("bb")].map((bytes) => decoder.decode(bytes));
    const own = decoder.decode(replica("c", { labels: { pod: "web-0" } }));
    expect(b?.labels).toBe(a?.labels);
    expect(b?.rows).toBe(a?.rows);
    expect(own.rows).toBe(a?.rows);
    expect(own.labels).toEqual({ pod: "web-0" });
    expect(() => own.outbounds.push("a/other")).toThrow(TypeError);
  });

  it("agrees with the protobuf library on whole and on truncated records", () => {
    const decoder = new WorkloadDecoder(() => 0);
    const outcome = (decode: () => unknown) => {
      try {
        return decode();
      } catch {
        return "malformed";
      }
    };
    const bytes = replica("a", { attributes: Object.fromEntries([["__proto__", "x"]]) });
    for (const whole of [bytes, replica("b")]) {
      for (let length = 0; length <= whole.length; length += 1) {
        const cut = whole.subarray(0, length);
        const expected = outcome(() => fromBinary(WorkloadRecordSchema, cut));
        expect(outcome(() => decoder.decode(cut))).toEqual(expected);
      }
    }
  });

  it("refuses a label that is not UTF-8", () => {
    const bytes = replica("a");
    bytes[Buffer.from(bytes).indexOf("web")] = 0xff;
    expect(() => new WorkloadDecoder(() => 0).decode(bytes)).toThrow();
  });

  it("forgets the parts of records that have long gone", () => {
    const decoder = new WorkloadDecoder(() => 0);
    const { labels } = decoder.decode(replica("a"));
    const other = replica("job", { labels: { job: "1" } });
    for (let count = 0; count < 5_000; count += 1) decoder.decode(other);
    expect(decoder.decode(replica("a")).labels).not.toBe(labels);
  });
});
