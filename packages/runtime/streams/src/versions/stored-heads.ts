/** A partition's heads and its floor, as a checkpoint or the start of an epoch lists them. */
import { type HeadTable, MAX_TOMBSTONES } from "./head-table.ts";
import type { HeadState } from "./version-records.ts";

/** The floor is listed as a tombstone of this id, which no workload can have. */
const FLOOR_ID = "*";

export function listHeads(table: HeadTable): [string, HeadState][] {
  const entries = table.toEntries();
  if (table.floor > 0) entries.unshift([FLOOR_ID, { version: table.floor, digest: "" }]);
  return entries;
}

/** Adds entries of `listHeads` to a table. The other arguments are those of `HeadTable.set`. */
export function loadHeads(
  table: HeadTable,
  entries: Iterable<readonly [string, HeadState]>,
  nowUnixMs: number,
  sequence: number,
): void {
  for (const [workload, head] of entries) {
    if (workload === FLOOR_ID) table.raiseFloor(head.version);
    else table.set(workload, head, nowUnixMs, sequence);
  }
}

/** True if a list has more tombstones than a table keeps. Releases before 0.4.0 stored every one. */
export function exceedsTombstoneLimit(tombstones: number): boolean {
  // One may be the floor.
  return tombstones > MAX_TOMBSTONES + 1;
}
