import { isWorkloadId } from "@ringwall/wire";
import type { InventorySpec } from "../model.ts";
import { isQuarantineLabel } from "../quarantine/labels.ts";
import type { AddFinding } from "./add-finding.ts";
import { checkLabels, checkName, checkSelector, checkServiceKey } from "./grammar.ts";

const MODES: ReadonlySet<string> = new Set(["visibility", "simulation", "enforced"]);

/** Validates inventory units. No two units may name the same workload id. */
export function checkInventory(units: readonly InventorySpec[], note: AddFinding): void {
  const owners = new Map<string, string>();
  units.forEach((unit, index) => {
    const prefix = `inventory[${index}]`;
    checkUnit(unit, prefix, note);
    const { workload } = unit;
    const owner = workload === undefined ? undefined : owners.get(workload);
    if (owner !== undefined) {
      const message = `inventory document "${owner}" already configures workload ${workload}; merge the two`;
      note(`${prefix}.workload`, "workload-duplicate", message);
    } else if (workload !== undefined) {
      owners.set(workload, unit.name);
    }
  });
}

function checkUnit(unit: InventorySpec, prefix: string, note: AddFinding): void {
  checkName(unit.name, `${prefix}.name`, note);
  if ((unit.workload === undefined) === (unit.selector === undefined)) {
    note(
      prefix,
      "inventory-shape",
      "an inventory document must set exactly one of workload and selector",
    );
  }
  if (unit.workload !== undefined && !isWorkloadId(unit.workload)) {
    const message = `workload id "${unit.workload}" is invalid; use 1 to 64 characters of [a-z0-9_-]`;
    note(`${prefix}.workload`, "workload-id", message);
  }
  if (unit.selector !== undefined) checkSelector(unit.selector, `${prefix}.selector`, note);
  // A quarantine's marks are checked apart, so that they fit into a unit with the most labels.
  const parts = Map.groupBy(Object.entries(unit.labels ?? {}), ([key]) => isQuarantineLabel(key));
  for (const part of parts.values())
    checkLabels(Object.fromEntries(part), `${prefix}.labels`, note);
  if (unit.mode !== undefined && !MODES.has(unit.mode)) {
    const message = `unknown mode "${unit.mode}"; use visibility, simulation or enforced`;
    note(`${prefix}.mode`, "mode", message);
  }
  unit.outbounds?.forEach((key, index) => {
    checkServiceKey(key, `${prefix}.outbounds[${index}]`, note);
  });
}
