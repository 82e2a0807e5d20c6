import { create, toBinary } from "@bufbuild/protobuf";
import { names } from "@ringwall/streams";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { storedRecord, storedRemoval } from "../testing/stored.ts";
import { Registry } from "./registry.ts";

const NAMES = names("t");

/** Returns a registry with a pending write of workload "a" with label `v`. */
function writing(v: string): Registry {
  const registry = new Registry(NAMES);
  const record = create(WorkloadRecordSchema, { id: "a", labels: { v } });
  const { subject } = storedRecord(NAMES, 1, { id: "a" });
  const payload = toBinary(WorkloadRecordSchema, record);
  registry.writes.add(subject, { record, payload });
  return registry;
}

describe("a registrar's own pending write", () => {
  it("is applied when it is read back from the stream", () => {
    const registry = writing("1");
    registry.apply(storedRecord(NAMES, 1, { id: "a", labels: { v: "1" } }));
    expect(registry.get("a")).toMatchObject({ record: { labels: { v: "1" } }, sequence: 1 });
  });

  it("never masks what another instance stored under the same key", () => {
    const registry = writing("1");
    registry.apply(storedRecord(NAMES, 1, { id: "a", labels: { v: "2" } }));
    expect(registry.get("a")?.record.labels).toEqual({ v: "2" });
    const removed = writing("1");
    removed.apply(storedRemoval(NAMES, 1, "a"));
    expect(removed.get("a")).toBeUndefined();
  });
});
