import { formatIdList } from "@ringwall/client";
import { PROBLEMS, type Problem, type ProblemType } from "@ringwall/problems";
import type { Paint } from "../../../output/paint.ts";
import { groupProblems, headline } from "../../../problems/problem-groups.ts";

/** A line of `ringwall status`. A line without a title continues the one before it. */
export type StatusLine = readonly [title: string, text: string];

/** The number of different texts about workloads grows with the fleet. */
const MAX_TEXTS = 5;

/** Formats the problems by topic, each topic after its `notes`, which report no problem. */
export function statusLines(
  problems: readonly Problem[],
  notes: readonly StatusLine[],
  paint: Paint,
): StatusLine[] {
  const topics = [
    ...Object.values(PROBLEMS).map(({ topic }) => topic),
    ...notes.map(([title]) => title),
  ];
  const byType = [...Map.groupBy(problems, ({ type }) => type)];
  return [...new Set(topics)].flatMap((topic) => [
    ...notes.filter(([title]) => title === topic),
    ...byType.flatMap(([type, found]) =>
      type.topic === topic ? typeLines(type, found, paint) : [],
    ),
  ]);
}

export function remedyLine(remedy: string, paint: Paint): StatusLine {
  return ["", `${paint.dim("→")} ${remedy}`];
}

/** Gives the subjects that share a text one line, and states each remedy once. */
function typeLines(type: ProblemType, problems: readonly Problem[], paint: Paint): StatusLine[] {
  const colour = { critical: paint.red, warning: paint.yellow, notice: paint.dim }[type.severity];
  const groups = groupProblems(problems);
  const rest =
    type.about === "workload" || type.severity === "notice" ? groups.splice(MAX_TEXTS) : [];
  const lines: StatusLine[] = [];
  for (const [at, group] of groups.entries()) {
    const { details = [], remedy } = group.first;
    lines.push([type.topic, colour(headline(group))]);
    for (const detail of details) lines.push(["", detail]);
    if (at === groups.length - 1 && rest.length > 0) {
      const others = formatIdList([...new Set(rest.flatMap(({ subjects }) => subjects))]);
      const listing = type === PROBLEMS.annotation ? "endpoints" : "workloads";
      const command = type.severity === "notice" ? "console" : `get ${listing}`;
      lines.push([type.topic, `${others}: see \`ringwall ${command}\``]);
    }
    if (remedy !== groups[at + 1]?.first.remedy) lines.push(remedyLine(remedy, paint));
  }
  return lines;
}
