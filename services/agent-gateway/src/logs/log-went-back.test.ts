import { createHash } from "node:crypto";
import { clone, create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { bodyDigest } from "@ringwall/rendered";
import { fromHex, VersionCheckpointSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Bench } from "../testing/bench.ts";
import {
  accepted,
  advance,
  batch,
  body,
  epoch,
  GENERATION,
  inputsAt,
  stored,
} from "../testing/records.ts";

const A = body("10.0.0.1/32");

/** Feeds a checkpoint. */
function checkpoint(bench: Bench, init: MessageInitShape<typeof VersionCheckpointSchema>): void {
  const part = create(VersionCheckpointSchema, { inputs: inputsAt(1), count: 1, ...init });
  const whole = clone(VersionCheckpointSchema, part);
  const digest = createHash("sha256").update(toBinary(VersionCheckpointSchema, part)).digest();
  whole.totalDigest = new Uint8Array(digest);
  const subject = bench.names.checkpoint("version", "a", 0);
  bench.record("CHECKPOINTS", { subject, payload: toBinary(VersionCheckpointSchema, whole) });
}

/** Feeds the messages that a gateway receives while it re-reads VERSIONS. */
function readAgain(
  bench: Bench,
  lastSequence: number,
  init?: MessageInitShape<typeof VersionCheckpointSchema>,
): void {
  bench.wait(500);
  if (init !== undefined) checkpoint(bench, init);
  bench.readVersions({ createdUnixNs: init?.streamCreatedUnixNs ?? 7n, lastSequence });
}

function withHead(at: bigint) {
  const heads = [{ workload: "web-1", version: 3n, digest: fromHex(bodyDigest(A)) }];
  return epoch("rw", at, { heads, inputs: inputsAt(1) });
}

describe("a gateway after a stream rollback", () => {
  it("accepts the restored log even though it had read a later epoch", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    bench.feed(withHead(9n));
    bench.lost("VERSIONS", "went back");
    readAgain(bench, 40);
    bench.feed(withHead(4n));
    bench.caughtUp("VERSIONS", 40);
    bench.hello();
    expect(bench.push()).toMatchObject({ epoch: 4n, headVersion: 3n });
  });

  it("accepts a store that was restored together with its checkpoints", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    bench.lost("VERSIONS", "recreated");
    const heads = [{ workload: "web-1", version: 3n, digest: fromHex(bodyDigest(A)) }];
    readAgain(bench, 60, { epoch: 4n, streamCreatedUnixNs: 5n, coveredSequence: 40n, heads });
    bench.caughtUp("VERSIONS", 60);
    bench.hello();
    expect(bench.push()).toMatchObject({ epoch: 4n, headVersion: 3n });
  });

  it("revalidates the log against the current checkpoints once the conflicting ones are lost", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    const heads = [{ workload: "web-1", version: 3n, digest: fromHex(bodyDigest(A)) }];
    bench.lost("VERSIONS", "recreated");
    readAgain(bench, 40, { epoch: 9n, streamCreatedUnixNs: 7n, coveredSequence: 60n, heads });
    bench.caughtUp("VERSIONS", 40);
    bench.hello();
    expect(bench.status().detail).toContain("the checkpoint covers 60");
    bench.lost("CHECKPOINTS", "recreated");
    readAgain(bench, 40, { epoch: 4n, streamCreatedUnixNs: 7n, coveredSequence: 30n, heads });
    bench.caughtUp("VERSIONS", 40);
    expect(bench.push()).toMatchObject({ epoch: 4n, headVersion: 3n });
  });

  it("discards checkpoints whose stream was lost while it was reading them", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    const heads = [{ workload: "web-1", version: 3n, digest: fromHex(bodyDigest(A)) }];
    bench.lost("VERSIONS", "recreated");
    bench.wait(500);
    checkpoint(bench, { epoch: 9n, streamCreatedUnixNs: 7n, coveredSequence: 60n, heads });
    bench.lost("CHECKPOINTS", "recreated");
    readAgain(bench, 40, { epoch: 4n, streamCreatedUnixNs: 7n, coveredSequence: 30n, heads });
    bench.caughtUp("VERSIONS", 40);
    bench.hello();
    expect(bench.push()).toMatchObject({ epoch: 4n, headVersion: 3n });
  });

  it("keeps its state when CHECKPOINTS rolls back and nothing conflicts", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    bench.feed(withHead(9n));
    bench.effects = [];
    bench.lost("CHECKPOINTS", "went back");
    bench.wait(500);
    expect(bench.follows("VERSIONS")).toBe(true);
    expect(bench.all("follow")).toMatchObject([{ stream: "CHECKPOINTS" }]);
    bench.hello();
    expect(bench.push()).toMatchObject({ epoch: 9n, headVersion: 3n });
  });

  it("pushes nothing that was rendered before an operator accepted the state", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    const generation = GENERATION + 1n;
    bench.feed(accepted("rw", generation));
    bench.feed(withHead(9n));
    bench.hello();
    expect(bench.all("publish").filter(({ subject }) => subject.endsWith(".down"))).toHaveLength(1);
    expect(bench.status().detail).toContain("being re-rendered");
    const inputs = { ...inputsAt(1), generation };
    bench.feed(batch("rw", { epoch: 9n, inputs }));
    expect(bench.push()).toMatchObject({ epoch: 9n, headVersion: 3n });
  });

  it("re-reads the whole log on a record from an epoch whose start it has not seen", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    bench.effects = [];
    bench.feed(advance("rw", "web-1", undefined, { version: 4, policy: A }, { epoch: 6n }));
    expect(bench.follows("VERSIONS")).toBe(false);
    readAgain(bench, 40);
    expect(bench.all("follow").find(({ stream }) => stream === "VERSIONS")?.from).toBe("all");
    bench.feed(withHead(6n));
    bench.caughtUp("VERSIONS", 40);
    bench.hello();
    expect(bench.push()).toMatchObject({ epoch: 6n, headVersion: 3n });
  });

  it("retries finding the start of an epoch until a checkpoint covers it", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    const later = () =>
      bench.feed(advance("rw", "web-1", undefined, { version: 4, policy: A }, { epoch: 6n }));
    later();
    readAgain(bench, 40);
    later();
    bench.caughtUp("VERSIONS", 40);
    bench.effects = [];
    bench.wait(3000);
    expect(bench.follows("VERSIONS")).toBe(true);
    bench.wait(2000);
    expect(bench.follows("VERSIONS")).toBe(false);
    const heads = [{ workload: "web-1", version: 3n, digest: fromHex(bodyDigest(A)) }];
    readAgain(bench, 40, { epoch: 6n, streamCreatedUnixNs: 7n, coveredSequence: 30n, heads });
    bench.caughtUp("VERSIONS", 40);
    bench.hello();
    expect(bench.push()).toMatchObject({ epoch: 6n, headVersion: 3n });
  });
});
