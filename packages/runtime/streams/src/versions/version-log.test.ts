import { create } from "@bufbuild/protobuf";
import { InputsSchema, VersionRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { VersionLog } from "./version-log.ts";
import { buildEpochRecords, decodeHeads, encodeHeads } from "./version-records.ts";

const BODY = "a".repeat(64);

const at = (revision: number) =>
  create(InputsSchema, { generation: 1n, configSequence: 1n, registryRevision: BigInt(revision) });

function logWith(...workloads: string[]): VersionLog {
  const log = new VersionLog();
  const heads = workloads.map((id) => [id, { version: 1, digest: BODY }] as const);
  for (const { record } of buildEpochRecords(1n, "new", heads, at(1)))
    log.fold(record, { sequence: 1, timeUnixMs: 1 });
  return log;
}

function add(log: VersionLog, revision: number, batch: object) {
  const value = { epoch: 1n, inputs: at(revision), ...batch };
  const { record } = create(VersionRecordSchema, { record: { case: "batch", value } });
  return log.fold(record, { sequence: log.lastSequence + 1, timeUnixMs: 1 });
}

/** Returns the state that a reader has after it has started from a checkpoint. */
function restored(log: VersionLog): VersionLog {
  const parts = [decodeHeads(encodeHeads(log.headsToStore()))];
  const next = new VersionLog();
  const { epoch, inputs, lastSequence: coveredSequence } = log;
  Array.from(next.restore({ epoch, coveredSequence, inputs, parts, timeUnixMs: 1 }));
  return next;
}

it("counts inputs as reached only by the workloads that do not wait", () => {
  const log = logWith("web", "db");
  add(log, 2, { waiting: ["db"] });
  add(log, 3, { waiting: ["new"] });
  expect(["web", "db", "new"].map((id) => log.reachedBy(id))).toEqual([at(3), at(1), at(2)]);
  expect(log.reached).toEqual(at(1));
  const advances = [{ workload: "db", fromVersion: 1n, toVersion: 2n }];
  expect(add(log, 4, { steps: [{ advances }] })?.late).toEqual(new Map([["db", at(1)]]));
  expect(log.reached).toEqual(at(2));
  add(log, 5, { accepted: ["new"] });
  expect(log.reached).toEqual(at(5));
});

it("knows no inputs of a refused workload that begins to wait", () => {
  const log = logWith("web");
  add(log, 2, { refused: [{ workload: "web", reason: "too long" }] });
  add(log, 3, { waiting: ["web"] });
  expect([log.reachedBy("web"), log.reached]).toEqual([undefined, undefined]);
});

it("keeps refused and waiting workloads in a checkpoint, also those without a version", () => {
  const log = logWith("web", "db", "api");
  const refused = ["web", "huge"].map((workload) => ({ workload, reason: "too long" }));
  add(log, 2, { refused, waiting: ["db", "new"] });
  const started = restored(log);
  expect(started.refused).toEqual(log.refused);
  expect([...started.waiting.keys()]).toEqual(["db", "new"]);
  expect([...started.heads.keys()]).toEqual(["web", "db", "api"]);
  expect(["api", "db"].map((id) => started.reachedBy(id))).toEqual([at(2), undefined]);
});

it("vouches for no head that it stores in the middle of a batch", () => {
  const log = logWith("web", "db");
  add(log, 2, { more: true });
  expect(log.reachedBy("web")).toEqual(at(1));
  expect([...restored(log).waiting.keys()]).toEqual(["web", "db"]);
});
