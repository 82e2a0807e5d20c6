import type { Configuration, InventorySpec, ModeName, WorkloadSpec } from "../model.ts";
import {
  effectiveMode,
  hostLookup,
  type InventoryIndex,
  indexInventory,
  unitsOf,
} from "./effective.ts";

/** The effect of an inventory change on enforced workloads. Ids keep their input order. */
export interface ModeChange {
  /** Workloads that the change takes out of enforced mode. The commit must name them. */
  readonly weakened: readonly string[];
  /**
   * Workloads that stop being declared enforced but stay so, because the change does not weaken
   * them.
   */
  readonly kept: readonly string[];
}

/**
 * Compares the inventory before and after a change, using the workloads' current labels. A workload
 * is weakened if the change writes a weaker mode into its own unit, or if units declared it
 * enforced and a unit written by the change declares a weaker mode instead. Leaving enforcement
 * must be explicit: deleting a unit, removing its mode, making it stop matching, or uncovering a
 * weaker unit that already applied never weakens. A Containers document counts as a selector unit.
 * `fleet` must have the workloads' hosts.
 */
export function modeChange(
  before: Configuration,
  after: Configuration,
  workloads: Iterable<WorkloadSpec>,
  fleet?: readonly WorkloadSpec[],
): ModeChange {
  if (isSame(before.inventory, after.inventory) && isSame(before.containers, after.containers)) {
    return { weakened: [], kept: [] };
  }
  const weakened: string[] = [];
  const kept: string[] = [];
  const all = [...workloads];
  const findHost = hostLookup(fleet ?? all);
  const [then, now] = [indexInventory(before, findHost), indexInventory(after, findHost)];
  for (const workload of all) {
    const former = declaredModes(then, workload);
    if (!workload.enforced && former.mode !== "enforced") continue;
    const next = declaredModes(now, workload);
    const newlyWeaker = next.weaker.filter((name) => !former.weaker.includes(name));
    const isOwn = next.own !== undefined && newlyWeaker.includes(next.own);
    const isWeaker = next.mode !== undefined && next.mode !== "enforced";
    if (isWeaker && (isOwn || (former.mode === "enforced" && newlyWeaker.length > 0))) {
      weakened.push(workload.id);
    } else if (former.mode === "enforced" && next.mode !== "enforced") {
      kept.push(workload.id);
    }
  }
  return { weakened, kept };
}

function isSame(a: readonly object[] = [], b: readonly object[] = []): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

interface DeclaredModes {
  /** The mode that the applicable units declare together. */
  readonly mode: ModeName | undefined;
  /** Name of the workload's own unit, if that unit sets a mode. */
  readonly own: string | undefined;
  /** Names of the applicable units with a mode weaker than enforced, even if overridden. */
  readonly weaker: readonly string[];
}

function declaredModes(index: InventoryIndex, workload: WorkloadSpec): DeclaredModes {
  const { own, units, grants } = unitsOf(index, workload);
  const applicable = own === undefined ? units : [own, ...units];
  return {
    mode: effectiveMode(workload, own, units, grants).declaredMode,
    own: own?.mode === undefined ? undefined : own.name,
    weaker: [
      ...applicable.filter(isWeaker).map(({ name }) => name),
      ...grants.filter(isWeaker).map(({ name }) => `containers/${name}`),
    ],
  };
}

function isWeaker({ mode }: InventorySpec): boolean {
  return mode !== undefined && mode !== "enforced";
}
