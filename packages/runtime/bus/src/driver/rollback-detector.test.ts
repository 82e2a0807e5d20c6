import { describe, expect, it } from "vitest";
import { type DeliveredRecord, RollbackDetector } from "./rollback-detector.ts";

/** Checks `marks` against a stream whose messages are given as [sequence, subject, time]. */
function check(
  marks: readonly DeliveredRecord[],
  stored: readonly [number, string, number][],
  first = 1,
) {
  const trail = new RollbackDetector();
  for (const mark of marks) trail.add(mark);
  return trail.check(
    {
      timeAt: (sequence) => Promise.resolve(stored.find(([at]) => at === sequence)?.[2]),
      lastOf: (subject) => Promise.resolve(stored.findLast(([, name]) => name === subject)?.[0]),
    },
    first,
  );
}

const mark = (sequence: number, subject: string, expires = false): DeliveredRecord => ({
  sequence,
  subject,
  unixMs: sequence * 10,
  expires,
});

describe("the trail of a reader", () => {
  const read = [mark(1, "a"), mark(2, "b"), mark(3, "c")];

  it("passes when the newest record read is still at its sequence", async () => {
    expect(await check(read, [[3, "c", 30]])).toBeUndefined();
  });

  it("detects a different record at a sequence that was read", async () => {
    expect(await check(read, [[3, "x", 77]])).toContain("has changed since it was read");
  });

  it("accepts a missing record only if an unread record has superseded it", async () => {
    const moved: [number, string, number][] = [
      [2, "b", 20],
      [4, "c", 40],
    ];
    expect(await check(read, moved)).toBeUndefined();
    expect(await check(read, [[2, "b", 20]])).toContain("nothing has replaced it");
  });

  it("detects a restored stream that has grown past the reader's position", async () => {
    // b and c were written after the backup, so the restored stream never had them.
    const branch: [number, string, number][] = [
      [1, "a", 10],
      [4, "x", 99],
      [5, "y", 99],
    ];
    expect(await check(read, branch)).toContain("message 3 is gone");
  });

  it("doubts an older next record only if the last one read cannot be found", async () => {
    const trail = new RollbackDetector();
    trail.add({ ...mark(1, "a"), unixMs: 300_000 });
    const lastOf = () => Promise.resolve(2);
    await trail.check({ timeAt: () => Promise.resolve(300_000), lastOf }, 1);
    expect(trail.isDoubtful(1000)).toBe(false);
    await trail.check({ timeAt: () => Promise.resolve(undefined), lastOf }, 1);
    expect([trail.isDoubtful(1000), trail.isDoubtful(300_000)]).toEqual([true, false]);
  });

  it("tolerates trimmed and expired records", async () => {
    expect(await check(read, [[9, "z", 90]], 9)).toBeUndefined();
    const lease = [...read, mark(4, "lease", true)];
    expect(await check(lease, [[3, "c", 30]])).toBeUndefined();
  });
});
