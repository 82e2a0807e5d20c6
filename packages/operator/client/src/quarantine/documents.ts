import {
  editUnit,
  hasQuarantineLabels,
  newUnit,
  QUARANTINE_UNIT_HEADER,
  type Quarantine,
  quarantineEdits,
  readDocument,
  releaseEdit,
  type UnitEdit,
} from "@ringwall/policy";
import type { Put, Removal } from "../change/change.ts";
import type { FleetSnapshot } from "../fleet/fleet.ts";
import type { Operator } from "../operator.ts";
import { bytesOf } from "../text/bytes.ts";
import { ownUnit, unitPut } from "../tree/inventory-unit.ts";
import type { LiveFile } from "../tree/live-file.ts";
import { effectiveFile, readTexts } from "../tree/tree.ts";

/** The files that a commit writes and removes to change quarantines. */
export interface QuarantineFiles {
  readonly puts: readonly Put[];
  readonly removals: readonly Removal[];
  /** Released workloads that only their quarantine had enforced. */
  readonly unenforced: readonly string[];
}

/** Returns the files that add or replace the quarantines in `added` and lift those in `released`. */
export async function quarantineFiles(
  operator: Operator,
  fleet: FleetSnapshot,
  added: readonly Quarantine[],
  released: readonly string[],
): Promise<QuarantineFiles> {
  const { tree, authored: configuration } = fleet;
  const modes = new Map(fleet.workloads.map(({ workload, mode }) => [workload.id, mode]));
  // A deregistered workload has no mode, and its unit keeps what the quarantine wrote.
  const isUnenforced = (id: string) => modes.has(id) && modes.get(id) !== "enforced";
  const edits = quarantineEdits(configuration, { added, released, isUnenforced });
  const puts = edits.rulesets.map(({ path, text }): Put => {
    const layer = effectiveFile(tree, path)?.layer ?? "environment";
    return { layer, path, bytes: bytesOf(text) };
  });
  const removals = tree.files.filter(({ path }) => edits.obsolete.has(path));
  const units = await editUnits(operator, fleet, edits.units);
  return {
    puts: [...puts, ...units.puts],
    removals: [...removals, ...units.removals],
    unenforced: edits.unenforced,
  };
}

/** Applies edits to the workloads' own inventory units. Removes a unit that ends up empty. */
async function editUnits(
  operator: Operator,
  { tree, authored }: FleetSnapshot,
  edits: readonly (readonly [id: string, edit: UnitEdit])[],
): Promise<Pick<QuarantineFiles, "puts" | "removals">> {
  const units = new Map(edits.map(([id]) => [id, ownUnit(tree, authored, id)]));
  const files = [...units.values()].flatMap(({ file }) => file ?? []);
  const stored = new Map((await readTexts(operator, files)).map(({ path, text }) => [path, text]));
  const puts: Put[] = [];
  const removals: Removal[] = [];
  for (const [id, unit] of units) {
    const text = edits.reduce(
      (before, [target, edit]) => (target === id ? editUnit(before, edit) : before),
      stored.get(unit.path) ?? QUARANTINE_UNIT_HEADER + newUnit(unit.name, id),
    );
    const isEmpty = (header: string) => text === editUnit(header + newUnit(unit.name, id), {});
    // Removing the unit brings its copy in the core layer into force. That is right only if the
    // quarantine created the unit, because that copy was then applied during the quarantine.
    const hidden = tree.files.filter(
      ({ path, layer }) => path === unit.path && layer !== unit.layer,
    );
    if (isEmpty(QUARANTINE_UNIT_HEADER) || (isEmpty("") && hidden.length === 0)) {
      removals.push(unit);
      puts.push(...(await releasedCopies(operator, hidden)));
    } else puts.push(unitPut(unit, text));
  }
  return { puts, removals };
}

/** Removes a quarantine's marks from units that were pulled and then applied to another layer. */
async function releasedCopies(operator: Operator, files: readonly LiveFile[]): Promise<Put[]> {
  return (await readTexts(operator, files)).flatMap(({ layer, path, text }) => {
    const { document } = readDocument(text, path);
    if (document?.kind !== "Inventory" || !hasQuarantineLabels(document.spec)) return [];
    return [{ layer, path, bytes: bytesOf(editUnit(text, releaseEdit(document.spec))) }];
  });
}
