/** Shows in STATUS what fails on a host although its policy is installed. */
import { type NameProblem, PROBLEM_REASONS, type Problem, ProblemKind } from "@ringwall/wire";
import type { Member } from "./session.ts";

/** Replaces the problems of a host. Only a heartbeat ends that with names, because an agent need not repeat it. */
export function showHostProblems({ status }: Member, problems: readonly Problem[]): void {
  const kindOf = ({ kind }: Problem) =>
    PROBLEM_REASONS.has(kind) ? kind : ProblemKind.UNSPECIFIED;
  for (const kind of PROBLEM_REASONS.keys()) {
    const cause = problems.find((each) => kindOf(each) === kind)?.cause;
    if (cause !== undefined || kind !== ProblemKind.NAMES_NOT_LEARNED)
      status.setProblem(kind, cause);
  }
}

/** Replaces the problem with names. `members` are a host and its own guests: it speaks for no others. */
export function showNameProblem(
  members: readonly Member[],
  problem: NameProblem | undefined,
): void {
  const affected = new Set(problem?.workloads);
  for (const { agent, status } of members) {
    const cause = affected.has(agent.workload) ? problem?.cause : undefined;
    status.setProblem(ProblemKind.NAMES_NOT_LEARNED, cause);
  }
}
