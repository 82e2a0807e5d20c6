/** Formats the catalogue's problems as checks. */
import { type Check, MAX_LISTED } from "@ringwall/host-setup/check";
import { type Facts, findProblems, isCritical, type Problem } from "@ringwall/problems";
import {
  groupProblems,
  headline,
  type ProblemGroup,
  withDetails,
} from "../problems/problem-groups.ts";

/** Returns a check for each problem that the facts show. */
export function problemChecks(facts: Facts): Check[] {
  return withProblems([], findProblems(facts));
}

/**
 * Puts each problem in the place of the passed check that has its subject. The problems without such
 * a place follow.
 */
export function withProblems(checks: readonly Check[], problems: readonly Problem[]): Check[] {
  const bySubject = Map.groupBy(toChecks(problems), ({ subject }) => subject);
  const placed = new Set<string>();
  const merged = checks.flatMap((check) => {
    const found = bySubject.get(check.subject);
    if (found === undefined) return [check];
    const own = check.verdict === "ok" ? [] : [check];
    if (placed.has(check.subject)) return own;
    placed.add(check.subject);
    return [...found, ...own];
  });
  return [
    ...merged,
    ...[...bySubject].flatMap(([subject, found]) => (placed.has(subject) ? [] : found)),
  ];
}

function toChecks(problems: readonly Problem[]): Check[] {
  return [...Map.groupBy(problems, ({ type }) => type).values()].flatMap((found) => {
    const groups = groupProblems(found);
    const rest = found.some(isCritical) ? [] : groups.splice(MAX_LISTED);
    const checks = groups.map(toCheck);
    const last = checks.at(-1);
    if (last === undefined || rest.length === 0) return checks;
    const more = rest.reduce((sum, { subjects }) => sum + Math.max(1, subjects.length), 0);
    return [...checks, { ...last, found: `and ${more} more`, todo: "run `ringwall status`" }];
  });
}

function toCheck(group: ProblemGroup): Check {
  const { type, component, details, remedy } = group.first;
  const subject = component ?? type.component ?? type.topic;
  const subjects = group.subjects.filter((each) => each !== subject);
  const found = withDetails(headline({ ...group, subjects }), details);
  return { subject, verdict: isCritical(group.first) ? "fail" : "warn", found, todo: remedy };
}
