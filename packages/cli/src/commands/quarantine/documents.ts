import { randomUUID } from "node:crypto";
import {
  effectiveFile,
  type FleetSnapshot,
  type LiveFile,
  type Operator,
  type Put,
  type Removal,
  readTexts,
} from "@ringwall/client";
import {
  authoredRuleId,
  authoredRules,
  editUnit,
  enforceUntilRelease,
  FORENSICS_LABEL,
  findQuarantines,
  hasQuarantineMarks,
  isEnforcedUntilRelease,
  newUnit,
  pathOf,
  QUARANTINE_LABEL,
  type Quarantine,
  quarantineKey,
  quarantineRulesets,
  type RuleList,
  type RuleSpec,
  type RulesetSpec,
  readDocument,
  releaseEdit,
  rulesetText,
  type UnitEdit,
} from "@ringwall/policy";
import { ownUnit, unitPut } from "../../input/inventory-unit.ts";

const HEADER = "# Written by `ringwall quarantine`. Lift it with --release.\n";

/** Tells a unit that a quarantine created from one that an operator left empty to hide another. */
const UNIT_HEADER = "# Created by `ringwall quarantine`.\n";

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
  const { tree, configuration } = fleet;
  const touched = new Set([...added.map(({ workload }) => workload), ...released]);
  const existing = findQuarantines(configuration);
  const replaced = existing.filter(({ workload }) => touched.has(workload));
  const remaining = [...existing.filter(({ workload }) => !touched.has(workload)), ...added];

  const specs = withFreeRuleIds(added.flatMap(quarantineRulesets), configuration.rulesets);
  const puts = specs.map((spec): Put => {
    const path = rulesetPath(spec);
    const layer = effectiveFile(tree, path)?.layer ?? "environment";
    return { layer, path, bytes: Buffer.from(HEADER + rulesetText([spec])) };
  });
  const obsolete = new Set(replaced.flatMap(({ rulesets }) => rulesets.map(rulesetPath)));
  for (const { path } of puts) obsolete.delete(path);
  const removals: Removal[] = tree.files.filter(({ path }) => obsolete.has(path));

  const edits: [id: string, edit: UnitEdit][] = [];
  const modes = new Map(fleet.workloads.map(({ workload, mode }) => [workload.id, mode]));
  const specOf = (id: string) => configuration.inventory.find(({ workload }) => workload === id);
  for (const { workload: id } of added) {
    edits.push([id, { labels: { [QUARANTINE_LABEL]: quarantineKey(id) } }]);
    // A deregistered workload has no mode, and its unit keeps what the quarantine wrote.
    if (modes.has(id) && modes.get(id) !== "enforced")
      edits.push([id, enforceUntilRelease(specOf(id))]);
  }
  const unenforced: string[] = [];
  for (const id of released) {
    const spec = specOf(id);
    if (spec === undefined) continue;
    edits.push([id, releaseEdit(spec)]);
    if (isEnforcedUntilRelease(spec)) unenforced.push(id);
  }
  const forensics = new Set(remaining.flatMap(({ allowedWorkloads }) => allowedWorkloads));
  for (const id of new Set([...added, ...replaced].flatMap((each) => each.allowedWorkloads))) {
    if (forensics.has(id)) edits.push([id, { labels: { [FORENSICS_LABEL]: quarantineKey(id) } }]);
    else if (specOf(id) !== undefined) edits.push([id, { removeLabels: [FORENSICS_LABEL] }]);
  }
  const units = await editUnits(operator, fleet, edits);
  return { puts: [...puts, ...units.puts], removals: [...removals, ...units.removals], unenforced };
}

/**
 * Gives a random id to each rule whose derived id another ruleset uses. Derived ids are predictable,
 * so an author could otherwise block a quarantine by taking one in advance.
 */
export function withFreeRuleIds(
  specs: readonly RulesetSpec[],
  live: readonly RulesetSpec[],
): RulesetSpec[] {
  const replaced = new Set(specs.map(({ name }) => name));
  const taken = new Set(
    live
      .filter(({ name }) => !replaced.has(name))
      .flatMap((spec) => authoredRules(spec))
      .flatMap(({ rule }) => rule.id?.toLowerCase() ?? []),
  );
  return specs.map((spec) => {
    const free = (rules: readonly RuleSpec[], list: RuleList) =>
      rules.map((rule) =>
        taken.has(authoredRuleId(spec.name, rule, list)) ? { ...rule, id: randomUUID() } : rule,
      );
    return {
      ...spec,
      ...(spec.rules && { rules: free(spec.rules, "rules") }),
      ...(spec.outbound && { outbound: free(spec.outbound, "outbound") }),
    };
  });
}

function rulesetPath(spec: RulesetSpec): string {
  return pathOf({ kind: "Ruleset", spec });
}

/** Applies edits to the workloads' own inventory units. Removes a unit that ends up empty. */
async function editUnits(
  operator: Operator,
  { tree, configuration }: FleetSnapshot,
  edits: readonly (readonly [id: string, edit: UnitEdit])[],
): Promise<Pick<QuarantineFiles, "puts" | "removals">> {
  const units = new Map(edits.map(([id]) => [id, ownUnit(tree, configuration, id)]));
  const files = [...units.values()].flatMap(({ file }) => file ?? []);
  const stored = new Map((await readTexts(operator, files)).map(({ path, text }) => [path, text]));
  const puts: Put[] = [];
  const removals: Removal[] = [];
  for (const [id, unit] of units) {
    const text = edits.reduce(
      (before, [target, edit]) => (target === id ? editUnit(before, edit) : before),
      stored.get(unit.path) ?? UNIT_HEADER + newUnit(unit.name, id),
    );
    const isEmpty = (header: string) => text === editUnit(header + newUnit(unit.name, id), {});
    // Removing the unit brings its copy in the core layer into force. That is right only if the
    // quarantine created the unit, because that copy was then applied during the quarantine.
    const hidden = tree.files.filter(
      ({ path, layer }) => path === unit.path && layer !== unit.layer,
    );
    if (isEmpty(UNIT_HEADER) || (isEmpty("") && hidden.length === 0)) {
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
    if (document?.kind !== "Inventory" || !hasQuarantineMarks(document.spec)) return [];
    return [{ layer, path, bytes: Buffer.from(editUnit(text, releaseEdit(document.spec))) }];
  });
}
