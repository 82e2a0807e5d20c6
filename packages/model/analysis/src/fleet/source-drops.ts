import { describeSourceDrops, SourceDropKind } from "@ringwall/wire";
import type { Question } from "./question.ts";
import { type ConnectionVerdict, withGap, withNote } from "./verdict.ts";

/**
 * Adds what the source checks have dropped for either end. Only packets with a guest's own address can
 * belong to this connection, so only those make a gap.
 */
export function withSourceDrops(
  { fleet, from, to }: Question,
  verdict: ConnectionVerdict,
): ConnectionVerdict {
  let result = verdict;
  for (const workload of new Set([from, to].map((end) => fleet.recordOf(end)?.id ?? end))) {
    const host = fleet.hosts.get(workload);
    if (host === undefined) continue;
    for (const drops of fleet.statuses.get(workload)?.sourceDrops ?? []) {
      const message = `for ${workload}, ${host} has ${describeSourceDrops(drops)}`;
      result =
        verdict.allowed && drops.kind === SourceDropKind.UNEXPECTED_LINK
          ? withGap(result, { kind: "source-check", workload, message: `it may fail: ${message}` })
          : withNote(result, message);
    }
  }
  return result;
}
