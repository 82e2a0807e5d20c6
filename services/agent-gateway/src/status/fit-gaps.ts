import { guestGapSize, shortenGuestGaps, type WorkloadStatus } from "@ringwall/wire";
import { GAP_BYTES } from "../limits.ts";

/**
 * Cuts the gaps of the rows that have the most, so that no host can make a message too large for
 * NATS. A guest keeps its state, its reason and the kinds of its gaps.
 */
export function fitGaps(rows: WorkloadStatus[]): WorkloadStatus[] {
  const sized = rows
    .filter(({ guestGaps, foreignGuests }) => guestGaps.length + foreignGuests.length > 0)
    .map((row) => ({ row, size: guestGapSize([...row.guestGaps, ...row.foreignGuests]) }))
    .sort((a, b) => a.size - b.size);
  let room = GAP_BYTES;
  for (const { row, size } of sized) {
    room -= size;
    if (room >= 0) continue;
    row.guestGaps = shortenGuestGaps(row.guestGaps).map((gap) => ({ ...gap, workload: "" }));
    row.foreignGuests = [];
  }
  return rows;
}
