import type { ServerReport } from "./gen/ringwall/v1/status_pb.ts";

/** True if the report shows that a majority of the servers accepts changes. */
export function hasQuorum({ quorum }: ServerReport): boolean {
  return quorum === "ok" || quorum === "at-risk";
}

/** Returns a sentence for each fault and one about the quorum, or none if the servers are healthy. */
export function serverProblemLines(report: ServerReport): string[] {
  const details = report.problems.map(({ detail }) => detail);
  if (details.length === 0 && hasQuorum(report)) return [];
  return report.quorum === "ok" ? details : [...details, report.summary];
}
