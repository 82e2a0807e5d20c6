import type { Facts } from "./facts.ts";
import type { Finding, ProblemType } from "./problem-type.ts";
import { BACKUP_PROBLEMS } from "./table/backups.ts";
import { HISTORY_PROBLEMS } from "./table/history.ts";
import { KUBERNETES_PROBLEMS } from "./table/kubernetes.ts";
import { ROUTE_PROBLEMS } from "./table/routes.ts";
import { RULE_PROBLEMS } from "./table/rules.ts";
import { SERVER_PROBLEMS } from "./table/servers.ts";
import { SERVICE_PROBLEMS } from "./table/services.ts";
import { TOKEN_PROBLEMS } from "./table/tokens.ts";
import { WORKLOAD_PROBLEMS } from "./table/workloads.ts";

const TABLE = {
  ...SERVER_PROBLEMS,
  ...SERVICE_PROBLEMS,
  ...BACKUP_PROBLEMS,
  ...HISTORY_PROBLEMS,
  ...TOKEN_PROBLEMS,
  ...KUBERNETES_PROBLEMS,
  ...WORKLOAD_PROBLEMS,
  ...RULE_PROBLEMS,
  ...ROUTE_PROBLEMS,
};

export type ProblemName = keyof typeof TABLE;

/** Every problem. A cause comes before its usual effects. */
export const PROBLEMS: Readonly<Record<ProblemName, ProblemType>> = TABLE;

// The keys of an object literal are exactly those of its type.
const NAMES = Object.keys(TABLE) as ProblemName[];

/** A finding, with its row of the catalogue. */
export interface Problem extends Finding {
  readonly name: ProblemName;
  readonly type: ProblemType;
  readonly remedy: string;
}

/** Returns the problems that the facts show, in the catalogue's order. */
export function findProblems(facts: Facts): Problem[] {
  return NAMES.flatMap((name) => {
    const type = PROBLEMS[name];
    return type.find(facts).map((finding) => ({ remedy: type.remedy, ...finding, name, type }));
  });
}

/** True if the problem makes `doctor` and `status --check` fail. */
export function isCritical({ type }: Problem): boolean {
  return type.severity === "critical";
}

/** A hold makes every agent HELD and services unready. This keeps only their cause. */
export function withoutEffectsOfHold(problems: readonly Problem[]): Problem[] {
  const isHeld = problems.some(({ name }) => name === "held");
  return problems.filter(({ type }) => !(isHeld && type.followsHold));
}
