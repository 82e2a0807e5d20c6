import { create } from "@bufbuild/protobuf";
import {
  buildBatchRecords,
  buildEpochRecords,
  CLAIM_LIMIT,
  MAX_TOMBSTONES,
} from "@ringwall/streams";
import { ClaimRequestSchema, InputsSchema, type VersionRecord } from "@ringwall/wire";
import { expect, it } from "vitest";
import { evaluateConflict } from "./conflict-verdict.ts";
import { KeeperLog } from "./keeper-log.ts";

const inputs = create(InputsSchema, { generation: 2n, configSequence: 1n });
const BEGIN = [
  ...buildEpochRecords(1n, "new", [["web-1", { version: 5, digest: "a".repeat(64) }]], inputs),
];

/** One removal more than the log keeps. The first has the highest version. */
const REMOVALS = Array.from({ length: MAX_TOMBSTONES + 1 }).flatMap((_, at) =>
  buildBatchRecords(
    { epoch: 1n, inputs, before: undefined, rendered: undefined, timeUnixMs: 1 },
    {
      advances: [],
      tombstones: [{ workload: `pod-${at}`, version: at === 0 ? 7 : 1 }],
      refused: [],
      waiting: [],
      accepted: [],
    },
  ),
);

function replay(records: VersionRecord[], log = new KeeperLog()): KeeperLog {
  for (const [at, { record }] of records.entries())
    log.fold(record, { sequence: at + 1, timeUnixMs: 1 });
  return log;
}

it("indexes no history of a forgotten workload, also when a start replays its records", () => {
  const running = replay([...BEGIN, ...REMOVALS]);
  const started = new KeeperLog();
  const parts = [running.headsToStore()];
  const coveredSequence = running.lastSequence;
  Array.from(started.restore({ epoch: 1n, coveredSequence, inputs, parts, timeUnixMs: 1 }));
  for (const log of [running, replay([...BEGIN, ...REMOVALS], started)]) {
    expect(log.floor).toBe(7);
    expect(log.history.newestFirst("pod-0")).toEqual([]);
    expect(log.history.newestFirst("pod-1")).toEqual([3]);
  }
});

it("carries the floor into a new epoch", () => {
  const before = replay([...BEGIN, ...REMOVALS]);
  const after = replay([...buildEpochRecords(2n, "lost", before.headsToStore(), inputs)]);
  expect(after.floor).toBe(7);
  const versions = ({ heads }: typeof after) =>
    new Map(Array.from(heads, ([id, { version, digest }]) => [id, { version, digest }]));
  expect(versions(after)).toEqual(versions(before));
});

it("starts an epoch for a claim far above the head only after an accepted restore", () => {
  const verdict = (generation: bigint) => {
    const version = BigInt(3 * CLAIM_LIMIT);
    const claim = {
      workload: "web-1",
      epoch: 1n,
      version,
      digest: new Uint8Array(32),
      inputs: { ...inputs, generation },
    };
    return evaluateConflict(create(ClaimRequestSchema, claim), replay(BEGIN), 1);
  };
  expect(verdict(1n)).toEqual({ kind: "epoch", above: 1n });
  expect(verdict(2n)).toMatchObject({ kind: "refuse", code: "held" });
});
