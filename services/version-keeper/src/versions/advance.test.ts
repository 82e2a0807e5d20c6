import { create, fromBinary } from "@bufbuild/protobuf";
import type { Task } from "@ringwall/actor";
import {
  type Advances,
  BatchAssembler,
  buildBatchRecords,
  buildEpochRecords,
  type CompleteBatch,
  encodeVersionRecord,
} from "@ringwall/streams";
import {
  type Inputs,
  InputsSchema,
  type LogPosition,
  LogPositionSchema,
  type RenderBatch,
  RenderBatchSchema,
  VersionRecordSchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { advancesOf } from "./advance.ts";
import { KeeperLog } from "./keeper-log.ts";

const A = "a".repeat(64);
const B = "b".repeat(64);
const bytes = (digest: string) => new Uint8Array(Buffer.from(digest, "hex"));

function inputs(registryRevision: number): Inputs {
  return create(InputsSchema, {
    generation: 1n,
    configSequence: 1n,
    commitId: new Uint8Array(32),
    registryRevision: BigInt(registryRevision),
  });
}

function part(
  set: Readonly<Record<string, string>>,
  rest: {
    full?: boolean;
    removed?: string[];
    refused?: Record<string, string>;
    waiting?: string[];
  } = {},
): RenderBatch {
  return create(RenderBatchSchema, {
    inputs: inputs(1),
    full: rest.full ?? false,
    count: 1,
    set: Object.entries(set).map(([workload, digest]) => ({
      digest: bytes(digest),
      workloads: [workload],
    })),
    removed: rest.removed ?? [],
    waiting: rest.waiting ?? [],
    refused: Object.entries(rest.refused ?? {}).map(([workload, reason]) => ({ workload, reason })),
  });
}

function whole(...parts: RenderBatch[]): CompleteBatch {
  return { inputs: inputs(1), full: parts[0]?.full ?? false, parts, sequence: 1 };
}

/** Runs a task that yields only time slices to completion. */
function finish<Result>(task: Task<Result>): Result {
  for (;;) {
    const next = task.next("signalled");
    if (next.done === true) return next.value;
    expect(next.value.kind).toBe("slice");
  }
}

function logWith(heads: Readonly<Record<string, readonly [number, string]>>): KeeperLog {
  const log = new KeeperLog();
  const entries = Object.entries(heads).map(([id, [version, digest]]) => [id, { version, digest }]);
  finish(
    log.restore({
      epoch: 1n,
      coveredSequence: 1,
      inputs: inputs(1),
      timeUnixMs: 1,
      parts: [entries],
    }),
  );
  return log;
}

function positionAt(sequence: number): LogPosition {
  return create(LogPositionSchema, { streamCreatedUnixNs: 1n, sequence: BigInt(sequence) });
}

function store(log: KeeperLog, advances: Advances, sequence: number): number {
  const frame = {
    epoch: log.epoch,
    inputs: inputs(1),
    before: log.rendered,
    rendered: positionAt(sequence),
    timeUnixMs: 1,
  };
  let next = log.lastSequence;
  for (const record of buildBatchRecords(frame, advances)) {
    next += 1;
    log.fold(fromBinary(VersionRecordSchema, encodeVersionRecord(record)).record, {
      sequence: next,
      timeUnixMs: 1,
    });
  }
  return next;
}

describe("advancesOf", () => {
  it("starts at version 1, keeps the version of an unchanged body, and keeps counting after a removal", () => {
    const log = logWith({ same: [4, A], other: [4, A], gone: [7, ""] });
    const batch = whole(part({ same: A, other: B, gone: A, fresh: A }));
    const { advances } = finish(advancesOf(batch, log));
    expect(
      advances.map(({ workload, fromVersion, toVersion }) => [workload, fromVersion, toVersion]),
    ).toEqual([
      ["other", 4, 5],
      ["gone", 7, 8],
      ["fresh", 0, 1],
    ]);
    expect(advances.map(({ fromDigest }) => fromDigest)).toEqual([A, "", ""]);
  });

  it("removes workloads that are missing from a full batch, but not refused ones", () => {
    const log = logWith({ one: [1, A], two: [1, A], three: [1, A], four: [2, ""] });
    const parts = [
      part({ one: A }, { full: true, refused: { two: "too long" } }),
      part({}, { full: true }),
    ];
    const result = finish(advancesOf(whole(...parts), log));
    expect(result.tombstones).toEqual([{ workload: "three", version: 1 }]);
    expect(result.refused).toEqual([{ workload: "two", reason: "too long" }]);
    expect(result.advances).toEqual([]);
  });

  it("records a refusal once, and its end once", () => {
    const log = logWith({ one: [1, A] });
    const refuse = () => finish(advancesOf(whole(part({}, { refused: { one: "r" } })), log));
    store(log, refuse(), 2);
    expect(log.refused.get("one")).toBe("r");
    expect(refuse().refused).toEqual([]);
    const accepted = finish(advancesOf(whole(part({ one: A })), log));
    expect(accepted.accepted).toEqual(["one"]);
    store(log, accepted, 3);
    expect(log.refused.size).toBe(0);
  });

  it("keeps a workload refused while peers are removed from its last body", () => {
    const log = logWith({ one: [1, A] });
    for (const [index, digest] of [A, B, B].entries()) {
      const batch = whole(part({ one: digest }, { refused: { one: "r" } }));
      store(log, finish(advancesOf(batch, log)), 2 + index);
      expect(log.refused.get("one")).toBe("r");
    }
    expect(log.heads.get("one")).toMatchObject({ version: 2, digest: B });
  });

  it("keeps a waiting workload through a full batch, until a batch lists or omits it", () => {
    const log = logWith({ same: [1, A], other: [1, A], gone: [1, A] });
    const take = (batch: RenderBatch) => store(log, finish(advancesOf(whole(batch), log)), 2);
    const waiting = ["same", "other", "gone", "fresh", "never"];
    take(part({}, { full: true, waiting }));
    expect([...log.waiting.keys()]).toEqual(waiting);
    expect(log.heads.get("gone")?.digest).toBe(A);
    take(part({ same: A, other: B, fresh: A }, { full: true }));
    expect(log.waiting.size).toBe(0);
    expect(Object.fromEntries(log.heads)).toMatchObject({
      same: { version: 1 },
      other: { version: 2 },
      gone: { digest: "" },
      fresh: { version: 1 },
    });
  });

  it("skips and counts malformed ids", () => {
    const log = logWith({});
    const batch = whole(part({ ours: A, "not one": A }, { refused: { "*": "r" } }));
    const result = finish(advancesOf(batch, log));
    expect(result.advances).toHaveLength(1);
    expect(result.strangers).toBe(2);
  });

  it("puts the urgent workloads and their advances into the first record", () => {
    const workloads = Array.from({ length: 12_000 }, (_, n) => `workload-with-a-long-name-${n}`);
    const urgent = workloads.slice(-2);
    const batch = { ...part(Object.fromEntries(workloads.map((id) => [id, A]))), urgent };
    const log = logWith({});
    const frame = { epoch: 1n, inputs: inputs(2), timeUnixMs: 1 };
    const [first] = buildBatchRecords(frame, finish(advancesOf(whole(batch), log)));
    const change = log.fold(first.record, { sequence: 2, timeUnixMs: 1 });
    expect(change.urgent).toEqual(urgent);
    expect(change.advances.slice(0, 2).map(({ workload }) => workload)).toEqual(urgent);
  });

  it("repeats no advance when a partly stored batch is processed again", () => {
    const workloads = Array.from({ length: 12_000 }, (_, n) => `workload-with-a-long-name-${n}`);
    const set = Object.fromEntries(workloads.map((workload) => [workload, A]));
    const log = logWith({});
    const advances = finish(advancesOf(whole(part(set)), log));
    const frame = {
      epoch: 1n,
      inputs: inputs(2),
      before: undefined,
      rendered: positionAt(9),
      timeUnixMs: 1,
    };
    const records = buildBatchRecords(frame, advances);
    expect(records.length).toBeGreaterThan(2);
    for (const record of records) {
      expect(encodeVersionRecord(record).length).toBeLessThanOrEqual(512 * 1024);
    }
    const [first] = records;
    log.fold(first?.record ?? { case: undefined }, { sequence: 2, timeUnixMs: 1 });
    expect(log.rendered).toBeUndefined();
    const again = finish(advancesOf(whole(part(set)), log));
    expect(again.advances).toHaveLength(workloads.length - log.heads.size);
    expect(again.advances.every(({ toVersion }) => toVersion === 1)).toBe(true);
    store(log, again, 9);
    expect(log.rendered?.sequence).toBe(9n);
    expect(log.heads.size).toBe(workloads.length);
  });

  it("raises a version by exactly one per body change, for any sequence of changes", async () => {
    const change = fc.record({
      workload: fc.constantFrom("a", "b", "c"),
      digest: fc.constantFrom(A, B, ""),
    });
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 30 }), (changes) => {
        const log = logWith({});
        const last = new Map<string, string>();
        for (const { workload, digest } of changes) {
          last.set(workload, digest);
          const before = log.heads.get(workload);
          const batch =
            digest === "" ? part({}, { removed: [workload] }) : part({ [workload]: digest });
          store(log, finish(advancesOf(whole(batch), log)), log.lastSequence + 1);
          const after = log.heads.get(workload);
          const same = (before?.digest ?? "") === digest;
          const grows = !same && digest !== "" ? 1 : 0;
          expect(after?.version ?? 0).toBe((before?.version ?? 0) + grows);
        }
        for (const [workload, digest] of last) {
          expect(log.heads.get(workload)?.digest ?? "").toBe(digest);
        }
      }),
    );
  });
});

