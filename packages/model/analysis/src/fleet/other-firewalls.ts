import { coveringRanges } from "./exempt-traffic.ts";
import { exemptRanges } from "./fleet-model.ts";
import { type Decide, endsOf, type Question } from "./question.ts";
import { type ConnectionVerdict, withGap } from "./verdict.ts";

/** Adds a gap to a connection that passes Ringwall, if its destination reports that another firewall drops it. */
export function withOtherFirewalls(question: Question, decide: Decide): ConnectionVerdict {
  const verdict = decide(question);
  const { source, destination } = endsOf(question, verdict);
  if (!verdict.allowed || source === destination) return verdict;
  const dropping = question.fleet
    .otherFirewalls(destination)
    .filter((entry) => coveringRanges(exemptRanges([entry]), question, "destination").length > 0);
  if (dropping.length === 0) return verdict;
  const chains = [...new Set(dropping.map(({ where }) => where))].join(", ");
  const message =
    `another firewall on ${destination} drops this traffic (${chains}); ` +
    "allow it there too, and run `ringwall doctor --host` on that host to check";
  return withGap(verdict, { kind: "other-firewall", workload: destination, message });
}
