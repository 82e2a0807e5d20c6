import {
  ALL_PARTITIONS,
  buildBatchRecords,
  buildEpochRecords,
  encodeCheckpointParts,
  encodeVersionRecord,
  partitionOf,
  readVersionRecord,
  type StreamName,
  VersionLog,
} from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { KeeperWorld } from "../testing/keeper-world.ts";

const [OLD, NEW] = ["a".repeat(64), "b".repeat(64)];
/** Enough for an epoch of three records. */
const PODS = Array.from({ length: 9000 }, (_, at) => `pod-${at}`);
/** A partition whose clock was ahead. */
const LATE_EPOCH = 4_000_000_000_000n;

/** Stores the logs of 64 partitions. Every second one is trimmed, so that only its checkpoint has its start. */
function storeFormer({ bus }: KeeperWorld, inputs: Inputs): void {
  const put = (stream: StreamName, subject: string, payload: Uint8Array) =>
    bus.stream(stream).append(subject, payload, {}, bus.wallMs).sequence;
  const pods = Map.groupBy(PODS, partitionOf);
  for (const partition of ALL_PARTITIONS) {
    const subject = `rw.version.${partition}`;
    const epoch = partition === 7 ? LATE_EPOCH : BigInt(100 + partition);
    const ids = pods.get(partition);
    const heads = [
      ["*", { version: partition, digest: "" }],
      ...ids.map((id) => [id, { version: 3, digest: OLD }]),
    ];
    const [begin] = buildEpochRecords(epoch, "new", heads, inputs);
    const covered = put("VERSIONS", subject, encodeVersionRecord(begin));
    const [batch] = buildBatchRecords(
      { epoch, inputs, timeUnixMs: bus.wallMs },
      {
        advances: [
          { workload: ids[0], fromDigest: OLD, toDigest: NEW, fromVersion: 3, toVersion: 4 },
        ],
        tombstones: [{ workload: ids[1], version: 3 }],
        refused: [{ workload: ids[2], reason: "too long" }],
        waiting: [],
        accepted: [],
      },
    );
    const last = put("VERSIONS", subject, encodeVersionRecord(batch));
    if (partition % 2 === 1) continue;
    const frame = {
      epoch,
      inputs,
      coveredSequence: BigInt(covered),
      streamCreatedUnixNs: bus.stream("VERSIONS").createdUnixNs,
    };
    const task = encodeCheckpointParts(frame, heads);
    let step = task.next();
    while (!step.done) step = task.next();
    put("CHECKPOINTS", `rw.checkpoint.version.${partition}.a.0`, step.value[0]);
    bus.stream("VERSIONS").purge(subject, last);
  }
}

/** Returns a stopped control plane with a store from before 0.9.0. */
function formerWorld(edit = (inputs: Inputs) => inputs) {
  const world = new KeeperWorld(1, 1);
  const inputs = world.commit();
  world.bus.run(1000);
  for (const keeper of world.keepers) keeper.crash();
  world.bus.stream("VERSIONS").purge(">");
  world.bus.stream("CHECKPOINTS").purge(">");
  storeFormer(world, edit(inputs));
  return { world, bus: world.bus, keeper: world.keepers[0], inputs };
}

function readLog({ bus }: KeeperWorld): VersionLog {
  const log = new VersionLog();
  for (const record of bus.stream("VERSIONS").records)
    if (record.subject === bus.names.versions) log.fold(readVersionRecord(record), record);
  return log;
}

describe("a store with one log for each partition", () => {
  it.each([0, 1, 2, 3])("keeps every head if the keeper is killed after %i records", (records) => {
    const { world, bus, keeper } = formerWorld();
    const start = bus.stream("VERSIONS").lastSequence;
    keeper.start();
    bus.runUntil("the records", () => bus.stream("VERSIONS").lastSequence >= start + records);
    keeper.crash();
    expect(readLog(world).isEpochOpen).toBe(records === 1 || records === 2);
    keeper.start();
    bus.run(10_000);

    const log = readLog(world);
    expect(log.epoch).toBeGreaterThan(LATE_EPOCH);
    expect([log.isEpochOpen, log.floor, log.heads.size]).toEqual([false, 63, PODS.length]);
    for (const [advanced, removed, refused, ...others] of Map.groupBy(PODS, partitionOf).values()) {
      expect(log.heads.get(advanced)).toMatchObject({ version: 4, digest: NEW });
      expect(log.heads.get(removed)).toMatchObject({ version: 3, digest: "" });
      expect(log.refused.get(refused)).toBe("too long");
      expect(
        others.filter((id) => log.heads.get(id).digest !== OLD || !log.waiting.has(id)),
      ).toEqual([]);
    }
    const { entries } = world.call("policy.history", { workload: PODS[0] });
    expect(entries).toMatchObject([{ fromVersion: 3n, version: 4n }]);
    expect(keeper.metric("ringwall_epochs_begun_total")).toBe(0);
  });

  it("is held, and stays as it is, if it refers to a commit that CONFIG lacks", () => {
    const { world, bus, keeper } = formerWorld((inputs) => ({ ...inputs, configSequence: 9n }));
    keeper.start();
    bus.run(10_000);
    expect(keeper.readiness.reason).toContain("VERSIONS");
    expect(readLog(world).epoch).toBe(0n);
    expect(world.call("policy.history", { workload: PODS[0] }).entries).toHaveLength(1);
  });

  it("loses its partitions' records once the log has checkpoints, and they have aged", () => {
    const { world, bus, keeper, inputs } = formerWorld();
    keeper.start();
    world.feed(inputs);
    bus.run(10_000);
    const former = (stream: StreamName) =>
      [...bus.stream(stream).records].filter(
        ({ subject, payload }) => /version\.\d/.test(subject) && payload.length > 0,
      );
    expect(former("CHECKPOINTS")).toEqual([]);
    expect(former("VERSIONS")).toHaveLength(96);
    bus.skipCalendar(8 * 24 * 3_600_000);
    bus.run(10_000);
    expect(former("VERSIONS")).toEqual([]);
  });
});
