import { create, toBinary } from "@bufbuild/protobuf";
import { workloadSpec } from "@ringwall/policy";
import { WorkloadDecoder } from "@ringwall/streams";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";

function replica(address: string, version = "v1") {
  const row = { service: "shop/web", address, portClasses: { 443: 1 }, metadata: { version } };
  return create(WorkloadRecordSchema, { id: "web", labels: { version }, rows: [row] });
}

describe("replicas with different addresses", () => {
  const decoder = new WorkloadDecoder(() => 0);
  const stored = (address: string) =>
    decoder.decode(toBinary(WorkloadRecordSchema, replica(address)));

  it.each([
    ["the registrar's records", stored],
    ["the other services' workloads", (address: string) => workloadSpec(stored(address))],
    ["the CLI's workloads", (address: string) => workloadSpec(replica(address))],
  ])("share their labels and port classes in %s", (_, read) => {
    const [a, b] = [read("10.0.0.1"), read("10.0.0.2")];
    expect(b.labels).toBe(a.labels);
    expect(b.rows[0]?.portClasses).toBe(a.rows[0]?.portClasses);
    expect(b.rows).toMatchObject([{ address: "10.0.0.2", portClasses: { 443: 1 } }]);
  });

  it("are not affected by a later change of one record", () => {
    const record = replica("10.0.0.1", "v2");
    workloadSpec(record);
    record.labels.version = "changed";
    expect(workloadSpec(replica("10.0.0.2", "v2")).labels).toEqual({ version: "v2" });
  });
});
