/**
 * A file that is applied again replaces its Inventories whole. It must not undo what `ringwall label`
 * and `ringwall mode` have written into them since.
 */
import type { Task } from "@ringwall/actor";
import {
  type Configuration,
  documentPath,
  type Finding,
  type InventorySpec,
  isQuarantineLabel,
} from "@ringwall/policy";
import type { CommitEntry, FileEntry, TreeChange } from "@ringwall/streams";
import { fileName } from "./commit-responses.ts";
import { isOldFileApply } from "./old-applies.ts";
import { pathOfKey } from "./permissions.ts";
import { type QuarantineDeps, readHeadDocuments } from "./quarantine/head-documents.ts";
import { TreeDraft } from "./quarantine/tree-draft.ts";

/** An Inventory's labels by their keys, and its mode. */
type Values = ReadonlyMap<string, string>;

/** No label's key has a space. */
const MODE = " mode";

/**
 * Returns an error for each label and mode that differs from its Inventory's last apply, and that the
 * change would set to something else. Throws ApiFailure and EffectFailed.
 */
export function* findUndoneEdits(
  deps: QuarantineDeps,
  { puts }: TreeChange,
  after: Configuration,
): Task<Finding[]> {
  const written = new Map(puts.map((file) => [file.path, file]));
  const unitsIn = ({ inventory }: Configuration) =>
    new Map(inventory.map((unit) => [documentPath("Inventory", unit.name), unit]));
  const next = unitsIn(after);
  if (![...written.keys()].some((path) => next.has(path))) return [];
  const live = [...unitsIn(yield* readHeadDocuments(deps))].filter(([path]) => written.has(path));
  const applied = findApplied(deps.context.config.log.commits, live);
  const draft = new TreeDraft(deps, { change: { puts: [], deletes: [] }, left: [] });
  const findings: Finding[] = [];
  for (const [path, unit] of live) {
    const file = written.get(path);
    const [is, willBe] = [valuesOf(unit), valuesOf(next.get(path))];
    const changed = differences(is, willBe);
    if (file === undefined || changed.length === 0) continue;
    const edited = new Set(differences(valuesOf(yield* draft.readUnit(applied.get(path))), is));
    for (const key of changed.filter((each) => edited.has(each))) {
      const message = `${editText(key, is.get(key))} outside a file, and this would undo that`;
      findings.push({ file: fileName(file), path: unit.name, rule: "live-edit", message });
    }
  }
  return findings;
}

/**
 * Returns the file that the last apply wrote at each path, unless it was deleted since. Without an apply,
 * a selector's Inventory counts as applied when it was created, as the chart's setup does.
 */
function findApplied(
  commits: readonly CommitEntry[],
  units: readonly (readonly [path: string, unit: InventorySpec])[],
): Map<string, FileEntry> {
  const paths = new Set(units.map(([path]) => path));
  const selecting = new Set(units.flatMap(([path, { selector }]) => (selector ? path : [])));
  const applied = new Map<string, FileEntry>();
  for (const commit of commits.toReversed()) {
    if (paths.size === 0) break;
    const { puts, deletes } = commit.change;
    const isApply = commit.appliesFiles || commit.repo !== "" || isOldFileApply(commit);
    for (const file of puts.filter(({ path }) => paths.has(path))) {
      if (isApply || selecting.has(file.path)) applied.set(file.path, file);
      if (isApply) paths.delete(file.path);
    }
    // A rollback may have brought back the applied file.
    if (commit.restores === undefined && commit.forgetsMachine === "")
      for (const key of deletes) paths.delete(pathOfKey(key));
  }
  return applied;
}

/** The quarantines have a guard of their own. */
function valuesOf(unit: InventorySpec | undefined): Values {
  const labels = Object.entries(unit?.labels ?? {}).filter(([key]) => !isQuarantineLabel(key));
  return new Map(unit?.mode === undefined ? labels : [...labels, [MODE, unit.mode]]);
}

function differences(a: Values, b: Values): string[] {
  return [...new Set([...a.keys(), ...b.keys()])].filter((key) => a.get(key) !== b.get(key));
}

function editText(key: string, value: string | undefined): string {
  if (value === undefined) return `${key === MODE ? "the mode" : `the label ${key}`} was removed`;
  return `${key === MODE ? `the mode ${value}` : `the label ${key}=${value}`} was set`;
}
