import { type AskedConnection, connectionVerdict, ExplainError } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import type { FleetSnapshot } from "../fleet.ts";
import { parseAskedTarget } from "./connection-query.ts";
import { connectionsOf, type KnownFleet, type Question } from "./question-connections.ts";
import { parseDestination, parseSource, SERVICE_PREFIX } from "./question-ends.ts";
import { type GroupVerdict, groupVerdicts, type VerdictGroup } from "./verdict-groups.ts";

/** A question as typed. `target` may be empty for a service. */
export interface QuestionText {
  readonly from: string;
  readonly to: string;
  readonly target: string;
  readonly interface?: string | undefined;
}

/** The answer to a question about one connection or many. */
export interface Explanation {
  readonly question: Question;
  /** True if both ends name one workload, address or domain. There is one group then. */
  readonly isSingle: boolean;
  /** The verdict that all groups share, or `mixed`. */
  readonly verdict: GroupVerdict | "mixed";
  readonly groups: readonly VerdictGroup[];
  /** How the question was read, and caveats that concern all groups. */
  readonly notes: readonly string[];
  /** Every connection that has a verdict. */
  readonly connections: readonly AskedConnection[];
}

/** Throws OperatorError, with a hint, for a question that is invalid or names something unknown. */
export function parseQuestion(fleet: FleetSnapshot, text: QuestionText): Question {
  return {
    target: text.target.trim() === "" ? undefined : parseAskedTarget(text.target),
    from: parseSource(fleet, text.from),
    to: parseDestination(fleet, text.to),
    interface: text.interface,
  };
}

/** Evaluates each connection that a question stands for. Throws OperatorError. */
export function explainQuestion(known: KnownFleet, text: QuestionText): Explanation {
  const { fleet, model } = known;
  const question = parseQuestion(fleet, text);
  const { from, to, target } = question;
  const listed = connectionsOf(known, question);
  const evaluated = listed.connections.map((each) => {
    if ("problem" in each) return each;
    try {
      return { ...each, verdict: connectionVerdict(fleet.configuration, model, each.query) };
    } catch (error) {
      if (!(error instanceof ExplainError)) throw error;
      return { ...each, problem: error.message };
    }
  });
  const groups = groupVerdicts(evaluated);
  const connections = evaluated.filter((each) => "verdict" in each);
  const [first] = groups;
  if (first === undefined || connections.length === 0) {
    const message =
      first?.problem ?? "the prefix holds only the addresses of services; name one service";
    throw new OperatorError("usage", message);
  }
  const hidden = to.kind === "one" ? to.hiddenService : undefined;
  return {
    question,
    isSingle: from.kind === "one" && to.kind === "one",
    verdict: groups.every(({ verdict }) => verdict === first.verdict) ? first.verdict : "mixed",
    groups,
    notes: [
      ...(target?.isTcpAssumed ? [`assuming TCP; for UDP, write ${target.traffic.port}/udp`] : []),
      ...(hidden
        ? [`${hidden} means the pod; for the service, write ${SERVICE_PREFIX}${hidden}`]
        : []),
      ...listed.notes,
    ],
    connections,
  };
}
