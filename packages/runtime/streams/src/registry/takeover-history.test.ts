import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { PartitionOwnerSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { names } from "../names.ts";
import { writeChain } from "./takeover-chain.ts";
import { TakeoverHistory } from "./takeover-history.ts";

/**
 * Builds a partition's OWNER record at `place`, with earlier `claims`. Each is [revision, Unix ms].
 */
function owner(partition: number, place: [number, number], ...claims: [number, number][]) {
  const value = create(PartitionOwnerSchema, {
    claims: claims.map(([revision, timeUnixMs]) => ({
      revision: BigInt(revision),
      timeUnixMs: BigInt(timeUnixMs),
    })),
  });
  return {
    subject: `$KV.rw-REGISTRY.w.${partition}.OWNER`,
    sequence: place[0],
    timeUnixMs: place[1],
    payload: toBinary(PartitionOwnerSchema, value),
    headers: {},
  };
}

function named(registryRevision: number, registryTimeUnixMs: number) {
  return {
    registryRevision: BigInt(registryRevision),
    registryTimeUnixMs: BigInt(registryTimeUnixMs),
  };
}

describe("a REGISTRY position of an older release, which names no takeover", () => {
  const claims = new TakeoverHistory(names());
  claims.add(owner(0, [40, 90_000.7], [5, 1000], [24, 60_000]));
  claims.add(owner(1, [7, 2000]));

  it.each([
    ["between two take-overs", 10, 30_000],
    ["at a take-over", 24, 60_000],
    ["before all of them", 2, 500],
    ["behind all of them", 50, 95_000],
    ["stored a little before what is in front of it, by another clock", 25, 59_900],
    ["of which no time is known", 30, 0],
  ])("is consistent: %s", (_what, revision, time) => {
    expect(claims.isOutOfOrder(named(revision, time))).toBe(false);
  });

  it.each([
    ["stored before what is in front of it: the log went back and grew again", 38, 7000],
    ["at a take-over of another time", 24, 7000],
    ["stored after what is behind it", 23, 70_000],
    ["stored after what is behind all that is known", 3, 5000],
  ])("is contradicted: %s", (_what, revision, time) => {
    expect(claims.isOutOfOrder(named(revision, time))).toBe(true);
  });

  it("ignores the claims of an unreadable record, and all claims after clear()", () => {
    const few = new TakeoverHistory(names());
    few.add(owner(0, [40, 90_000], [24, 60_000]));
    few.add({ ...owner(0, [40, 90_000]), payload: Uint8Array.of(0xff) });
    expect(few.isOutOfOrder(named(38, 7000))).toBe(false);
    expect(few.isOutOfOrder(named(41, 7000))).toBe(true);
    few.clear();
    expect(few.isOutOfOrder(named(41, 7000))).toBe(false);
  });
});

describe("a REGISTRY position that names its takeover", () => {
  /** An OWNER record at `revision` whose chain has these revisions. Each id is ten times that. */
  function chained(partition: number, revision: number, chain: number[], timeUnixMs = 60_000) {
    const links = chain.map((each) => ({ revision: each, id: 10 * each }));
    const claims = chain.map((each) => ({
      revision: BigInt(each),
      timeUnixMs: BigInt(timeUnixMs),
    }));
    const value = create(PartitionOwnerSchema, { ...writeChain(links), claims });
    const payload = toBinary(PartitionOwnerSchema, value);
    return { ...owner(partition, [revision, timeUnixMs]), payload };
  }

  function after(partition: number, takenAt: number, revision: number, timeUnixMs: number) {
    const registryTakeover = { partition, revision: BigInt(takenAt), id: 10 * takenAt };
    return { ...named(revision, timeUnixMs), registryTakeover };
  }

  function historyOf(...records: StoredRecord[]): TakeoverHistory {
    const history = new TakeoverHistory(names());
    for (const record of records) history.add(record);
    return history;
  }

  const history = historyOf(chained(0, 40, [1, 20]), chained(1, 21, [2, 21]));

  it.each([
    ["that is in the chain", 1, 2, 10, 50, "kept"],
    ["that is the last one", 1, 21, 45, 50, "kept"],
    ["that is not the last before it", 1, 2, 25, 50, "lost"],
    ["that its partition's chain lacks", 0, 30, 35, 0, "lost"],
    ["that the stream has grown past", 1, 30, 35, 50, "lost"],
    ["that the reader has not reached", 1, 30, 35, 29, "unread"],
  ])(
    "is decided without a clock: one %s",
    (_what, partition, takenAt, revision, readUpTo, verdict) => {
      for (const timeUnixMs of [0, 1000, 60_000, 900_000]) {
        expect(history.verify(after(partition, takenAt, revision, timeUnixMs), readUpTo)).toBe(
          verdict,
        );
      }
    },
  );

  it("is lost if the takeover at its revision has another id", () => {
    const registryTakeover = { partition: 1, revision: 21n, id: 7 };
    expect(history.verify({ ...named(30, 60_000), registryTakeover }, 50)).toBe("lost");
  });

  it("is decided by time once an older registrar has dropped a chain", () => {
    const mixed = historyOf(chained(0, 2, [2], 1000), owner(1, [20, 60_000]));
    expect(mixed.latest).toBeUndefined();
    expect(mixed.verify(after(0, 2, 10, 7000), 50)).toBe("kept");
    expect(mixed.verify(after(0, 2, 25, 7000), 50)).toBe("lost");
    mixed.add(chained(0, 30, [2, 30]));
    expect(mixed.latest).toMatchObject({ partition: 0, revision: 30n, id: 300 });
  });

  it("is lost before a full chain only if it is dated after most of that chain", () => {
    const revisions = Array.from({ length: 100 }, (_, at) => 1 + 10 * at);
    const long = chained(0, 1000, revisions);
    const value = fromBinary(PartitionOwnerSchema, long.payload);
    for (const claim of value.claims) claim.timeUnixMs = 1000n * claim.revision;
    const trimmed = historyOf({ ...long, payload: toBinary(PartitionOwnerSchema, value) });
    expect(trimmed.verify(after(0, 11, 15, 200_000), 1000)).toBe("kept");
    expect(trimmed.verify(after(0, 11, 15, 900_000), 1000)).toBe("lost");
  });
});
