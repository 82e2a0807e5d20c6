import { findHiddenChanges, findUncoveredFiles } from "@ringwall/client";
import { layeredTree } from "@ringwall/declared";
import { splitKey } from "../owners/file-keys.ts";
import type { PlanResult } from "./make-plan.ts";
import { planChange } from "./plan-change.ts";
import { withoutQuarantines } from "./quarantine-view.ts";

/** True if the apply would delete every document that the repo owns. */
export function isEmptied({ repo, plan, reading }: PlanResult): boolean {
  return reading.config !== undefined && repo.rendered.tree.size === 0 && plan.deletes.length > 0;
}

/** Returns the keys of the changes to the core layer that take no effect in this environment. */
export function hiddenChanges({ reading, plan }: PlanResult): string[] {
  if (reading.config === undefined || !plan.hasChanges) return [];
  const live = withoutQuarantines(reading.live);
  const files = [...layeredTree(live).keys()].map(splitKey);
  // With a new overlay, the core copy changes or goes as part of a move.
  return findHiddenChanges(files, planChange(plan))
    .filter((path) => live.environment.has(path))
    .map((path) => `core/${path}`);
}

/** Returns the keys of the core files that come into effect, because their overlays are deleted. */
export function uncoveredFiles({ reading, plan, moved }: PlanResult): string[] {
  if (reading.config === undefined) return [];
  return findUncoveredFiles(reading.config.files, planChange(plan))
    .filter((path) => !moved.includes(`environment/${path}`))
    .map((path) => `core/${path}`);
}
