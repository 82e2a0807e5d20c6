/** Groups the connections of a question by their verdicts, and says in words how many got each. */

import {
  type ConnectionQuery,
  type ConnectionVerdict,
  connectionVerdict,
  type FleetModel,
  hostRoute,
  laterVerdicts,
  ruleLabel,
} from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import type { Configuration } from "@ringwall/policy";
import { formatIdList } from "../text/id-list.ts";

/** What happens to one connection. `passes`: no rule allows it, but nothing blocks it. */
export type Outcome = "allowed" | "passes" | "masqueraded" | "uncertain" | "cut-off" | "denied";

/** `partial`: allowed only for some addresses, interfaces or ICMP types. `unknown`: see `problem`. */
export type GroupVerdict = Outcome | "partial" | "unknown";

/** A verdict that says when the end of a rule changes it. */
export interface TimedVerdict extends ConnectionVerdict {
  /** The deadline, and the verdict from then on. Absent if no deadline changes it. */
  readonly until?: string;
  readonly afterwards?: GroupVerdict;
}

/** A connection with its verdict, or with the reason why it has none. */
export interface EvaluatedConnection {
  readonly source: string;
  readonly destination: string;
  readonly target: string;
  readonly query?: ConnectionQuery;
  readonly verdict?: TimedVerdict;
  readonly problem?: string;
}

/** The connections that get the same verdict by the same rules. */
export interface VerdictGroup {
  readonly verdict: GroupVerdict;
  /** The number of pairs of a source and a destination. Not every source is paired with every destination. */
  readonly connections: number;
  readonly sources: readonly string[];
  readonly destinations: readonly string[];
  readonly target: string;
  /** The explanation of one of the connections. Absent if there is a `problem`. */
  readonly example?: TimedVerdict & Pick<ConnectionQuery, "from" | "to">;
  readonly problem?: string;
}

/** Text and the console explain this many groups, and only count the others. */
export const GROUPS_SHOWN = 20;

/** The verdicts in words, in the order in which answers list them. */
const WORDS: Readonly<Record<GroupVerdict, string>> = {
  denied: "denied",
  "cut-off": "cut off by a quarantine",
  uncertain: "denied but may pass",
  unknown: "unknown",
  passes: "not blocked although no rule allows it",
  masqueraded: "not blocked because of source NAT",
  partial: "allowed in part",
  allowed: "allowed",
};
const ORDER = Object.keys(WORDS);

export function outcomeOf({ allowed, by, mayPass, quarantinedHost }: ConnectionVerdict): Outcome {
  if (by === "rule") return "allowed";
  if (allowed) return by === "masquerade" ? "masqueraded" : "passes";
  if (mayPass) return "uncertain";
  return quarantinedHost === undefined ? "denied" : "cut-off";
}

function groupVerdictOf(verdict: ConnectionVerdict | undefined): GroupVerdict {
  if (verdict === undefined) return "unknown";
  const { by, uncovered, outbound, interfaces, onlyTypes } = verdict;
  const isLimited = uncovered.length > 0 || outbound?.uncovered.length || interfaces || onlyTypes;
  return by === "rule" && isLimited ? "partial" : outcomeOf(verdict);
}

/** Explains a connection, and until when its verdict holds. Throws ExplainError. */
export function timedVerdict(
  configuration: Configuration,
  model: FleetModel,
  query: ConnectionQuery,
): TimedVerdict {
  const verdict = connectionVerdict(configuration, model, query);
  const now = groupVerdictOf(verdict);
  const withNote = (note: string) => ({ ...verdict, notes: [note, ...verdict.notes] });
  let first: string | undefined;
  for (const later of laterVerdicts(configuration, model, query, verdict)) {
    const [until, afterwards] = [later.from, groupVerdictOf(later.verdict)];
    first ??= until;
    if (afterwards === now) continue;
    const note = `${WORDS[now]} until ${until}, then ${WORDS[afterwards]}`;
    return { ...withNote(note), until, afterwards };
  }
  return first === undefined ? verdict : withNote(`still ${WORDS[now]} after ${first}`);
}

