import { count } from "@ringwall/basics";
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
import { formatIdList } from "../text/id-list.ts";
import type { BeforeAfter, Comparison } from "./before-after.ts";
import type { Change, ModeEffect } from "./change.ts";
import { findEnforcedProjects, findStoppedBuilds, stoppedBuildLines } from "./enforced-projects.ts";
import { frozenLines } from "./frozen-agents.ts";

/** The effect of a commit that changes no mode. */
export const NO_EFFECT: ModeEffect = { weakened: [], kept: [], closed: [] };

/**
 * Previews a change's effect on modes, by evaluating the inventory before and after it against the
 * registry's current labels. Only Inventory and Containers documents affect modes.
 */
export async function modeEffect(comparison: Comparison): Promise<ModeEffect> {
  if (!touchesInventory(comparison.change)) return NO_EFFECT;
  const effect = computeModeEffect(await comparison.withWorkloads());
  const { enforcedProjects } = effect;
  if (enforcedProjects === undefined) return effect;
  return { ...effect, ...findStoppedBuilds(enforcedProjects, (await comparison.statuses()) ?? []) };
}

/** True if a change writes or removes an Inventory or Containers document, and so may affect modes. */
export function touchesInventory({ puts, removals }: Pick<Change, "puts" | "removals">): boolean {
  return [...puts, ...removals].some(({ path }) => setsLabelsOrModes(path));
}

function computeModeEffect(sides: BeforeAfter): ModeEffect {
  const { before, after, workloads } = sides;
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