describe("BatchAssembler", () => {
  const piece = (index: number, count: number, revision = 1) =>
    create(RenderBatchSchema, { inputs: inputs(revision), index, count });

  it("returns a batch on its last part, and starts over on every first part", () => {
    const parts = new BatchAssembler();
    expect(parts.add(piece(0, 1), 1)?.sequence).toBe(1);
    expect(parts.add(piece(0, 2), 2)).toBeUndefined();
    expect(parts.add(piece(0, 2), 3)).toBeUndefined();
    expect(parts.add(piece(1, 2), 4)).toMatchObject({ sequence: 4, parts: { length: 2 } });
  });

  it("drops parts that are out of sequence", () => {
    const parts = new BatchAssembler();
    parts.add(piece(0, 3), 1);
    expect(parts.add(piece(2, 3), 2)).toBeUndefined();
    expect(parts.add(piece(1, 3), 3)).toBeUndefined();
    parts.add(piece(0, 2), 4);
    expect(parts.add(piece(1, 2, 9), 5)).toBeUndefined();
    expect(parts.add(piece(0, 5_000), 6)).toBeUndefined();
  });
});

describe("KeeperLog", () => {
  it("applies a multi-part epoch as one, and ignores a lower epoch", () => {
    const heads = Array.from(
      { length: 9_000 },
      (_, n) => [`workload-with-a-long-name-${n}`, { version: 3, digest: A }] as const,
    );
    const records = [...buildEpochRecords(5n, "test", heads, inputs(1))];
    expect(records.length).toBeGreaterThan(1);
    const log = logWith({ old: [1, A] });
    log.markSuspect("went back");
    records.forEach((record, index) => {
      expect(log.isEpochOpen).toBe(index > 0);
      // A writer that takes over an interrupted epoch must begin the next one with all heads.
      expect([...log.heads.keys()]).toEqual(["old"]);
      expect(log.fold(record.record, { sequence: index + 10, timeUnixMs: 1 })).toBeDefined();
    });
    expect(log.isEpochOpen).toBe(false);
    expect(log.suspicion).toBeUndefined();
    expect(log.heads.size).toBe(9_000);
    const [lower] = buildEpochRecords(4n, "late", [], undefined);
    expect(
      log.fold(lower?.record ?? { case: undefined }, { sequence: 99, timeUnixMs: 1 }),
    ).toBeUndefined();
    expect(log.epoch).toBe(5n);
  });

  it("accepts a new epoch that starts below the sequence its checkpoint covers", () => {
    const log = new KeeperLog();
    const heads = [["one", { version: 9, digest: A }]] as const;
    finish(log.restore({ epoch: 3n, coveredSequence: 150, inputs: inputs(1), parts: [heads] }));
    const [begin] = buildEpochRecords(4n, "went back", heads, inputs(1));
    expect(
      log.fold(begin?.record ?? { case: undefined }, { sequence: 101, timeUnixMs: 1 }),
    ).toBeDefined();
    expect(log.lastSequence).toBe(101);
    expect(store(log, finish(advancesOf(whole(part({ one: B })), log)), 1)).toBe(102);
    expect(log.heads.get("one")?.version).toBe(10);
  });

  it("uses records below a checkpoint only for the history", () => {
    const log = new KeeperLog();
    const source = logWith({});
    const frame = {
      epoch: 1n,
      inputs: inputs(1),
      before: undefined,
      rendered: undefined,
      timeUnixMs: 1,
    };
    const [record] = buildBatchRecords(frame, finish(advancesOf(whole(part({ one: A })), source)));
    const parts = [[["one", { version: 2, digest: B }]]];
    finish(
      log.restore({ epoch: 1n, coveredSequence: 50, inputs: inputs(1), parts, timeUnixMs: 1 }),
    );
    expect(
      log.fold(record?.record ?? { case: undefined }, { sequence: 40, timeUnixMs: 1 }),
    ).toBeUndefined();
    expect([...log.heads]).toMatchObject([["one", { version: 2, digest: B }]]);
    expect(log.history.newestFirst("one")).toEqual([40]);
  });
});
