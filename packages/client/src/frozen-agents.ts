import { matches } from "@ringwall/labels";
import {
  CLOSED_IN,
  type Configuration,
  rulesetCompiler,
  type SelectorSpec,
  workloadRoles,
  workloadSpec,
} from "@ringwall/policy";
import type { WorkloadRecord, WorkloadStatus } from "@ringwall/wire";
import { type BeforeAfter, readConfigurations } from "./before-after.ts";
import type { Change, FrozenAgents } from "./change.ts";
import { count } from "./count.ts";
import { OperatorError } from "./errors.ts";
import { formatIdList } from "./id-list.ts";
import type { Operator } from "./operator.ts";
import { listWorkloads } from "./registry.ts";
import { tryListStatus } from "./status.ts";

/** The schema level that an agent needs for a policy with ordered rules. */
const ORDERED_RULES_LEVEL = 2;

/**
 * Previews which agents are too old for their policy after a change. The registry and the gateways
 * are asked only if the resulting tree has ordered rules. Throws OperatorError.
 */
export async function previewFrozenAgents(
  operator: Operator,
  change: Pick<Change, "puts" | "removals">,
): Promise<FrozenAgents> {
  if (![...change.puts, ...change.removals].some(({ path }) => path.startsWith("policy/"))) {
    return {};
  }
  const sides = await readConfigurations(operator, change);
  if (orderedScopes(sides.after).length === 0) return {};
  const [{ workloads }, statuses] = await Promise.all([
    listWorkloads(operator),
    tryListStatus(operator),
  ]);
  return findFrozenAgents(sides, workloads, statuses);
}

/** Like `previewFrozenAgents`, for data that is already loaded. */
export function findFrozenAgents(
  { before, after }: Pick<BeforeAfter, "before" | "after">,
  records: readonly WorkloadRecord[],
  statuses: readonly WorkloadStatus[] = [],
): FrozenAgents {
  const byId = new Map(statuses.map((status) => [status.workload, status]));
  const hasSession = (id: string) => (byId.get(id)?.session ?? 0n) > 0n;
  // An agent that takes guests supports ordered rules, and any other gets no guest's policy.
  const candidates = records
    .filter(({ host }) => host === "")
    .filter(({ id, keys, leased }) =>
      hasSession(id)
        ? (byId.get(id)?.schemaLevel ?? 0) < ORDERED_RULES_LEVEL
        : leased || keys.length > 0,
    );
  const already = withOrderedRules(before, candidates);
  const ids = [...withOrderedRules(after, candidates)].sort();
  const lists = {
    frozen: ids.filter((id) => hasSession(id) && !already.has(id)),
    stillFrozen: ids.filter((id) => hasSession(id) && already.has(id)),
    maybeFrozen: ids.filter((id) => !hasSession(id) && !already.has(id)),
  };
  return Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0));
}

/** Returns the ids of the workloads whose policy has ordered rules. */
function withOrderedRules(
  configuration: Configuration,
  records: readonly WorkloadRecord[],
): Set<string> {
  const scopes = orderedScopes(configuration);
  const roles = workloadRoles(configuration, records.map(workloadSpec));
  const selected = records.filter((_record, at) =>
    scopes.some((scope) => matches(scope, roles[at]?.labels ?? {})),
  );
  return new Set(selected.map(({ id }) => id));
}

function orderedScopes(configuration: Configuration): SelectorSpec[] {
  const compiler = rulesetCompiler(configuration);
  // `CLOSED_IN` reaches a policy only together with another ordered rule.
  return configuration.rulesets
    .filter((spec) => compiler.compile(spec).some((rule) => rule.isOrdered && rule !== CLOSED_IN))
    .map(({ scope }) => scope);
}

/** Formats frozen agents for display. Returns no lines if there are none. */
export function frozenLines({ frozen, stillFrozen, maybeFrozen }: FrozenAgents): string[] {
  const entry = (ids: readonly string[] | undefined, text: string) =>
    ids === undefined ? [] : [`${count(ids.length, "agent")} ${text}:`, `  ${formatIdList(ids)}`];
  return [
    ...entry(frozen, "too old for these rules, and frozen (no updates) until upgraded"),
    ...entry(stillFrozen, "too old and already frozen (no updates); will miss this change"),
    ...entry(maybeFrozen, "of unknown version, frozen (no updates) if too old"),
  ];
}

/** Throws OperatorError `refused` unless a change freezes exactly `expected` agents. */
export function confirmFrozen({ frozen = [] }: FrozenAgents, expected: number): void {
  if (frozen.length === expected) return;
  const what = `this change would freeze ${count(frozen.length, "agent")}`;
  const given = expected === 0 ? "" : `, ${expected} expected`;
  throw new OperatorError("refused", `${what}${given}; nothing was written`, {
    lines: [...frozen],
    hint:
      frozen.length === 0
        ? "omit --expect-frozen"
        : `old agents would miss all updates; upgrade them, or pass --expect-frozen ${frozen.length}`,
    data: { frozen },
  });
}