function keyOf({ target, verdict, problem }: EvaluatedConnection): string {
  if (verdict === undefined) return `${target} ${problem}`;
  const ends = [verdict.outbound, { ...verdict, deniedBy: verdict.inboundDeniedBy }].map((end) => [
    end?.rules.map(ruleLabel),
    end?.deniedBy?.rule ? ruleLabel(end.deniedBy.rule) : end?.deniedBy?.closedBy,
  ]);
  const { by, mode, interfaces, onlyTypes, destination, addresses, gaps } = verdict;
  const gapKinds = [...new Set(gaps.map(({ kind }) => kind))];
  const rest = [
    by,
    mode,
    interfaces,
    onlyTypes,
    destination === null,
    addresses.length === 0,
    gapKinds,
    verdict.until,
    verdict.afterwards,
  ];
  return JSON.stringify([groupVerdictOf(verdict), target, ends, rest]);
}

/** Groups connections, with the least open verdict first. `explain` is asked for each group's example. */
export function groupVerdicts(
  connections: readonly EvaluatedConnection[],
  explain: (query: ConnectionQuery) => TimedVerdict,
): VerdictGroup[] {
  const keyed = connections.map((each) => ({ ...each, key: keyOf(each) }));
  const pairOf = (each: EvaluatedConnection) =>
    `${each.source}\n${each.destination}\n${each.target}`;
  // A workload is named with its address only if its addresses get different verdicts.
  const named = [...Map.groupBy(keyed, pairOf).values()].flatMap((same) =>
    same.every(({ key }) => key === same[0]?.key)
      ? same.slice(0, 1)
      : same.map((each) => ({
          ...each,
          source: withAddress(each.source, each.query?.from),
          destination: withAddress(each.destination, each.query?.to),
        })),
  );
  return [...Map.groupBy(named, ({ key }) => key).values()]
    .flatMap((members): VerdictGroup[] =>
      members.slice(0, 1).map(({ target, query, verdict, problem }) => ({
        verdict: groupVerdictOf(verdict),
        connections: members.length,
        sources: [...new Set(members.map(({ source }) => source))],
        destinations: [...new Set(members.map(({ destination }) => destination))],
        target,
        ...(query && verdict && { example: { from: query.from, to: query.to, ...explain(query) } }),
        ...(problem !== undefined && { problem }),
      })),
    )
    .sort(
      (a, b) =>
        ORDER.indexOf(a.verdict) - ORDER.indexOf(b.verdict) || b.connections - a.connections,
    );
}

function withAddress(name: string, asked = ""): string {
  return asked === name || hostRoute(asked) === undefined ? name : `${name} (${asked})`;
}

/** Counts the connections by verdict: `5 connections: 3 denied, 2 allowed`. */
export function summaryText(groups: readonly VerdictGroup[]): string {
  const sum = (some: readonly VerdictGroup[]) =>
    some.reduce((total, each) => total + each.connections, 0);
  const parts = [...Map.groupBy(groups, ({ verdict }) => verdict)];
  const total = sum(groups);
  const counts = parts.map(([verdict, some]) =>
    parts.length > 1
      ? `${sum(some)} ${WORDS[verdict]}`
      : `${total > 1 ? "all " : ""}${WORDS[verdict]}`,
  );
  return `${count(total, "connection")}: ${counts.join(", ")}`;
}

/** Describes a group: `2 denied: web-1, web-2 → db-1 5432/tcp`. */
export function groupTitle({
  verdict,
  connections,
  sources,
  destinations,
  target,
}: VerdictGroup): string {
  return `${connections} ${WORDS[verdict]}: ${formatIdList(sources)} → ${formatIdList(destinations)} ${target}`.trimEnd();
}

/** Names the connection that a group's example explains. Empty if the title already does. */
export function exampleText({ connections, sources, destinations, example }: VerdictGroup): string {
  if (example === undefined) return "";
  const { from, to } = example;
  if (connections === 1 && sources[0] === from && destinations[0] === to) return "";
  return `for example ${from} → ${to}`;
}
