import { create } from "@bufbuild/protobuf";
import type { Task } from "@ringwall/actor";
import { LogPositionSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { names } from "../names.ts";
import { encodeCheckpointParts } from "./checkpoint-parts.ts";
import { Checkpoints } from "./checkpoints.ts";
import { encodeConfigCheckpoint, readConfigCheckpoint } from "./config-checkpoint.ts";

const NAMES = names();
const A = "a".repeat(64);

function finish<Result>(task: Task<Result>): Result {
  for (;;) {
    const next = task.next("signalled");
    if (next.done === true) return next.value;
  }
}

function partsOf(covered: number, heads: number, epoch = 1n): Uint8Array[] {
  const frame = {
    epoch,
    streamCreatedUnixNs: 7n,
    coveredSequence: BigInt(covered),
    rendered: create(LogPositionSchema, { streamCreatedUnixNs: 8n, sequence: 9n }),
    registryCreatedUnixNs: 5n,
    configCreatedUnixNs: 6n,
  };
  const list = Array.from(
    { length: heads },
    (_, n) =>
      [`workload-with-a-long-name-${n}`, { version: n + 1, digest: n === 0 ? "" : A }] as const,
  );
  return finish(encodeCheckpointParts(frame, list));
}

function record(slot: "a" | "b", index: number, payload: Uint8Array, sequence: number) {
  const subject = NAMES.checkpoint("version", slot, index);
  return { subject, sequence, payload, headers: {}, timeUnixMs: 0 };
}

describe("Checkpoints", () => {
  it("takes the parts of former partitions for leftovers once the log has a checkpoint", () => {
    const book = new Checkpoints(NAMES);
    const [payload] = partsOf(50, 1);
    const subject = "rw.checkpoint.version.3.a.0";
    book.fold({ ...record("a", 0, payload, 1), subject });
    expect(book.complete()).toEqual([]);
    expect(book.leftoverParts()).toEqual([]);
    book.fold(record("a", 0, payload, 2));
    expect(book.leftoverParts()).toEqual([{ subject, sequence: 1 }]);
  });

  it("reassembles a multi-part checkpoint and tracks the fence of each part", () => {
    const book = new Checkpoints(NAMES);
    const parts = partsOf(100, 9_000);
    expect(parts.length).toBeGreaterThan(1);
    for (const [index, payload] of parts.entries()) {
      expect(payload.length).toBeLessThanOrEqual(512 * 1024);
      expect(book.fold(record("a", index, payload, 10 + index))).toBe(true);
    }
    const snapshot = book.snapshot();
    expect(snapshot).toMatchObject({ epoch: 1n, coveredSequence: 100, rendered: { sequence: 9n } });
    expect(snapshot).toMatchObject({ partCount: parts.length });
    const heads = new Map([...(snapshot?.parts ?? [])].flat());
    expect(heads.size).toBe(9_000);
    expect(heads.get("workload-with-a-long-name-0")).toEqual({ version: 1, digest: "" });
    expect(heads.get("workload-with-a-long-name-8")).toEqual({ version: 9, digest: A });
    expect(book.sequence(NAMES.checkpoint("version", "a", 1))).toBe(11);
    expect(book.sequence(NAMES.checkpoint("version", "b", 0))).toBe(0);
  });

  it("falls back to the other slot when a checkpoint is incomplete", () => {
    const book = new Checkpoints(NAMES);
    book.fold(record("b", 0, partsOf(50, 1)[0] ?? new Uint8Array(0), 1));
    const [first = new Uint8Array(0)] = partsOf(100, 9_000);
    book.fold(record("a", 0, first, 2));
    expect(book.complete().map(({ slot }) => slot)).toEqual(["b"]);
  });

  it("ignores parts that an earlier, longer checkpoint left behind", () => {
    const book = new Checkpoints(NAMES);
    const old = partsOf(50, 9_000).at(-1) ?? new Uint8Array(0);
    book.fold(record("a", 1, old, 1));
    book.fold(record("a", 0, partsOf(100, 1)[0] ?? new Uint8Array(0), 2));
    expect(book.complete()[0]?.coveredSequence).toBe(100);
    const subject = NAMES.checkpoint("version", "a", 1);
    expect(book.leftoverParts()).toEqual([{ subject, sequence: 1 }]);
    expect(book.fold(record("a", 1, new Uint8Array(0), 3))).toBe(true);
    expect(book.leftoverParts()).toEqual([]);
    expect(book.complete()[0]?.coveredSequence).toBe(100);
  });

  it("does not take the parts of a checkpoint that is being written for leftovers", () => {
    const book = new Checkpoints(NAMES);
    book.fold(record("a", 0, partsOf(50, 1)[0] ?? new Uint8Array(0), 1));
    for (const [index, payload] of partsOf(100, 9_000).slice(0, -1).entries()) {
      book.fold(record("a", index, payload, 2 + index));
    }
    expect(book.leftoverParts()).toEqual([]);
  });

  it("prefers the later of two checkpoints that cover the same records", () => {
    const book = new Checkpoints(NAMES);
    book.fold(record("a", 0, partsOf(50, 2)[0] ?? new Uint8Array(0), 1));
    book.fold(record("b", 0, partsOf(50, 1)[0] ?? new Uint8Array(0), 2));
    expect(book.complete().map(({ slot }) => slot)).toEqual(["b", "a"]);
  });

  it("prefers a later epoch to a higher covered sequence", () => {
    const book = new Checkpoints(NAMES);
    book.fold(record("a", 0, partsOf(500, 1)[0] ?? new Uint8Array(0), 1));
    book.fold(record("b", 0, partsOf(10, 1, 2n)[0] ?? new Uint8Array(0), 2));
    expect(book.complete().map(({ slot }) => slot)).toEqual(["b", "a"]);
  });

  it("ignores a damaged checkpoint", () => {
    const book = new Checkpoints(NAMES);
    const [payload = new Uint8Array(0)] = partsOf(100, 3);
    const damaged = payload.slice();
    damaged[damaged.length - 1] = (damaged.at(-1) ?? 0) ^ 1;
    book.fold(record("a", 0, damaged, 1));
    expect(book.complete()).toEqual([]);
    const config = encodeConfigCheckpoint({
      streamCreatedUnixNs: 1n,
      coveredSequence: 2n,
      inputs: {
        $typeName: "ringwall.v1.Inputs",
        generation: 1n,
        configSequence: 2n,
        commitId: new Uint8Array(32),
        registryRevision: 3n,
        registryTimeUnixMs: 0n,
      },
      commits: 1n,
      treeSha256: new Uint8Array(32),
      registryCreatedUnixNs: 4n,
    });
    expect(readConfigCheckpoint(config)?.registryCreatedUnixNs).toBe(4n);
    config[1] = (config[1] ?? 0) ^ 1;
    expect(readConfigCheckpoint(config)).toBeUndefined();
  });
});
