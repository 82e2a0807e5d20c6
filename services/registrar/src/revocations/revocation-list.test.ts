import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { journalFolder, serviceContext } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { SimBus } from "@ringwall/testkit";
import { Presence, WorkloadRecordSchema } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { createRegistrar } from "../registrar.ts";
import { type StoredWorkload, storedWorkload } from "../registry/stored-workload.ts";
import { RevocationList } from "./revocation-list.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "ringwall-revocations-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function startAt(wallMs: number, place = directory): RevocationList {
  const env = { names: names(), instance: "a", environment: "prod" };
  const context = serviceContext(env, {}, () => ({ wallMs, monotonicMs: 0, random: () => 0 }));
  const list = new RevocationList(context, journalFolder({ options: { revocationsDir: place } }));
  list.start();
  list.save();
  return list;
}

/** web-1 at a revision, written at `revision` seconds. Without keys it is revoked. */
function host(revision: number, ...keys: string[]): StoredWorkload {
  const presence = keys.length === 0 ? Presence.EXPIRED : Presence.LIVE;
  const fields = { id: "web-1", keys, presence, leased: true, timeUnixMs: BigInt(revision * 1000) };
  return storedWorkload(create(WorkloadRecordSchema, fields), revision, new Uint8Array());
}

/** Feeds consecutive records of one copy of the store. */
function feed(list: RevocationList, ...records: StoredWorkload[]): void {
  for (const [index, after] of records.entries()) {
    const before = records[index - 1];
    list.changed({ id: "web-1", partition: 0, before, after, sequence: after.sequence });
    list.save();
  }
}

function watch(list: RevocationList, untilMs: number): void {
  list.markWatched(untilMs);
  list.save();
}

function revokeToken(list: RevocationList, key: string): void {
  list.addToken(key);
  list.save();
}

/** Makes the journal unusable, also for root. Returns a function that undoes this. */
function breakFile(): () => void {
  const file = join(directory, "revocations.jsonl");
  renameSync(file, `${file}.aside`);
  mkdirSync(file);
  return () => {
    rmSync(file, { recursive: true });
    renameSync(`${file}.aside`, file);
  };
}

