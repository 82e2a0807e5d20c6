/** Shows in STATUS what fails on a host although its policy is installed. */
import { attempt, EffectFailed, readLast, type Task } from "@ringwall/actor";
import { partitionOf, readWorkload } from "@ringwall/streams";
import {
  type NameProblem,
  PROBLEM_REASONS,
  type Problem,
  ProblemKind,
  requiresNriPlugin,
} from "@ringwall/wire";
import type { GatewayContext } from "../context.ts";
import type { Member } from "./session.ts";

/** Replaces the problems of a host. Only a heartbeat ends that with names, because an agent need not repeat it. */
export function showHostProblems(
  context: GatewayContext,
  host: Member,
  problems: readonly Problem[],
): void {
  const { status } = host;
  const kindOf = ({ kind }: Problem) =>
    PROBLEM_REASONS.has(kind) ? kind : ProblemKind.UNSPECIFIED;
  for (const kind of PROBLEM_REASONS.keys()) {
    const cause = problems.find((each) => kindOf(each) === kind)?.cause;
    if (cause !== undefined || kind !== ProblemKind.NAMES_NOT_LEARNED)
      status.setProblem(kind, cause);
  }
  if (problems.some(({ kind }) => kind === ProblemKind.PODS_OPEN_AT_BOOT))
    context.tasks.start(readPluginLabel(context, host));
  else status.setRequiresPlugin(false);
}

/** A node that requires the NRI plugin needs no boot gate. Its agent cannot know that, but its record does. */
function* readPluginLabel({ names }: GatewayContext, { agent, status }: Member): Task<void> {
  const subject = names.registryWorkload(partitionOf(agent.workload), agent.workload);
  const stored = yield* attempt(readLast("REGISTRY", subject));
  if (stored instanceof EffectFailed) return;
  const record = stored && readWorkload(agent.workload, stored);
  status.setRequiresPlugin(typeof record === "object" && requiresNriPlugin(record));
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
