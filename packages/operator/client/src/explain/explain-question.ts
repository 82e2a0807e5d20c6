import { type AskedConnection, type ConnectionQuery, ExplainError } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  type Configuration,
  formatTargets,
  type PortRange,
  rangesOfEntries,
} from "@ringwall/policy";
import { Protocol, protocolHasPorts } from "@ringwall/wire";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import { isServiceName, parseAskedTarget, splitDestination } from "./connection-query.ts";
import { type OpenPorts, openPorts } from "./open-ports.ts";
import { connectionsOf, type KnownFleet, type Question } from "./question-connections.ts";
import { parseDestination, parseSource, SERVICE_PREFIX } from "./question-ends.ts";
import {
  type GroupVerdict,
  groupVerdicts,
  timedVerdict,
  type VerdictGroup,
} from "./verdict-groups.ts";

/** A question as typed. `target` may be empty, or a Service's name, and `to` may end with it after a colon. */
export interface QuestionText {
  readonly from: string;
  readonly to: string;
  readonly target: string;
  readonly interface?: string | undefined;
}

/** The answer to a question about one connection or many. */
export interface Explanation {
  readonly question: Question;
  /**
   * True if it has one port, and both ends name one workload, address or domain, unless the workloads that
   * share an address get different verdicts. There is one group then.
   */
  readonly isSingle: boolean;
  /** The verdict that all groups share, or `mixed`. */
  readonly verdict: GroupVerdict | "mixed";
  readonly groups: readonly VerdictGroup[];
  /** How the question was read, and caveats that concern all groups. */
  readonly notes: readonly string[];
  /** Set if the question names no port, unless it is about a service. */
  readonly open?: OpenPorts;
  /** The connections that a draft can allow. None if one of them stands for several ports. */
  readonly connections: readonly AskedConnection[];
}

/** Throws OperatorError, with a hint, for a question that is invalid or names something unknown. */
export function parseQuestion(fleet: FleetSnapshot, given: QuestionText): Question {
  const text = splitDestination(given);
  return {
    ...parsePorts(fleet.configuration, text.target.trim()),
    from: parseSource(fleet, text.from),
    to: parseDestination(fleet, text.to),
    interface: text.interface,
  };
}

function parsePorts(
  { services }: Configuration,
  text: string,
): Pick<Question, "target" | "ranges"> {
  if (text === "") return { target: undefined };
  if (!isServiceName(text)) return { target: parseAskedTarget(text) };
  const service = services.find(({ name }) => name === text);
  if (service === undefined) {
    throw new OperatorError("usage", `"${text}" is not a port, a protocol or a Service`, {
      hint: "write 5432/tcp, 53/udp or icmp; `ringwall get services` lists the Services",
    });
  }
  const ranges = rangesOfEntries(service.entries);
  const isOnePort = ranges.length === 1 && ranges.every(isSinglePort);
  return isOnePort
    ? { target: parseAskedTarget(formatTargets(ranges)) }
    : { target: undefined, ranges };
}

function isSinglePort({ protocol, start, end }: PortRange): boolean {
  return protocolHasPorts(protocol) && start === end;
}

/** Evaluates each connection that a question stands for. Throws OperatorError. */
export function explainQuestion(known: KnownFleet, text: QuestionText): Explanation {
  const { fleet, model } = known;
  const question = parseQuestion(fleet, text);
  const { from, to, target } = question;
  const listed = connectionsOf(known, question);
  const explain = (query: ConnectionQuery) => timedVerdict(fleet.configuration, model, query);
  const evaluated = listed.connections.map((each) => {
    if ("problem" in each) return each;
    try {
      const verdict = explain({ ...each.query, isVerdictOnly: true });
      if (!each.lacksCommonVersion || !verdict.allowed) return { ...each, verdict };
      const problem = `${each.source} and ${each.destination} have different IP versions, so they cannot connect`;
      return { ...each, problem };
    } catch (error) {
      if (!(error instanceof ExplainError)) throw error;
      return { ...each, problem: error.message };
    }
  });
  const groups = groupVerdicts(evaluated, explain);
  const connections = evaluated.filter((each) => "verdict" in each);
  const [first] = groups;
  if (first === undefined || connections.length === 0) {
    const message =
      first?.problem ?? "the prefix holds only the addresses of services; name one service";
    throw new OperatorError("usage", message);
  }
  const { classes = [] } = listed;
  const isEveryPort = classes.length > 0 && question.ranges === undefined;
  const hasRange = classes.some(
    ({ ranges }) =>
      ranges.length > 1 ||
      ranges.some(
        ({ protocol, start, end }) =>
          protocol === Protocol.ANY || (protocolHasPorts(protocol) && start < end),
      ),
  );
  const hidden = to.kind === "one" ? to.hiddenService : undefined;
  const isMixed = groups.some(({ verdict }) => verdict !== first.verdict);
  const isSingle = from.kind === "one" && to.kind === "one" && target !== undefined && !isMixed;
  return {
    question,
    isSingle,
    verdict: isMixed ? "mixed" : first.verdict,
    groups: isSingle ? [first] : groups,
    notes: [
      ...(target?.isTcpAssumed ? [`assuming TCP; for UDP, write ${target.traffic.port}/udp`] : []),
      ...(hidden
        ? [`${hidden} means the pod; for the service, write ${SERVICE_PREFIX}${hidden}`]
        : []),
      ...(connections.some((each) => each.lacksCommonVersion)
        ? ["the ends have different IP versions, so no rule would let them connect"]
        : []),
      ...listed.notes,
    ],
    ...(isEveryPort && { open: openPorts(groups, classes) }),
    connections: hasRange ? [] : connections.filter((each) => !each.lacksCommonVersion),
  };
}
