/**
 * A group's mode is an Inventory with a selector, so it also holds for the workloads that match later.
 * A workload's own mode wins over it, and so does a stricter one of another selector.
 */
import { type FleetSnapshot, originText } from "@ringwall/client";
import { formatSelector, LABEL_BYTES_MAX, matches, type SelectorSpec } from "@ringwall/labels";
import {
  effectiveMode,
  enforceUntilRelease,
  hostLookup,
  type InventorySpec,
  indexInventory,
  type ModeName,
  modeAfterRelease,
  QUARANTINE_LABEL,
  type UnitEdit,
  unitsOf,
} from "@ringwall/policy";
import { refuseIndirectLabels } from "./indirect-labels.ts";

/** A member that has another mode than its group. */
export interface ModeException {
  readonly id: string;
  readonly mode: ModeName;
  /** The document that decides. */
  readonly source: string;
  readonly isOwn: boolean;
}

/** What it takes to set a group's mode, and what follows from that. */
export interface GroupMode {
  /** The names of the Inventories that hold the selector's mode. The first may be new. */
  readonly documents: readonly string[];
  /** The members that get the mode. */
  readonly members: readonly string[];
  /** Those of them that a quarantine keeps enforced until their release. */
  readonly quarantined: readonly string[];
  readonly exceptions: readonly ModeException[];
  /** The edits of the members' own Inventories, by workload. */
  readonly ownEdits: ReadonlyMap<string, UnitEdit>;
}

/** Room for a number that makes a name unique. */
const NAME_SUFFIX_LENGTH = 5;

/** With `replacesOwn`, the members lose their own modes. Throws OperatorError. */
export function planGroupMode(
  fleet: FleetSnapshot,
  selector: SelectorSpec,
  mode: ModeName,
  replacesOwn: boolean,
): GroupMode {
  const { authored: configuration, workloads } = fleet;
  const documents = findDocuments(configuration.inventory, selector);
  const inventory = [
    ...configuration.inventory.map((unit) =>
      documents.includes(unit.name) ? { ...unit, mode } : unit,
    ),
    { name: documents[0] ?? "", selector, mode },
  ];
  const specs = workloads.map(({ workload }) => workload);
  const index = indexInventory({ ...configuration, inventory }, hostLookup(specs));
  const applying = specs.map((spec) => unitsOf(index, spec));
  const isMissed = workloads.some(
    ({ labels }, at) => matches(selector, labels) !== matches(selector, applying[at]?.base ?? {}),
  );
  refuseIndirectLabels(index.selecting, selector, mode, isMissed);
  const [members, quarantined]: [string[], string[]] = [[], []];
  const exceptions: ModeException[] = [];
  const ownEdits = new Map<string, UnitEdit>();
  for (const [at, { own, base, units, grants }] of applying.entries()) {
    const id = specs[at]?.id ?? "";
    if (!matches(selector, base)) continue;
    const ownMode = own && modeAfterRelease(own);
    const kept =
      ownMode === undefined || replacesOwn ? undefined : { name: "", ...own, mode: ownMode };
    const effective = effectiveMode({ enforced: false }, kept, units, grants);
    if (effective.mode === mode) members.push(id);
    else {
      const source = originText(fleet, effective.modeOrigin, "");
      exceptions.push({ id, mode: effective.mode, source, isOwn: kept !== undefined });
    }
    const isReplaced = ownMode !== undefined && replacesOwn;
    if (own?.labels?.[QUARANTINE_LABEL] === undefined) {
      if (isReplaced) ownEdits.set(id, { removeMode: true });
      continue;
    }
    if (effective.mode === mode && mode !== "enforced") quarantined.push(id);
    if (isReplaced || (own.mode === undefined && effective.mode !== "enforced"))
      ownEdits.set(id, enforceUntilRelease(undefined));
  }
  return { documents, members, quarantined, exceptions, ownEdits };
}

function findDocuments(inventory: readonly InventorySpec[], selector: SelectorSpec): string[] {
  const text = canonicalText(selector);
  const existing = inventory.filter(
    (unit) => unit.mode !== undefined && unit.selector && canonicalText(unit.selector) === text,
  );
  if (existing.length > 0) return existing.map(({ name }) => name);
  const words = `mode ${text}`.toLowerCase().slice(0, LABEL_BYTES_MAX - NAME_SUFFIX_LENGTH);
  const stem = words.match(/[a-z0-9]+/g)?.join("-") ?? "";
  const taken = new Set(inventory.map(({ name }) => name.toLowerCase()));
  let name = stem;
  for (let number = 2; taken.has(name); number += 1) name = `${stem}-${number}`;
  return [name];
}

function canonicalText(selector: SelectorSpec): string {
  const terms = Object.entries(selector).map(([key, values]) => [key, values.toSorted()]);
  return formatSelector(Object.fromEntries(terms));
}
