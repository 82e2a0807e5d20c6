import { count, OperatorError } from "@ringwall/basics";
import { matches } from "@ringwall/labels";
import {
  type Configuration,
  effectiveWorkloads,
  findLockedOutWorkloads,
  isClusterRuleset,
  modeChange,
  setsLabelsOrModes,
  type WorkloadSpec,
} from "@ringwall/policy";
import { type BeforeAfter, readBeforeAfter } from "./before-after.ts";
import type { Change, ModeEffect } from "./change.ts";
import { findEnforcedProjects, findStoppedBuilds, stoppedBuildLines } from "./enforced-projects.ts";
import { frozenLines } from "./frozen-agents.ts";
import { formatIdList } from "./id-list.ts";
import type { Operator } from "./operator.ts";
import { tryListStatus } from "./status.ts";

/** The effect of a commit that changes no mode. */
export const NO_EFFECT: ModeEffect = { weakened: [], kept: [], closed: [] };

/**
 * Previews a change's effect on modes, by evaluating the inventory before and after it against the
 * registry's current labels. Only Inventory and Containers documents affect modes.
 */
export async function modeEffect(
  operator: Operator,
  { puts, removals }: Pick<Change, "puts" | "removals">,
): Promise<ModeEffect> {
  if (!touchesInventory({ puts, removals })) return NO_EFFECT;
  const effect = computeModeEffect(await readBeforeAfter(operator, { puts, removals }));
  const { enforcedProjects } = effect;
  if (enforcedProjects === undefined) return effect;
  const statuses = await tryListStatus(operator, [
    ...new Set(enforcedProjects.map(({ host }) => host)),
  ]);
  return { ...effect, ...findStoppedBuilds(enforcedProjects, statuses ?? []) };
}

/** True if a change writes or removes an Inventory or Containers document, and so may affect modes. */
export function touchesInventory({ puts, removals }: Pick<Change, "puts" | "removals">): boolean {
  return [...puts, ...removals].some(({ path }) => setsLabelsOrModes(path));
}

/** Like `modeEffect`, for before and after configurations that are already loaded. */
export function computeModeEffect(sides: BeforeAfter): ModeEffect {
  const { before, after, workloads, model } = sides;
  const enforcedProjects = findEnforcedProjects(sides);
  const closed = findLockedOutWorkloads(before, after, workloads);
  const ids = new Set(closed);
  const isolated = isolatedPods(
    after,
    workloads.filter(({ id }) => ids.has(id)),
  );
  return {
    ...modeChange(before, after, workloads),
    closed,
    ...(isolated.length > 0 && { isolated }),
    ...(enforcedProjects.length > 0 && { enforcedProjects }),
    ...findStoppedBuilds(enforcedProjects, model?.statuses.values() ?? []),
  };
}

/** Returns the ids of the workloads whose ingress a NetworkPolicy of the cluster restricts. */
function isolatedPods(configuration: Configuration, workloads: readonly WorkloadSpec[]): string[] {
  const policies = configuration.rulesets.filter(
    (spec) => isClusterRuleset(spec) && spec.tier === undefined && spec.rules !== undefined,
  );
  if (policies.length === 0) return [];
  return effectiveWorkloads(configuration, workloads)
    .filter(({ labels }) => policies.some(({ scope }) => matches(scope, labels)))
    .map(({ workload }) => workload.id);
}

/** Formats a mode effect, with one line each for weakened, kept and closed hosts, then image builds and frozen agents. */
export function modeLines(effect: ModeEffect): string[] {
  const { weakened, kept, closed } = effect;
  const lines: string[] = [];
  if (weakened.length > 0) {
    lines.push(
      `${count(weakened.length, "workload")} no longer enforced: ${formatIdList(weakened)}`,
    );
  }
  if (kept.length > 0) {
    const how = "to stop enforcing one, run `ringwall mode ID visibility`";
    lines.push(
      `${count(kept.length, "workload")} still enforced, although the inventory no longer requires it: ${formatIdList(kept)}; ${how}`,
    );
  }
  if (closed.length > 0) {
    lines.push(
      `${count(closed.length, "workload")} enforced with no inbound traffic allowed: ${formatIdList(closed)}`,
    );
  }
  return [...lines, ...stoppedBuildLines(effect), ...frozenLines(effect)];
}

/**
 * Throws OperatorError `refused` unless the number of hosts that become enforced with no inbound
 * rule equals `expected`. Without it, only pods that a NetworkPolicy isolates may be closed, as is
 * usual for a worker. Returns an empty list, so as `checkModes` it weakens no host.
 */
export function confirmClosed(
  { closed, isolated = [] }: ModeEffect,
  expected: number | undefined,
): readonly string[] {
  if (closed.length === (expected ?? isolated.length)) return [];
  const what = `${count(closed.length, "workload")} would be enforced with no inbound traffic allowed`;
  const said = expected === undefined ? "" : `, ${expected} expected`;
  const reason = `${what}${said}`;
  throw new OperatorError("refused", `${reason}; nothing was written`, {
    reason,
    lines: [...closed],
    hint: `add a rule that allows inbound traffic, or pass --expect-closed ${closed.length} if this is intended`,
    data: { closed },
  });
}
