/**
 * A quarantine edits the inventory units that name its workloads: it adds labels, and it sets the
 * mode if nothing else keeps the workload enforced.
 */
import type { UnitEdit } from "../inventory/edit-unit.ts";
import type { InventorySpec, ModeName } from "../model.ts";

/** Labels a quarantined workload. The value is its `quarantineKey`. */
export const QUARANTINE_LABEL = "ringwall/quarantine";

/** Labels a workload that may connect to a quarantined one. The value is its own `quarantineKey`. */
export const FORENSICS_LABEL = "ringwall/forensics";

/** Holds the mode that a release restores, or `inherited` if the workload's own unit set none. */
const PREVIOUS_MODE_LABEL = "ringwall/mode-before-quarantine";

const QUARANTINE_LABELS: readonly string[] = [
  QUARANTINE_LABEL,
  FORENSICS_LABEL,
  PREVIOUS_MODE_LABEL,
];

/** Returns the edit of a workload's own unit that enforces the workload until its release. */
export function enforceUntilRelease(own: InventorySpec | undefined): UnitEdit {
  return { labels: { [PREVIOUS_MODE_LABEL]: own?.mode ?? "inherited" }, mode: "enforced" };
}

/** Returns the edit of a workload's own unit that releases the workload and restores its mode. */
export function releaseEdit(own: InventorySpec): UnitEdit {
  const removeLabels = [QUARANTINE_LABEL, PREVIOUS_MODE_LABEL];
  const mode = own.labels?.[PREVIOUS_MODE_LABEL];
  if (mode === "visibility" || mode === "simulation") return { removeLabels, mode };
  return { removeLabels, removeMode: mode === "inherited" };
}

/** Returns the edit of a workload's own unit that sets a mode, which a release then leaves alone. */
export function modeEdit(mode: ModeName): UnitEdit {
  return { mode, removeLabels: [PREVIOUS_MODE_LABEL] };
}

/** Returns the mode that a workload's own unit sets, apart from a quarantine's. */
export function modeAfterRelease(own: InventorySpec): ModeName | undefined {
  const { mode = own.mode, removeMode } = releaseEdit(own);
  return removeMode === true ? undefined : mode;
}

/** True if a release takes the mode `enforced` out of a workload's own unit. */
export function isEnforcedUntilRelease(own: InventorySpec): boolean {
  const { mode, removeMode } = releaseEdit(own);
  return mode !== undefined || removeMode === true;
}

/** True for the key of a label that a quarantine adds. */
export function isQuarantineLabel(key: string): boolean {
  return QUARANTINE_LABELS.includes(key);
}

/** True if a quarantine has labelled the unit. */
export function hasQuarantineLabels({ labels = {} }: InventorySpec): boolean {
  return QUARANTINE_LABELS.some((key) => key in labels);
}

/**
 * True if two units are equal once their quarantine labels are undone. A unit that has nothing but
 * those labels equals a missing one.
 */
export function differOnlyInQuarantineLabels(
  a: InventorySpec | undefined,
  b: InventorySpec | undefined,
  { ignoreMode = false }: { readonly ignoreMode?: boolean } = {},
): boolean {
  const contentOf = (unit: InventorySpec | undefined): string => {
    if (unit === undefined) return "";
    const { workload, selector, description, outbounds } = unit;
    const labels = Object.entries(unit.labels ?? {}).filter(
      ([key]) => !QUARANTINE_LABELS.includes(key),
    );
    const ownMode = ignoreMode ? undefined : modeAfterRelease(unit);
    const fields = [selector, description, outbounds, ownMode, ...labels];
    return fields.every((field) => field === undefined) ? "" : JSON.stringify([workload, fields]);
  };
  return contentOf(a) === contentOf(b);
}
