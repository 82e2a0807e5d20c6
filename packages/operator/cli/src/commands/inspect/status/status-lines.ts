import { groupBy } from "@ringwall/basics";
import {
  formatIdList,
  STATUS_ISSUE_KINDS,
  type StatusIssue,
  type StatusIssueKind,
} from "@ringwall/client";
import type { Paint } from "../../../output/paint.ts";

/** A line of `ringwall status`. A line without a title continues the one before it. */
export type StatusLine = readonly [title: string, text: string];

/** The kinds that `status` shows as part of its lines about the servers and the configuration. */
type ShownElsewhere = "held" | "server" | "server-unchecked";

const TITLES: Readonly<Record<Exclude<StatusIssueKind, ShownElsewhere>, string>> = {
  waiting: "confirmation",
  service: "services",
  offline: "offline",
  "no-agent": "no agent",
  degraded: "DEGRADED",
  "agent-held": "HELD",
  unknown: "UNKNOWN",
  "not-enforcing": "not enforcing",
  copied: "copied",
  unfiltered: "unfiltered",
  "old-agent": "frozen",
  "pods-held": "kubernetes",
  "cluster-policy": "kubernetes",
  "routes-held": "gateway routes",
  "followed-route": "gateway routes",
  "missing-pods": "missing pods",
  "frozen-leases": "leases",
  "route-failing": "routes",
  route: "routes",
  annotation: "annotations",
  alert: "alerts",
  "alert-delivery": "alerts",
  kept: "modes",
};

/** The kinds whose number of different texts grows with the fleet. */
const UNBOUNDED_KINDS: ReadonlySet<string> = new Set<StatusIssueKind>([
  "degraded",
  "agent-held",
  "unknown",
  "copied",
  "unfiltered",
  "annotation",
  "kept",
]);
const MAX_TEXTS = 5;

/** Formats the issues by topic, each topic after its `notes`, which report no problem. */
export function statusLines(
  issues: readonly StatusIssue[],
  notes: readonly StatusLine[],
  paint: Paint,
): StatusLine[] {
  const byKind = groupBy(issues, ({ kind }): string => kind);
  return Object.entries(TITLES).flatMap(([kind, title], at, all) => {
    const isFirst = title !== all[at - 1]?.[1];
    return [
      ...notes.filter(([topic]) => isFirst && topic === title),
      ...kindLines(byKind.get(kind) ?? [], title, paint),
    ];
  });
}

/** Formats issues of one kind, with one line for the subjects that share a text. */
function kindLines(issues: readonly StatusIssue[], title: string, paint: Paint): StatusLine[] {
  const kind = issues[0]?.kind;
  if (kind === undefined) return [];
  const colour = STATUS_ISSUE_KINDS[kind] === "critical" ? paint.red : paint.yellow;
  const groups = [...groupBy(issues, ({ text, details }) => `${text} ${details}`).values()];
  const rest = UNBOUNDED_KINDS.has(kind) ? groups.splice(MAX_TEXTS).flat() : [];
  const lines = groups.flatMap((group): StatusLine[] => {
    const [first = "", ...further] = groupTexts(kind, group);
    return [[title, colour(first)], ...further.map((text): StatusLine => ["", text])];
  });
  const listing = kind === "annotation" ? "endpoints" : "workloads";
  if (rest.length > 0) lines.push([title, `${subjectsOf(rest)}: see \`ringwall get ${listing}\``]);
  return lines;
}

function groupTexts(kind: StatusIssueKind, group: readonly StatusIssue[]): string[] {
  const { text = "", details = [] } = group[0] ?? {};
  const subjects = subjectsOf(group);
  if (subjects === "" || kind === "kept") return [text, ...details];
  if (kind === "old-agent") return [`${text}:`, subjects];
  if (kind === "alert") return [`${text}: ${group.map(({ subject }) => subject).join(", ")}`];
  if (kind === "route" || kind === "route-failing") return [`${text}: ${subjects}`];
  return [`${subjects}: ${text}`, ...details.map((line) => `  ${line}`)];
}

function subjectsOf(issues: readonly StatusIssue[]): string {
  return formatIdList(issues.flatMap(({ subject }) => subject || []));
}
