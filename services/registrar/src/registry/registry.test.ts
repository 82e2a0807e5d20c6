import { names, partitionOf } from "@ringwall/streams";
import { Presence } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { storedRecord, storedRemoval } from "../testing/stored.ts";
import { Registry } from "./registry.ts";

const NAMES = names("t");
const DAY_MS = 24 * 3_600_000;

function registry(): Registry {
  return new Registry(NAMES);
}

describe("the in-memory registry", () => {
  it("applies each change once, in stream order", () => {
    const fold = registry();
    const first = storedRecord(NAMES, 5, { id: "a", labels: { v: "1" } });
    expect(fold.apply(first)?.change?.after?.sequence).toBe(5);
    expect(fold.apply(first)?.change).toBeUndefined();
    expect(fold.apply(storedRecord(NAMES, 4, { id: "a", labels: { v: "0" } }))?.change).toBe(
      undefined,
    );
    expect(fold.get("a")?.record.labels).toEqual({ v: "1" });
    expect(fold.revision).toBe(5);
  });

  it("counts and skips keys that no registrar would write", () => {
    const fold = registry();
    const record = storedRecord(NAMES, 1, { id: "a" });
    for (const key of ["w.99.a", "w.1.A", "x.1.a", "w.x.a", "w.1.a.b"]) {
      const subject = `${NAMES.registryAll.slice(0, -1)}${key}`;
      expect(fold.apply({ ...record, subject })).toBeUndefined();
    }
    const misplaced = NAMES.registryWorkload(0, "a");
    fold.apply({ ...record, subject: misplaced });
    expect(fold.foreign).toBe(6);
    expect(fold.size).toBe(0);
  });

  it("serves the last good value as expired when a new one cannot be decoded", () => {
    const fold = registry();
    fold.apply(storedRecord(NAMES, 1, { id: "a", labels: { v: "1" } }));
    const broken = { ...storedRecord(NAMES, 2, { id: "a" }), payload: new Uint8Array([255]) };
    expect(fold.apply(broken)?.change?.after?.served.presence).toBe(Presence.EXPIRED);
    expect(fold.unreadable).toBe(1);
    expect(fold.get("a")?.record.labels).toEqual({ v: "1" });
    fold.apply(storedRecord(NAMES, 3, { id: "a" }));
    expect(fold.unreadable).toBe(0);
  });

  it("filters untyped rows, counts them by reason and forgets them when they are repaired", () => {
    const fold = registry();
    const row = { service: "a/web", port: 80, ports: [80], portClasses: { 80: 1 as const } };
    fold.apply(storedRecord(NAMES, 1, { id: "a", rows: [row, { ...row, portClasses: {} }] }));
    expect(fold.get("a")?.served.rows).toHaveLength(1);
    expect(fold.get("a")?.record.rows).toHaveLength(2);
    expect(fold.indexes.refusedRows("no_port_protocols")).toBe(1);
    fold.apply(storedRecord(NAMES, 2, { id: "a", rows: [row] }));
    expect(fold.indexes.refusedRows("no_port_protocols")).toBe(0);
    expect(fold.indexes.withRefused.size).toBe(0);
  });

  it("tracks all workloads that share an address, so removing one keeps the other", () => {
    const fold = registry();
    const { addresses } = fold.indexes;
    const at = (sequence: number, id: string, addresses: string[], presence?: Presence) =>
      fold.apply(
        storedRecord(NAMES, sequence, { id, addresses, presence: presence ?? Presence.LIVE }),
      );
    at(1, "a", ["10.0.0.1"]);
    at(2, "b", ["10.0.0.1", "10.0.0.2"]);
    expect([...addresses.shared]).toEqual(["10.0.0.1"]);
    expect([...addresses.of("10.0.0.1")]).toEqual(["a", "b"]);
    fold.apply(storedRemoval(NAMES, 3, "a"));
    expect([...addresses.shared]).toEqual([]);
    expect([...addresses.of("10.0.0.1")]).toEqual(["b"]);
    at(4, "a", ["10.0.0.2"]);
    expect([...addresses.shared]).toEqual(["10.0.0.2"]);
    at(5, "a", ["10.0.0.2"], Presence.EXPIRED);
    expect([...addresses.shared]).toEqual([]);
  });

  it("ends watches, and keeps the fence, when it learns of a removal whose marker has expired", () => {
    const fold = registry();
    fold.apply(storedRecord(NAMES, 5, { id: "a" }));
    fold.apply(storedRemoval(NAMES, 0, "a"));
    fold.endScan(8);
    expect([fold.size, fold.incarnation, fold.fence(partitionOf("a"))]).toEqual([0, 1, 5]);
    expect(fold.log.since(5)).toBeUndefined();
  });

  it("allows a resume only from revisions after which no removal can have been missed", () => {
    const fold = registry();
    fold.beginScan(10 * DAY_MS);
    fold.apply({ ...storedRecord(NAMES, 3, { id: "old" }), timeUnixMs: DAY_MS });
    fold.apply({ ...storedRecord(NAMES, 7, { id: "new" }), timeUnixMs: 10 * DAY_MS - 1_000 });
    fold.endScan(8);
    expect(fold.log.since(5)).toBeUndefined();
    expect(fold.log.since(6)).toMatchObject([{ id: "new", sequence: 7 }]);
  });
});
