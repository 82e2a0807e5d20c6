import * as fc from "fast-check";
import { expect, it } from "vitest";
import { HeadTable, MAX_TOMBSTONES, TOMBSTONE_TTL_MS } from "./head-table.ts";
import { decodeHeads, encodeHeads } from "./version-records.ts";

const BODY = "a".repeat(64);

function storeAndLoad(table: HeadTable, nowUnixMs: number): HeadTable {
  const loaded = new HeadTable();
  for (const [id, head] of decodeHeads(encodeHeads(table.toEntries())))
    loaded.set(id, head, nowUnixMs, 1);
  loaded.raiseFloor(table.floor);
  return loaded;
}

it("forgets a tombstone after seven days, also if it was stored in between", () => {
  const table = new HeadTable();
  table.set("live", { version: 9, digest: BODY }, 1, 1);
  table.set("gone", { version: 4, digest: "" }, 1, 1);
  const loaded = storeAndLoad(table, TOMBSTONE_TTL_MS);
  expect(loaded.prune(TOMBSTONE_TTL_MS + 1)).toEqual([]);
  expect(loaded.prune(TOMBSTONE_TTL_MS + 2)).toEqual(["gone"]);
  expect([...loaded.heads.keys()]).toEqual(["live"]);
  expect(loaded.floor).toBe(4);
});

it("forgets the earliest removals beyond the limit, and no workload that has returned", () => {
  const table = new HeadTable();
  table.set("old", { version: 1, digest: BODY }, 1, 1);
  for (let at = 0; at <= MAX_TOMBSTONES; at += 1)
    table.set(`pod-${at}`, { version: 2, digest: "" }, 1, 1);
  table.set("pod-0", { version: 3, digest: BODY }, 1, 1);
  table.set("old", { version: 1, digest: "" }, 1, 1);
  expect(storeAndLoad(table, 1).prune(1)).toEqual(["pod-1"]);
});

it("covers every version that a workload ever had with its head or the floor", async () => {
  const step = fc.record({
    id: fc.constantFrom("a", "b", "c", "d"),
    action: fc.constantFrom("advance", "remove", "store"),
    thenMs: fc.constantFrom(1, TOMBSTONE_TTL_MS / 2),
  });
  await fc.assert(
    fc.property(fc.array(step, { size: "large" }), (steps) => {
      let table = new HeadTable();
      let nowMs = 1;
      const highest = new Map<string, number>();
      for (const { id, action, thenMs } of steps) {
        const head = table.heads.get(id);
        if (action === "store") table = storeAndLoad(table, nowMs);
        if (action === "remove" && head?.digest) table.set(id, { ...head, digest: "" }, nowMs, 1);
        if (action === "advance") {
          const version = (head?.version ?? table.floor) + 1;
          expect(version).toBeGreaterThan(highest.get(id) ?? 0);
          highest.set(id, version);
          table.set(id, { version, digest: BODY }, nowMs, 1);
        }
        nowMs += thenMs;
        table.prune(nowMs);
      }
    }),
  );
});
