import { OperatorError } from "@ringwall/basics";
import type { StreamCut } from "../archive/format.ts";
import type { StreamCopy } from "./stream-copy.ts";

const DEADLINE_MS = 600_000;

/**
 * Chooses where each copy ends, so that the archive has everything that its records refer to.
 * `copies` must be in the order of `ARCHIVED_STREAMS`.
 *
 * A record is stored after the records that it refers to, so reading the ends in that order includes
 * them. A record is deleted after its replacement is stored, so the ends also include the
 * replacement of every record that was missed before the round. A round that misses a record itself
 * proves nothing, and is repeated. This relies on a leader reporting only a sequence that its replicas
 * have applied.
 */
export async function findCut(copies: readonly StreamCopy[]): Promise<StreamCut[]> {
  for (const deadlineMs = performance.now() + DEADLINE_MS; performance.now() < deadlineMs;) {
    for (const copy of copies) copy.forgetGaps();
    const starts = await Promise.all(
      copies.map(async (copy) => [copy, await copy.readFirstSequences()] as const),
    );
    const round: [StreamCopy, StreamCut][] = [];
    for (const [copy, firstSequences] of starts) {
      round.push([copy, { name: copy.name, ...(await copy.readEnd()), firstSequences }]);
    }
    for (const [copy, cut] of round) await copy.reach(cut.lastSequence);
    if (round.every(([copy, cut]) => copy.firstGap > cut.lastSequence))
      return round.map(([, cut]) => cut);
  }
  throw new OperatorError("transport", "the store changes faster than the backup can read it", {
    hint: "run the backup closer to NATS, or while the services are stopped",
  });
}
