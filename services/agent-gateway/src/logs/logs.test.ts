import { createHash } from "node:crypto";
import { clone, create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { bodyDigest } from "@ringwall/rendered";
import { AgentState, fromHex, VersionCheckpointSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Bench, claim } from "../testing/bench.ts";
import { advance, body, commit, epoch, inputsAt, registered, stored } from "../testing/records.ts";

const A = body("10.0.0.1/32");
const B = body("10.0.0.2/32");

type Init = MessageInitShape<typeof VersionCheckpointSchema>;

/** Feeds a single-part checkpoint. `damage` corrupts its digest. */
function checkpoint(bench: Bench, slot: string, init: Init, damage = false): void {
  const part = create(VersionCheckpointSchema, {
    epoch: 5n,
    streamCreatedUnixNs: 7n,
    coveredSequence: 40n,
    inputs: inputsAt(1),
    count: 1,
    heads: [{ workload: "web-1", version: 9n, digest: fromHex(bodyDigest(A)) }],
    ...init,
  });
  const last = clone(VersionCheckpointSchema, part);
  const digest = createHash("sha256").update(toBinary(VersionCheckpointSchema, part)).digest();
  last.totalDigest = damage ? new Uint8Array(32) : new Uint8Array(digest);
  bench.record("CHECKPOINTS", {
    subject: bench.names.checkpoint("version", slot === "a" ? "a" : "b", 0),
    payload: toBinary(VersionCheckpointSchema, last),
  });
}

function started(): Bench {
  const bench = new Bench();
  bench.step({ kind: "start" });
  bench.feed(commit("rw", 1));
  bench.feed(registered("rw", "web-1"));
  for (const entry of [...stored("rw", A), ...stored("rw", B)]) bench.feed(entry);
  return bench;
}

describe("a gateway that starts from checkpoints", () => {
  it("knows heads that were trimmed from the log", () => {
    const bench = started();
    checkpoint(bench, "a", {});
    bench.read(60);
    const follow = bench.all("follow").find(({ stream }) => stream === "VERSIONS");
    expect(follow?.from).toBe(41);
    bench.hello("web-1", claim(A, 9, 5n));
    expect(bench.state()).toBe(AgentState.SYNCED);
  });

  it("uses the newer of two checkpoints, or the older if the newer is corrupt", () => {
    for (const damaged of [false, true]) {
      const bench = started();
      checkpoint(bench, "a", {});
      const heads = [{ workload: "web-1", version: 12n, digest: fromHex(bodyDigest(B)) }];
      checkpoint(bench, "b", { coveredSequence: 50n, heads }, damaged);
      bench.read(60);
      bench.hello();
      expect(bench.push().headVersion).toBe(damaged ? 9n : 12n);
    }
  });

  it.each([
    ["was recreated", { streamCreatedUnixNs: 6n }, 60, "recreated after the checkpoint"],
    ["has gone back", {}, 30, "ends at 30, the checkpoint covers 40"],
  ])("pushes nothing from a log that %s until a higher epoch begins", (_name, init, last, why) => {
    const bench = started();
    checkpoint(bench, "a", init);
    bench.read(last);
    bench.hello();
    expect(bench.pushes()).toEqual([]);
    expect(bench.status().detail).toContain(why);
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: B }, { epoch: 5n }));
    expect(bench.pushes()).toEqual([]);
    const heads = [{ workload: "web-1", version: 9n, digest: fromHex(bodyDigest(A)) }];
    bench.feed(epoch("rw", 6n, { heads, inputs: inputsAt(1) }));
    expect(bench.push()).toMatchObject({ epoch: 6n, headVersion: 9n });
  });
});

describe("a gateway whose log is lost while it runs", () => {
  it("pushes nothing until the version keeper starts a new epoch", () => {
    const bench = Bench.ready();
    for (const entry of stored("rw", A)) bench.feed(entry);
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: A }));
    bench.lost("VERSIONS", "recreated");
    bench.wait(500);
    bench.readVersions({ createdUnixNs: 8n });
    bench.caughtUp("VERSIONS", 0);
    bench.hello();
    expect(bench.pushes()).toEqual([]);
    const heads = [{ workload: "web-1", version: 1n, digest: fromHex(bodyDigest(A)) }];
    bench.feed(epoch("rw", 2n, { heads, inputs: inputsAt(1) }));
    expect(bench.push()).toMatchObject({ epoch: 2n, headVersion: 1n });
  });

  it.each([
    ["came back", { createdUnixNs: 8n, lastSequence: 9 }],
    ["went back", { createdUnixNs: 7n, lastSequence: 8 }],
  ])("re-reads VERSIONS if the stream %s during the read", (_what, now) => {
    const bench = new Bench();
    bench.step({ kind: "start" });
    bench.readVersions({ lastSequence: 9 });
    const before = bench.all("follow").length;
    bench.info = { ...bench.info, ...now };
    bench.caughtUp("VERSIONS", 9);
    bench.wait(500);
    const again = bench.all("follow").slice(before);
    expect(again.map(({ stream }) => stream)).toContain("CHECKPOINTS");
  });

  it("takes the versions that were trimmed before it read them from a checkpoint", () => {
    const bench = Bench.ready();
    for (const entry of [...stored("rw", A), ...stored("rw", B)]) bench.feed(entry);
    bench.feed(advance("rw", "web-1", undefined, { version: 1, policy: B }));
    const later = epoch("rw", 1n, { inputs: inputsAt(1) });
    bench.record("VERSIONS", { ...later, sequence: 41 });
    bench.wait(500);
    checkpoint(bench, "a", { epoch: 1n });
    bench.readVersions({ lastSequence: 41 });
    bench.caughtUp("VERSIONS", 41);
    bench.hello();
    expect(bench.push()).toMatchObject({ headVersion: 9n });
  });

  it("does not re-read an unchanged VERSIONS stream", () => {
    const bench = new Bench();
    bench.step({ kind: "start" });
    bench.read(9);
    const before = bench.all("follow").length;
    bench.wait(500);
    expect(bench.all("follow")).toHaveLength(before);
  });

  it("refuses to serve a control plane of another environment", () => {
    const bench = new Bench();
    bench.step({ kind: "start" });
    bench.read();
    const { hello } = bench.names.agent("KEY", "web-1");
    expect(bench.hears(hello, "group")).toBe(true);
    bench.feed(commit("rw", 1, "staging"));
    expect(bench.hears(hello, "group")).toBe(false);
    expect(bench.all("ready").at(-1)?.reason).toContain('serves environment "staging"');
  });
});