describe("the revocation list", () => {
  it.each([
    ["a revoked key", [host(1, "A"), host(2)], host(1, "A"), true],
    ["a key that the revoked one replaced", [host(2, "B"), host(3)], host(1, "A"), true],
    ["the key of a later join", [host(1, "A"), host(2)], host(3, "B"), false],
    ["a key that was admitted again", [host(1, "A"), host(2), host(3, "A")], host(3, "A"), false],
    ["a host that expired without a key", [host(1), host(2)], host(3, "A"), false],
  ])("decides after a restart whether to revoke %s", (_title, history, restored, isRevoked) => {
    feed(startAt(0), ...history);
    const restarted = startAt(10_000);
    feed(restarted, restored);
    expect(restarted.isUndoneBy(restored)).toBe(isRevoked);
  });

  it("knows the periods in which it did not watch the registry", () => {
    watch(startAt(1000), 5000);
    const list = startAt(60_000);
    const watched = [500, 5000, 30_000, 61_000].map((timeMs) => list.wasWatching(timeMs, timeMs));
    expect(watched).toEqual([false, true, false, true]);
    expect(list.wasWatching(1000, 5000)).toBe(true);
    // Both ends were watched, but another registrar may have revoked a host in between.
    expect(list.wasWatching(5000, 61_000)).toBe(false);
  });

  it("takes no outage for watched after the clock was set back", () => {
    watch(startAt(1000), 300_000);
    const list = startAt(60_000);
    expect(list.wasWatching(30_000, 50_000)).toBe(false);
    watch(list, 300_000);
    watch(list, 70_000);
    expect(startAt(400_000).wasWatching(100_000, 200_000)).toBe(false);
  });

  it("keeps the readable entries of a damaged journal, and begins its coverage again", () => {
    const first = startAt(1000);
    first.addToken("T");
    watch(first, 5000);
    appendFileSync(join(directory, "revocations.jsonl"), '\n{"kind":"revo');
    expect(startAt(60_000).hasToken("T")).toBe(true);
    watch(startAt(60_000), 65_000);
    const list = startAt(90_000);
    expect([list.wasWatching(1000, 5000), list.wasWatching(60_000, 65_000)]).toEqual([false, true]);
  });

  it("reports a failed write, and repeats it with the next revocation", () => {
    const list = startAt(1000);
    revokeToken(list, "T1");
    const repair = breakFile();
    revokeToken(list, "T2");
    expect(list.journal.problem).toContain("revocations.jsonl");
    repair();
    revokeToken(list, "T3");
    expect(list.journal.problem).toBeUndefined();
    const restarted = startAt(60_000);
    expect(["T1", "T2", "T3"].filter((key) => !restarted.hasToken(key))).toEqual([]);
  });

  it("does not claim to have watched a period whose revocation it could not write", () => {
    const list = startAt(1000);
    watch(list, 5000);
    const repair = breakFile();
    revokeToken(list, "T");
    watch(list, 20_000);
    repair();
    const restarted = startAt(60_000);
    const watched = [5000, 20_000].map((untilMs) => restarted.wasWatching(1000, untilMs));
    expect(watched).toEqual([true, false]);
  });

  it("applies a journal that becomes readable after the start", () => {
    feed(startAt(1000), host(1, "A"), host(2));
    const repair = breakFile();
    const list = startAt(60_000);
    repair();
    list.journal.retryNow();
    expect(list.save()).toBe(true);
    expect(list.hasKey("web-1", "A")).toBe(true);
  });

  it("keeps the format that every release reads and writes", () => {
    const [file, untilFile] = [
      join(directory, "revocations.jsonl"),
      join(directory, "revocations.until"),
    ];
    const stored = `
{"kind":"gap","fromMs":0,"toMs":1000}
{"kind":"revoked","workload":"web-1","keys":["A","B"],"revision":2,"timeMs":2000}
{"kind":"readmitted","workload":"web-1","keys":["A"]}
{"kind":"revoked","workload":"web-1","keys":["A"],"revision":4,"timeMs":4000}
{"kind":"readmitted","workload":"web-1","keys":["A"]}
{"kind":"token-revoked","key":"T1"}`;
    writeFileSync(file, stored);
    writeFileSync(untilFile, "6000");
    const list = startAt(60_000);
    expect(["A", "B"].map((key) => list.hasKey("web-1", key))).toEqual([false, true]);
    expect([list.hasToken("T1"), list.wasWatching(1000, 6000)]).toEqual([true, true]);
    revokeToken(list, "T2");
    watch(list, 70_000);
    expect(readFileSync(file, "utf8")).toBe(`${stored}
{"kind":"gap","fromMs":6000,"toMs":60000}
{"kind":"token-revoked","key":"T2"}`);
    expect(Number(readFileSync(untilFile, "utf8"))).toBe(71_000);
  });

  it("makes the registrar report a journal that it cannot write, and try again as it stops", () => {
    startAt(0);
    const repair = breakFile();
    const bus = new SimBus({ seed: 1 });
    const journals = journalFolder({ options: { revocationsDir: directory } });
    const env = { names: bus.names, instance: "a", environment: "prod", options: {}, journals };
    const registrar = createRegistrar(env);
    const actor = bus.spawn("a", { create: () => registrar });
    bus.run(1000);
    expect(registrar.status().journalProblem).toContain("revocations.jsonl");
    repair();
    actor.stop();
    bus.run(1000);
    expect(registrar.status().journalProblem).toBe("");
  });

  it("works in memory when the directory cannot be written", () => {
    appendFileSync(join(directory, "file"), "");
    const list = startAt(0, join(directory, "file"));
    feed(list, host(1, "A"), host(2));
    expect(list.hasKey("web-1", "A")).toBe(true);
  });
});
