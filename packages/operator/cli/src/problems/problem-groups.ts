import { formatIdList } from "@ringwall/client";
import type { Problem } from "@ringwall/problems";

/** The occurrences of one problem that differ only in their subject. */
export interface ProblemGroup {
  readonly first: Problem;
  readonly subjects: readonly string[];
}

/** Groups problems in their order. */
export function groupProblems(problems: readonly Problem[]): ProblemGroup[] {
  const groups = Map.groupBy(problems, ({ name, text, details, remedy, component }) =>
    JSON.stringify([name, text, details, remedy, component]),
  );
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    return { first, subjects: [first, ...others].flatMap(({ subject }) => subject || []) };
  });
}

/** Returns a group's first line: its text and its subjects. */
export function headline({ first: { name, type, text }, subjects }: ProblemGroup): string {
  if (subjects.length === 0) return text;
  if (name === "alert") return `${text}: ${subjects.join(", ")}`;
  const ids = formatIdList(subjects);
  return type.topic === "routes" ? `${text}: ${ids}` : `${ids}: ${text}`;
}

/** Joins a problem's text and its further lines into one sentence. */
export function withDetails(text: string, details: readonly string[] = []): string {
  return details.reduce((all, line) => all + (/[,:]$/.test(all) ? " " : ", ") + line.trim(), text);
}
