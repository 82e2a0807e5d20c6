import { guestGapSize, shortenGuestGaps, type WorkloadStatus } from "@ringwall/wire";
import { GAP_BYTES } from "../limits.ts";

/** The largest encoded entry of source drops. */
const DROPS_BYTES = 160;

/**
 * Cuts the gaps of the rows that have the most, so that no host can make a message too large for
 * NATS. A guest keeps its state, its reason and the kinds of its gaps, and one entry of its drops.
 */
export function fitGuestGaps(rows: WorkloadStatus[]): WorkloadStatus[] {
  const sized = rows
    .map((row) => ({ row, size: sizeOf(row) }))
    .filter(({ size }) => size > 0)
    .sort((a, b) => a.size - b.size);
  let room = GAP_BYTES;
  for (const { row, size } of sized) {
    room -= size;
    if (room >= 0) continue;
    row.guestGaps = shortenGuestGaps(row.guestGaps).map((gap) => ({ ...gap, workload: "" }));
    row.foreignGuests = [];
    row.containerNotes = row.containerNotes.map((note) => ({ ...note, names: [] }));
    row.sourceDrops = row.sourceDrops
      .slice(0, 1)
      .map((drops) => ({ ...drops, workload: "", link: "", address: "" }));
  }
  return rows;
}

function sizeOf({ guestGaps, foreignGuests, sourceDrops, containerNotes }: WorkloadStatus): number {
  const notes = containerNotes.reduce((sum, { names }) => sum + names.join().length, 0);
  return guestGapSize([...guestGaps, ...foreignGuests]) + sourceDrops.length * DROPS_BYTES + notes;
}
